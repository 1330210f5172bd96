package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// evidenceTimeouts is how many NodeTimeouts a call may need to learn why it cannot have the lock. The
// library promises a true class for limits of 300 ms or more, with the default NodeTimeout of 50 ms.
const evidenceTimeouts = 6

// hadTimeForEvidence reports whether a call that lasted for s must have heard from healthy nodes.
func (x *Checker) hadTimeForEvidence(s history.Span) bool {
	return s.Length() >= evidenceTimeouts*x.Timeout
}

// wasInterrupted reports whether the call is marked as ended by its context or its wait limit.
func (x *Checker) wasInterrupted(c *history.Call) bool { return x.interrupts[c.Number] != "" }

// evidenceSpan returns when a node may have shown the holder that c names. As documented, a waiter
// that runs out of time may name the holder that a local caller ahead of it has found in the queue.
// The notification of that holder's release takes time to arrive, and an expiry sends none. The client
// also keeps that name after the notification, until its next attempt has a result.
//
// The library names such a holder only if the client is next in the queue. A history does not record
// queue positions, so the span is extended for a client at any position.
func (x *Checker) evidenceSpan(l *history.Lock, c *history.Call) history.Span {
	s := c.Span
	if !x.wasInterrupted(c) || c.Class != history.IsHeld || c.Try || c.Polls {
		return s
	}

	for _, i := range l.Calls {
		if ahead := &x.Calls[i]; ahead.Client == c.Client && !ahead.Try && !ahead.Polls && ahead.To >= c.From {
			s.From = min(s.From, ahead.From)
		}
	}
	return s
}

// missingClasses finds interrupted acquisitions whose error lacks the class that it must have.
// [Checker.Skip] and [Checker.Outages] check the opposite: that "held" and "no quorum" are true if they are reported.
//
// The check needs simulated time. In real time, Health may change between the end of a call and the
// workload's look at it, and a busy machine may delay any reply.
func (x *Checker) missingClasses() (wrong check.Findings) {
	if x.lacks(x.exact()) {
		return check.Findings{}
	}

	healthyNodes := x.healthyNodes(x.inFlight())
	for _, l := range x.Locks {
		for _, i := range l.Calls {
			c := &x.Calls[i]
			if !x.wasInterrupted(c) || c.Class == history.Sibling {
				continue
			}

			voters := x.oldEnough(healthyNodes(c.Client, c.Span), c.Span, x.MinUptime)
			mustKnow := x.Quick && len(voters) >= x.Quorum && x.hadTimeForEvidence(c.Span)

			var why string
			switch {
			case x.hidesOutage(l, c):
				why = "its client knew of an outage"
			case mustKnow && c.Class == history.Context && !x.wonAtDeadline(l, c) && !x.reachedNameLate(c):
				why = "a healthy quorum had time to reply"
			case mustKnow && c.Class == history.IsSplit && x.wasHeldThroughout(l, c.Span):
				why = "the lock was held throughout"
			default:
				continue
			}
			wrong.Add(check.Finding{
				Check: CheckResult, Name: c.Name, From: c.From, To: c.To, Clients: []int{c.Client},
				Text: fmt.Sprintf("%s waited for %q from %v to %v and got an error of class %q, although %s",
					history.Owner(c.Client), c.Name, c.From, c.To, c.Class, why),
			})
		}
	}
	wrong.Sort()
	return wrong
}

// wonAtDeadline reports whether c is a call for a set that had the lock when its context ended. DoAll
// then releases the set instead of starting its function, and has no obstacle to report.
func (x *Checker) wonAtDeadline(l *history.Lock, c *history.Call) bool {
	hadToRelease := c.Set != 0 && c.To > c.Ends
	return hadToRelease && !x.wasHeldThroughout(l, c.Span) && x.hadQuorum(c, c.Ends, x.keysByToken())
}

// reachedNameLate reports whether c belongs to a set with SkipHeld that won an earlier name too late to
// learn anything about c's name. Other sets report the former holder of that earlier name, but with
// SkipHeld the caller would then skip a job that nobody is running.
func (x *Checker) reachedNameLate(c *history.Call) bool {
	if c.Set == 0 || !x.skipsHeld[c.Number] {
		return false
	}

	recent := map[string][]history.Key{}
	for _, k := range x.Keys() {
		if !x.hadTimeForEvidence(history.Span{From: k.From, To: c.To}) {
			recent[k.Token] = append(recent[k.Token], k)
		}
	}
	return slices.ContainsFunc(x.Calls, func(earlier history.Call) bool {
		return earlier.Set == c.Set && earlier.Name < c.Name && x.hadQuorum(&earlier, c.Ends, recent)
	})
}

// hidesOutage reports whether c failed to report an outage that its client knew of.
func (x *Checker) hidesOutage(l *history.Lock, c *history.Call) bool {
	if x.interrupts[c.Number] != history.KnownOutage || c.Class == history.NoQuorum {
		return false
	}

	// A set that has run out of time still releases its other locks, and Resume finishes its exchange.
	// Unless the call returned at its deadline, only those requests may have revealed the outage.
	if !c.IsPlain() && c.To != c.Ends {
		return false
	}

	// A client needs no node to know that one of its own callers holds the lock.
	return c.Class != history.IsHeld || !x.endedBehindLocalHolder(l, c)
}

// endedBehindLocalHolder reports whether another caller of c's client held the lock when c ended.
func (x *Checker) endedBehindLocalHolder(l *history.Lock, c *history.Call) bool {
	tickets := x.ticketDuties()
	holds := func(i int) bool {
		b := &x.HoldIntervals[i]
		ended := max(b.Released, tickets[b.Token].detached) // when Release or Detach returned
		if ended == 0 && b.Ended == history.Release {
			ended = x.nextCrash(b.Client, b.To) // that call was still running when its client crashed
		}
		return b.Client == c.Client && b.From <= c.To && c.To <= max(b.To, ended)
	}
	if slices.ContainsFunc(l.HoldIntervals, holds) {
		return true
	}

	// A set holds some locks while it waits for others. Until it returns, only their keys show that.
	return slices.ContainsFunc(l.Calls, func(i int) bool {
		set := &x.Calls[i]
		isOpen := set != c && set.Set != 0 && set.Client == c.Client && set.From <= c.To && c.To <= set.To
		return isOpen && x.hadQuorum(c, set.From, x.keysByToken())
	})
}

// nextCrash returns the time of the client's first crash at or after since, or 0 if there is none.
func (x *Checker) nextCrash(client int, since time.Duration) time.Duration {
	for _, crash := range x.disrupted.crash[client] {
		if crash.From >= since {
			return crash.From
		}
	}
	return 0
}

// hadQuorum reports whether a quorum of nodes stored c's lock for one token of c's client, between
// since and the end of c. The token may belong to another caller. keys is indexed by token.
func (x *Checker) hadQuorum(c *history.Call, since time.Duration, keys map[string][]history.Key) bool {
	for _, ofToken := range keys {
		voters := map[int]bool{}
		for _, k := range ofToken {
			if k.Client == c.Client && k.Name == c.Name && k.Meets(history.Span{From: since, To: c.To}) {
				voters[k.Node] = true
			}
		}
		if len(voters) >= x.Quorum {
			return true
		}
	}
	return false
}

func (x *Checker) wasHeldThroughout(l *history.Lock, s history.Span) bool {
	return slices.ContainsFunc(l.HoldIntervals, func(i int) bool {
		return x.HoldIntervals[i].From <= s.From && s.To <= x.HoldIntervals[i].To
	})
}
