package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/explain"
	"github.com/quorumlock/redlock/chaos/internal/liveness"
	"github.com/quorumlock/redlock/chaos/internal/strict"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/words"
)

// The values of [Scenario.Require].
const (
	requireGrants = "grants"
	requireHolds  = "holds"
)

var requirements = []string{requireGrants, requireHolds}

// canonicalRequire returns a value of [Scenario.Require] with its words in lower case.
func canonicalRequire(list string) string {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		items = append(items, strict.Canonical(item, requirements))
	}
	return strings.Join(items, ",")
}

// requires reports whether a normalized scenario has the requirement.
func (s *Scenario) requires(requirement string) bool {
	return slices.Contains(strings.Split(s.Require, ","), requirement)
}

// checkRequire validates Require in a scenario whose defaults have been applied.
func (s *Scenario) checkRequire() error {
	if s.Require == "" {
		return nil
	}
	for item := range strings.SplitSeq(s.Require, ",") {
		if err := strict.OneOf("require", item, requirements); err != nil {
			return err
		}
	}
	if s.requires(requireGrants) && s.Nodes < 3 {
		return strict.DependsOn(strict.At("require", errors.New("grants needs at least three nodes, so that a minority can fail")), "nodes")
	}
	return nil
}

// useNetworkFaults replaces the faults that stop a server with network faults that look the same to
// a client. It changes the faults in place.
func (s *Scenario) useNetworkFaults() {
	replacements := map[string]string{plan.Pause: plan.Partition, plan.Kill: plan.Reset}
	for i, f := range s.Faults {
		s.Faults[i].Name = cmp.Or(replacements[f.Name], f.Name)
	}
}

// required runs the checks that the scenario requires.
func (c *checker) required() (outcomes []check.Outcome) {
	if c.scenario.requires(requireGrants) {
		outcomes = append(outcomes, c.availability())
	}
	if c.scenario.requires(requireHolds) {
		outcomes = append(outcomes, c.retention())
	}
	return outcomes
}

// availability checks that no fault of a minority blocks the lock for long. The limit lets a stray
// key expire, and then gives every client the time for a new call.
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
		return availability.is(check.Inconclusive, "no verified fault of a minority lasted "+words.Length(c.longOutage())+
			"; lengthen a fault, or raise the TTL of a scenario that scales")
	}
	if i := slices.IndexFunc(long, func(o liveness.Outage) bool { return !o.Granted }); i >= 0 {
		return availability.is(check.Inconclusive, "there was no grant during "+describe(long[i])+", but the lock was not always requested and free")
	}
	return availability.is(check.Passed, fmt.Sprintf("the longest wait during a fault of a minority was %s; the limit is %s",
		words.Length(longestWait), words.Length(c.waitLimit())))
}

// unavailable returns the outcome for an outage whose wait exceeds the limit.
func (c *checker) unavailable(o liveness.Outage) check.Outcome {
	text := fmt.Sprintf("nobody got the lock for %s during %s; the limit is %s",
		words.Length(o.Wait.Length()), describe(o), words.Length(c.waitLimit()))
	outcome := c.unlessExcused(availability.is(check.Failed, text), c.isTooSlowForTTL())
	if outcome.Status == check.Failed {
		c.mark(o.Wait, text, explain.Wait(c.Intervals, c.transcript, o.Wait, c.waitLimit()))
	}
	return outcome
}

// waitLimit returns how long the lock may be requested and have no holder during an outage.
func (c *checker) waitLimit() time.Duration { return c.scenario.TTL + c.scenario.Recovery }

// longOutage returns the length of an outage that exposes an unavailable lock. A holder may keep the
// lock for a hold and a TTL into the outage, and the wait begins only then.
func (c *checker) longOutage() time.Duration {
	return c.scenario.Hold.Max + c.scenario.TTL + c.waitLimit()
}

// longOutages returns the verified outages that would have exposed an unavailable lock.
func (c *checker) longOutages() (long []liveness.Outage) {
	for _, o := range c.outages {
		if o.Seen && o.Length() >= c.longOutage() {
			long = append(long, o)
		}
	}
	return long
}

func describe(o liveness.Outage) string { return fmt.Sprintf("the %s of node %d", o.Fault, o.Node) }

// availabilityHint points to minority-down if the scenario requires nothing, and the lock was not
// granted during an outage. Otherwise it returns "".
func (c *checker) availabilityHint() string {
	if c.scenario.Require != "" || len(c.grants) == 0 {
		return ""
	}
	for _, o := range c.outages {
		// A long hold, a slow lock or the recovery of a majority can also explain a missing grant.
		wasBlocked := o.Whole && o.Wait.Length() > o.Length()/2 && c.speed.fitsTwice(o.Wait.Length())
		if wasBlocked && !o.Granted {
			return "no grant during " + describe(o) + "; try scenario minority-down"
		}
	}
	return ""
}

// untestedNodes returns the nodes on which a lock could still depend after it has passed the check
// of availability. It returns nil if the scenario does not require that check.
func (c *checker) untestedNodes() (untested []int) {
	if !c.scenario.requires(requireGrants) {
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
	if losses := liveness.Losses(c.Intervals); len(losses) > 0 {
		first := losses[0]
		text := fmt.Sprintf("%s lost the lock at %s (%d of %d holders lost it)",
			history.Owner(first.Client), words.About(first.To, c.End), len(losses), len(c.grants))
		o := c.unlessExcused(retention.is(check.Failed, text), c.isTooSlowForTTL())
		if o.Status == check.Failed {
			c.mark(history.Span{From: first.To, To: first.To}, text, explain.Loss(c.Intervals, c.transcript, first))
		}
		return o
	}

	exposed := 0 // holds that overlapped a fault
	for _, b := range c.Beliefs {
		if b.Grant && slices.ContainsFunc(c.Faults, func(e history.Episode) bool { return e.Meets(b.Span) }) {
			exposed++
		}
	}
	if exposed == 0 && len(c.Faults) > 0 {
		return retention.is(check.Inconclusive, "nobody held the lock during a fault; raise hold, or repeat the fault")
	}
	return retention.is(check.Passed, "no holder lost the lock; "+words.Plural(exposed, "hold")+" overlapped a fault")
}
