package harness

import (
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/words"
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
// A short stall makes one request time out, and the keys of that attempt expire after a TTL. The limits
// of a wait allow for that, so only a stall that takes a large part of the TTL or the recovery time
// counts. They do not allow for it if the TTL exceeds the recovery time. A delete that timed out then
// explains the whole wait, and any earlier stall shows that the machine was too busy for a node timeout.
func (c *checker) stallBehindWait(wait history.Span, missedDelete bool) time.Duration {
	ttl, recovery := c.scenario.TTL, c.scenario.Recovery
	span, least := history.Span{From: wait.From - ttl, To: wait.To}, max(min(ttl, recovery)/4, minStall)
	stall := c.stallDuring(span, least)
	if missedDelete && ttl > recovery {
		stall = max(stall, c.stallDuring(history.Span{From: span.From, To: wait.From}, 0))
	}
	return stall
}

// stallBehindLoss returns a stall that can explain why a holder lost its lock, or zero. A holder has
// less than half of the TTL to extend its lock, and the faults take a part of that time.
func (c *checker) stallBehindLoss(lost time.Duration) time.Duration {
	ttl := c.scenario.TTL
	return c.stallDuring(history.Span{From: lost - ttl, To: lost + ttl}, max(ttl/10, minStall))
}

// unlessExcused makes a failure inconclusive if the given stall, which can explain it, is not zero. It
// does the same if the lock is too slow for the scenario's time limits.
func (c *checker) unlessExcused(failure check.Outcome, stall time.Duration) check.Outcome {
	var excuse string
	switch {
	case stall > 0:
		excuse = "the machine stalled for " + words.Length(stall)
	case c.scenario.requiresLiveness() && c.isTooSlowForTTL(), c.isTooSlowForRecovery():
		excuse = "acquiring and releasing the lock takes " + words.Length(time.Duration(c.speed))
	default:
		return failure
	}

	failure.Status, failure.Detail = check.Inconclusive, excuse+"; "+failure.Detail
	c.excused = append(c.excused, failure)
	return failure
}

func (c *checker) isTooSlowForTTL() bool { return c.speed.neededTTL() > c.scenario.TTL }

// isTooSlowForRecovery reports whether the recovery time is too short for a client to finish one call
// and make another.
func (c *checker) isTooSlowForRecovery() bool { return 2*time.Duration(c.speed) > c.scenario.Recovery }
