package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

const (
	// resumeSlack is the time, beyond the minimum uptime, within which locking must resume.
	resumeSlack = 2 * time.Second
	// demandGap is the longest pause between two calls that still counts as constant demand.
	demandGap = 100 * time.Millisecond
)

// Resumption records how soon locking resumed after restarts that left no quorum of voting nodes.
// Judged and Slowest cover only runs in which the limit is 2 s.
type Resumption struct {
	Judged  int           // restarts after which only the restart guard prevented a grant
	Slowest time.Duration // the longest time to the next grant, minus Header.MinUptime
	Late    check.Findings
}

// Resume checks every restart after which fewer nodes than a quorum are old enough to vote, such as
// the last restart of a full restart. Some lock must be granted within Header.MinUptime plus 2 s.
// If the network loses messages even without a fault, that time starts no earlier than the end of
// the faults. If the uptime error, RetryMax and eight NodeTimeouts add up to more than 2 s, their
// sum is the limit.
//
// A restart is checked only in simulated time, and only if nothing else prevents a grant: no other
// fault is active, clients keep requesting locks, and no earlier holder outlasts the minimum
// uptime.
func (x *Checker) Resume() (r Resumption) {
	if x.lacks(x.exact(), x.guardedRestart(), need{x.Reliable || x.Healed >= 0, unfinished}) {
		return r
	}
	undisturbed, demand := x.undisturbed(0), x.demand()
	slack := max(resumeSlack, uptimeError+x.RetryMax+settleTries*x.Timeout)
	outages := need{reason: "after a restart, the restart guard was never the only obstacle to a grant"}
	for i, start := range x.starts {
		if i+1 < len(x.starts) && x.starts[i+1].At == start.At || x.hasVotingQuorum(start.At) {
			continue
		}
		from := start.At
		if !x.Reliable {
			from = max(from, x.Healed)
		}
		due := from + x.MinUptime
		limit := due + slack
		granted := x.nextGrant(start.At)
		wait := history.Span{From: due, To: max(due, min(granted, limit))}
		if !undisturbed(history.Span{From: start.At + 1, To: wait.To}) || !covers(demand, wait) || x.isHeldAt(due, start.At) {
			continue
		}
		outages.met = true
		if slack == resumeSlack {
			r.Judged++
			r.Slowest = max(r.Slowest, min(granted, x.End)-due)
		}
		if granted > limit {
			r.Late.Add(check.Finding{
				Check: CheckResume, From: from, To: limit,
				Text: fmt.Sprintf("node %d restarted at %v, and no lock was granted by %v: want a grant within the restart guard, its drift and %v",
					start.Node, start.At, limit, slack),
			})
		}
	}
	x.lacks(outages)
	return r
}

func (x *Checker) hasVotingQuorum(at time.Duration) bool {
	return len(slices.DeleteFunc(x.allNodes(), func(node int) bool { return x.isYoung(node, at) })) >= x.Quorum
}

// nextGrant returns the time of the first grant after the given time, or noExpiry.
func (x *Checker) nextGrant(after time.Duration) time.Duration {
	for i := range x.HoldIntervals {
		if b := &x.HoldIntervals[i]; b.Grant && b.From > after {
			return b.From
		}
	}
	return noExpiry
}

// isHeldAt reports whether any lock that was granted no later than grantedBy is still held at the
// given time.
func (x *Checker) isHeldAt(at, grantedBy time.Duration) bool {
	return slices.ContainsFunc(x.HoldIntervals, func(b history.HoldInterval) bool { return b.From <= grantedBy && b.To > at })
}

// demand returns the spans during which any lock was requested.
func (x *Checker) demand() history.Spans {
	calls := make([]history.Span, len(x.Calls))
	for i := range x.Calls {
		calls[i] = x.Calls[i].Span
	}
	return history.Union(calls, demandGap)
}

// covers reports whether one of the spans contains all of s.
func covers(spans history.Spans, s history.Span) bool {
	last, ok := spans.Last(s)
	return ok && last.From <= s.From && last.To >= s.To
}
