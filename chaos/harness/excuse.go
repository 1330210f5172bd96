package harness

import (
	"cmp"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/explain"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

const (
	minStall = 50 * time.Millisecond  // the shortest stall of the machine that can explain a missed limit
	maxStall = 500 * time.Millisecond // a stall this long prevents a pass
)

// stallDuring returns the longest stall of the machine during s, or zero if no stall lasted as long as
// least.
func (c *checker) stallDuring(s history.Span, least time.Duration) (longest time.Duration) {
	for _, stall := range c.stalls {
		if stall.Meets(s) && stall.Length() >= least {
			longest = max(longest, stall.Length())
		}
	}
	return longest
}

// stallBehindWait returns a stall that can explain why nobody got the lock during wait, or zero.
//
// A lock's node timeout does not grow with the TTL, and any stall shows that the machine may have been too
// busy for that timeout. So any stall counts if the lock was blocked by keys whose deletes can have timed
// out. Otherwise the stall must be long, because the limits of a wait allow for a few failed attempts.
func (c *checker) stallBehindWait(wait history.Span, b explain.Blockage) time.Duration {
	ttl, recovery := c.scenario.TTL, c.scenario.Recovery
	span := history.Span{From: wait.From - ttl, To: cmp.Or(b.LeftAt, wait.To)}
	if b.MissedDelete {
		span.To = max(span.To, wait.From)
		return c.stallDuring(span, 0)
	}

	long := min(ttl/4, recovery/4, maxStall)
	return c.stallDuring(span, max(long, minStall))
}

// stallBehindLoss returns a stall that can explain why a holder lost its lock, or zero. A holder has
// less than half of the TTL to extend its lock, and the faults take a part of that time.
func (c *checker) stallBehindLoss(lost time.Duration) time.Duration {
	ttl := c.scenario.TTL
	return c.stallDuring(history.Span{From: lost - ttl, To: lost + ttl}, max(ttl/10, minStall))
}

// excuseFor says why a missed time limit may not be the lock's mistake, or returns "". The argument is the
// length of a stall that can explain the miss, or zero if there was no such stall.
func (c *checker) excuseFor(stall time.Duration) string {
	switch {
	case stall > 0:
		return "the machine stalled for " + humanize.Length(stall)
	case c.scenario.requiresLiveness() && c.isTooSlowForTTL(), c.isTooSlowForRecovery():
		return "acquiring and releasing the lock takes " + humanize.Length(time.Duration(c.speed))
	}
	return ""
}

// missed returns the outcome of a check whose time limit was missed during s. An excuse makes the failure
// inconclusive. The explanation is kept in either case, because an excuse can hide a real mistake.
func (c *checker) missed(failure check.Outcome, s history.Span, e *report.Explanation, excuse string) check.Outcome {
	if c.Noise >= minStall {
		e.Text += " The machine stalled for up to " + humanize.Length(c.Noise) + " during this run."
	}
	if excuse == "" {
		c.mark(s, failure.Detail, e)
		return failure
	}

	e.Text += " This does not count as a failure, because " + excuse + "."
	c.excusedExplanation = cmp.Or(c.excusedExplanation, e)

	failure.Status = check.Inconclusive
	failure.Detail = excuse + "; " + failure.Detail
	c.excused = append(c.excused, failure)
	return failure
}

func (c *checker) isTooSlowForTTL() bool { return c.speed.neededTTL() > c.scenario.TTL }

// isTooSlowForRecovery reports whether the recovery time is too short for a client to finish one call
// and make another.
func (c *checker) isTooSlowForRecovery() bool { return 2*time.Duration(c.speed) > c.scenario.Recovery }
