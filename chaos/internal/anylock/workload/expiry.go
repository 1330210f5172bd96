package workload

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/internal/wait"
)

// expire tests lock expiry, which the workload's short holds never reach. The first client extends
// its lock once and keeps it until the second client acquires it. This detects a lock that
// overstates its validity. The first client then extends and releases the expired lock, and tries
// to acquire it again. This detects calls that modify another holder's key. If the first client is
// an external command, it is stopped with a signal, so that it cannot extend its lock again.
//
// Any resulting overlaps are recorded in the history. The returned status covers only whether the
// lock expired and whether the test completed.
func (r *run) expire(ctx context.Context) (_ check.Status, detail string) {
	one, other := r.clients[0].Load(), r.clients[1].Load()
	_ = wait.For(ctx, poll) // separates this test from the earlier holds
	var first, second *hold
	start := r.Log.Now()
	if !r.until(ctx, r.Recovery, func() bool { first = one.try(r.Recovery); return first != nil }) {
		r.result.FreeWait = history.Span{From: start, To: r.Log.Now()}
		return check.Inconclusive, "client 1 did not get the free lock after the faults"
	}
	if first.job != nil {
		first.check()
		_ = wait.For(ctx, r.ttl*3/5) // most commands extend their lock within half of the TTL
		first.job.stop()
		one.record(history.Event{Kind: history.Stall})
	} else if wait.For(ctx, r.ttl/4) == nil {
		_ = first.extend() // the history has the result
	}

	// The wait allows for a key that outlasts the claimed validity.
	stillHeld := false
	r.until(ctx, r.ttl+min(r.ttl, r.Recovery)+r.Recovery, func() bool {
		stillHeld = first.job == nil && first.check()
		second = other.try(r.Recovery)
		return second != nil || stillHeld && r.Log.Now() > first.since+3*r.ttl
	})
	waited := r.Log.Now()
	if first.job != nil {
		one.record(history.Event{Kind: history.Wake})
	} else if second != nil {
		if _ = first.extend(); !first.lost {
			_ = wait.For(ctx, r.ttl/100) // otherwise the overlap would be too short to record
		}
	}
	first.release()
	switch {
	case second == nil && stillHeld:
		return check.Skipped, "the holder kept the lock beyond its TTL; turn off automatic extensions"
	case second == nil:
		r.result.ExpiryWait = history.Span{From: waited - r.Recovery, To: waited}
		return first.notExpired()
	}
	defer second.release()
	if !one.challenge(second) {
		r.result.TooSlow = true
		return check.Inconclusive, "the lock is too slow to test a late release"
	}
	return check.Passed, "the lock expired, and its late release was tested"
}

// notExpired returns the result for a lock that nobody could acquire after its TTL. That is a failure only
// if the holder has reported the end of its validity.
func (h *hold) notExpired() (_ check.Status, detail string) {
	switch {
	case h.assumesValidity.Load():
		return check.Inconclusive, "the lock did not expire; make the driver use TTL_MS, and turn off automatic extensions or reply to \"remaining\""
	case h.job != nil:
		return check.Inconclusive, "the lock of a stopped command did not expire; make the command use REDLOCK_TTL, or add -skip-expiry if the lock has no TTL"
	}
	return check.Failed, "no grant within " + humanize.Length(h.Recovery) + " after the holder's validity ended"
}

// try makes one attempt and then sleeps briefly. The sleep limits the rate of repeated attempts,
// and ensures that a hold has a nonzero length.
func (c *client) try(timeout time.Duration) *hold {
	h := c.acquire(false, timeout)
	_ = wait.For(c.ctx, c.ttl/100)
	return h
}

// challengeAttempts is the number of attempts in a challenge. One failure does not show that the holder
// still has its keys: the attempt may have timed out, or overtaken a release that runs in the background.
const challengeAttempts = 3

// challenge tries to acquire the lock while holder has it. The holder may be unable to extend its
// lock, so the attempts must end within half of the TTL. challenge reports whether that was enough
// time to acquire a free lock.
func (c *client) challenge(holder *hold) (conclusive bool) {
	left := func() time.Duration { return holder.since + c.ttl/2 - c.Log.Now() }
	timeout := left()
	if timeout <= 0 {
		return false
	}

	h := c.try(timeout)
	for attempt := 1; attempt < challengeAttempts && h == nil && left() > 2*c.fastest; attempt++ {
		h = c.try(left())
	}
	if h == nil { // a command that timed out may have been waiting for the lock, or still starting
		return left() > 0 || timeout > 2*c.fastest
	}
	defer h.release()
	if h.check(); left() <= 0 {
		return false
	}
	holder.check()
	return true
}
