package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A turn is a grant and the handoffs within the same client that follow it. Later callers of
// another client may overtake a queued caller for two turns. They get one turn if their client
// joined the queue first. They get another if the caller's attempt arrives before the previous
// holder's deletes, because the attempt's rollback wakes the next waiter. Callers that do not queue
// can cause any number of such rollbacks. If a lock has such callers, only the number of grants is
// limited, and that limit is doubled.
const (
	maxTurns = 2
	maxRun   = 9 // grants that any turn may have, because stored histories have up to eight handoffs to any caller

	// Until a turn is this old, it may have one handoff for each caller that was waiting at its first
	// release.
	maxTurnAge = 500 * time.Millisecond
)

// A turnGrant is a grant of a lock and its role in its client's turn.
type turnGrant struct {
	*history.HoldInterval
	handoff bool // the grant does not begin a turn
	extra   bool // the grant exceeds maxRun, and maxTurnAge allows it
}

// grantsInTurns returns the grants of l in order.
func (x *Checker) grantsInTurns(l *history.Lock) (grants []turnGrant) {
	var first, last *history.HoldInterval // of the current turn
	handoffs := 0
	for _, i := range l.HoldIntervals {
		b := &x.HoldIntervals[i]
		if !b.Grant {
			continue
		}

		g := turnGrant{HoldInterval: b, handoff: last != nil && last.Client == b.Client && b.Asked <= last.To}
		if g.handoff {
			handoffs++
			g.extra = handoffs >= maxRun && last.To-first.From <= maxTurnAge && handoffs <= x.waitingAtRelease(l, first)
		} else {
			first, handoffs = b, 0
		}
		grants = append(grants, g)
		last = b
	}
	return grants
}

// waitingAtRelease returns how many other callers of the same client were queued when b ended.
func (x *Checker) waitingAtRelease(l *history.Lock, b *history.HoldInterval) (waiting int) {
	for _, i := range l.Calls {
		c := &x.Calls[i]
		isQueued := !c.Try && !c.Polls && c.From <= b.To && c.To >= b.To
		if c.Client == b.Client && c.Number != b.Call && isQueued {
			waiting++
		}
	}
	return waiting
}

// An overtaking counts how often the later callers of one client got the lock before a waiter.
type overtaking struct {
	grants int
	turns  int // counted only after the waiter has had a NodeTimeout to join the queue
}

// Order finds queued callers that were overtaken by too many later callers of another client. Local
// handoffs and requests at the moment of a handoff may overtake. The check applies only to
// simulated time, and skips calls during or shortly after a fault.
func (x *Checker) Order() (wrong check.Findings) {
	if x.lacks(x.exact(), x.reliable()) {
		return check.Findings{}
	}
	// A client that crashes during its turn can delay the rest of the queue for this long.
	calm := x.undisturbed(3 * x.maxIdle())
	for _, l := range x.Locks {
		mixed := slices.ContainsFunc(l.Calls, func(i int) bool { return x.Calls[i].Try || x.Calls[i].Polls })
		grants := x.grantsInTurns(l)
		for _, i := range l.Calls {
			c := &x.Calls[i]
			if c.Try || c.Polls || c.Set != 0 || !calm(c.Span) {
				continue
			}
			most := overtaking{grants: maxTurns * maxRun, turns: maxTurns + x.servedBefore(l, c)}
			if mixed {
				most.grants += maxTurns * maxRun
				most.turns = most.grants
			}
			if client, got := x.passedBy(grants, c, most); client != 0 {
				wrong.Add(check.Finding{
					Check: CheckOrder, Name: c.Name, From: c.From, To: c.To, Clients: []int{c.Client, client},
					Text: fmt.Sprintf("%s queued for %q for %v while %d later callers of %s acquired it in %d turns, want at most %d in %d turns",
						history.Owner(c.Client), c.Name, c.Length(), got.grants, history.Owner(client), got.turns, most.grants, most.turns),
				})
			}
		}
	}
	return wrong
}

// passedBy returns the first client whose later callers overtook c more often than the given limit,
// and that client's counts. It returns client 0 if there is none.
func (x *Checker) passedBy(grants []turnGrant, c *history.Call, most overtaking) (client int, got overtaking) {
	by := map[int]overtaking{}
	for _, b := range grants {
		if b.extra || b.Client == c.Client || b.Asked <= c.From || b.From >= c.To || !x.queues(b.HoldInterval) {
			continue
		}
		o := by[b.Client]
		o.grants++
		if !b.handoff && b.From > c.From+x.Timeout {
			o.turns++
		}
		by[b.Client] = o
		if client == 0 && (o.grants > most.grants || o.turns > most.turns) {
			client = b.Client
		}
	}
	return client, by[client]
}

// servedBefore returns how many earlier callers of the same client got the lock while c waited. Each
// may use up one of the client's turns, because a client serves its oldest callers first.
func (x *Checker) servedBefore(l *history.Lock, c *history.Call) (served int) {
	for _, i := range l.Calls {
		o := &x.Calls[i]
		if o.Client == c.Client && o.From < c.From && o.To > c.From && o.Outcome == history.Granted {
			served++
		}
	}
	return served
}

func (x *Checker) queues(b *history.HoldInterval) bool {
	c := x.CallOf(&history.Event{Call: b.Call, Client: b.Client})
	return c != nil && !c.Try && !c.Polls && c.Set == 0
}

// undisturbed returns a function that reports whether no fault was active during s or the given
// time before it.
func (x *Checker) undisturbed(before time.Duration) func(s history.Span) bool {
	all := &history.Overlay{}
	for i := range x.Faults {
		all.Add(x.Faults[i].Span)
	}
	all.Sort()
	return func(s history.Span) bool { return all.Count(history.Span{From: s.From - before, To: s.To}) == 0 }
}
