package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/liveness"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// required runs the checks that only some scenarios have.
func (c *checker) required() (outcomes []check.Outcome) {
	if c.scenario.requires(requireGrants) {
		outcomes = append(outcomes, c.availability())
	}
	if c.scenario.requires(requireHolds) {
		outcomes = append(outcomes, c.retention())
	}
	if c.checksValidity() {
		outcomes = append(outcomes, c.validity())
	}
	return outcomes
}

// availability checks that no fault of a minority blocks the lock for long. The limit allows one TTL
// for a stray key to expire, and the recovery time for every client to make a new call.
func (c *checker) availability() check.Outcome {
	if len(c.grants) == 0 {
		return availability.is(check.Skipped, "the lock was never granted")
	}
	var longestWait time.Duration
	for _, o := range c.outages {
		if o.Wait.Length() > c.waitLimit() {
			return c.unavailable(o)
		}
		longestWait = max(longestWait, o.Wait.Length())
	}
	long := c.longOutages()
	if len(long) == 0 {
		return availability.is(check.Inconclusive, "no fault of a minority lasted "+humanize.Length(c.longOutage())+
			"; only a verified fault that affects all clients counts. Lengthen a fault, or raise the TTL of a shipped scenario")
	}
	if i := slices.IndexFunc(long, func(o liveness.Outage) bool { return !o.Granted }); i >= 0 {
		return availability.is(check.Inconclusive, "there was no grant during "+describe(long[i])+", but no wait reached the limit")
	}
	return availability.is(check.Passed, fmt.Sprintf("the longest wait during a fault of a minority was %s; the limit is %s",
		humanize.Length(longestWait), humanize.Length(c.waitLimit())))
}

// unavailable returns the outcome for an outage whose wait exceeds the limit.
func (c *checker) unavailable(o liveness.Outage) check.Outcome {
	text := "nobody got the lock for " + humanize.Length(o.Wait.Length()) + " during " + describe(o)
	wait := explain.Wait{Span: o.Wait, Limit: c.waitLimit(), Recovery: c.scenario.Recovery, DuringOutage: true, Stalls: c.stalls}
	wait.Summary = "Nobody got the lock for " + humanize.Length(wait.Length()) + ", although a majority of the nodes had no fault." +
		" The limit is " + humanize.Length(wait.Limit) + ": the TTL plus the scenario's recovery time."
	return c.blocked(availability.is(check.Failed, text), wait, wait.Explain(c.Intervals, c.transcript))
}

// waitLimit returns how long the lock may be requested and have no holder during an outage.
func (c *checker) waitLimit() time.Duration { return c.scenario.TTL + c.scenario.Recovery }

// longOutage returns how long an outage must last to expose an unavailable lock. The wait may begin
// late, because the current holder can finish its hold and then keep the lock for another TTL.
func (c *checker) longOutage() time.Duration {
	return c.scenario.Hold.Max + c.scenario.TTL + c.waitLimit()
}

// longOutages returns the verified outages that would have exposed an unavailable lock.
func (c *checker) longOutages() (long []liveness.Outage) {
	for _, o := range c.outages {
		if o.Seen && o.Length() >= c.longOutage() && c.affectsAllClients(o) {
			long = append(long, o)
		}
	}
	return long
}

// affectsAllClients reports whether the fault of a long outage separates the node from every client.
// It reads the plan, because the history omits the clients of most network faults.
func (c *checker) affectsAllClients(o liveness.Outage) bool {
	return slices.ContainsFunc(c.plan.Steps, func(s plan.Step) bool {
		isCause := s.Fault == o.Fault && slices.Contains(s.Nodes, o.Node) && s.For >= c.longOutage()
		allClients := len(s.Clients) == 0 || len(s.Clients) == c.plan.Clients
		return isCause && allClients && !s.IfHeld
	})
}

func describe(o liveness.Outage) string { return fmt.Sprintf("the %s of node %d", o.Fault, o.Node) }

// untestedNodes returns the nodes on which a lock could still depend after it has passed the check
// of availability. It returns nil if the scenario does not require that check, or if it fails a
// whole minority, which tests how many nodes the lock needs rather than which.
func (c *checker) untestedNodes() (untested []int) {
	failsMinority := slices.ContainsFunc(c.scenario.Faults, func(f Fault) bool { return f.Nodes == "minority" })
	if !c.scenario.requires(requireGrants) || failsMinority {
		return nil
	}
	long := c.longOutages()
	for node := 1; node <= c.Nodes; node++ {
		isTested := slices.ContainsFunc(long, func(o liveness.Outage) bool { return o.Node == node })
		if !isTested && !slices.Contains(c.UnusedNodes, node) {
			untested = append(untested, node)
		}
	}
	return untested
}

// retention checks that no holder loses its lock before the scenario ends.
func (c *checker) retention() check.Outcome {
	if len(c.grants) == 0 {
		return retention.is(check.Skipped, "the lock was never granted")
	}
	if c.work.AssumesValidity {
		return retention.is(check.Skipped, noRemaining)
	}
	if losses := liveness.Losses(c.Intervals); len(losses) > 0 {
		first := losses[0]
		text := history.Owner(first.Client) + " lost the lock at " + humanize.About(first.To, c.End)
		if len(losses) > 1 {
			text += fmt.Sprintf(", the first of %d losses", len(losses))
		}
		at, explanation := history.Span{From: first.To, To: first.To}, explain.Loss(c.Intervals, c.transcript, first)
		return c.missed(retention.is(check.Failed, text), at, explanation, c.excuseFor(c.stallBehindLoss(first.To)))
	}

	exposed := liveness.Exposed(c.Intervals)
	if exposed == 0 && len(c.Faults) > 0 {
		return retention.is(check.Inconclusive, "no hold overlapped a fault that its holder could survive; raise hold, or repeat the fault")
	}
	return retention.is(check.Passed, "no holder lost the lock; "+humanize.Plural(exposed, "hold")+" overlapped a fault")
}
