package workload

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/inject"
	"github.com/quorumlock/redlock/chaos/words"
)

// expire tests the end of a lock, which short holds never reach. The first client extends its lock
// once and keeps it until the second client acquires it, which exposes an overstated validity. It
// then extends and releases the expired lock and tries again, which exposes calls that affect
// another holder's key. A command is stopped instead, so that it cannot extend its lock.
//
// The overlaps that this causes are in the history. The result says only whether the lock expired,
// and whether the test was complete.
func (r *run) expire(ctx context.Context) (_ check.Status, detail string) {
	one, other := r.clients[0].Load(), r.clients[1].Load()
	_ = inject.Sleep(ctx, poll) // separates the test from the holds before it
	var first, second *hold
	if !r.until(ctx, r.Recovery, func() bool { first = one.try(r.Recovery); return first != nil }) {
		return check.Inconclusive, "client 1 did not get the free lock after the faults"
	}
	if first.job != nil {
		first.check()
		first.job.stop()
		one.record(history.Event{Kind: history.Stall})
	} else if inject.Sleep(ctx, r.ttl/4) == nil {
		first.extend()
	}
	renewed := false
	r.until(ctx, 2*r.ttl+r.Recovery, func() bool {
		renewed = first.job == nil && first.check() && r.Log.Now() > first.since+3*r.ttl
		second = other.try(r.Recovery)
		return second != nil || renewed
	})
	if first.job != nil {
		one.record(history.Event{Kind: history.Wake})
	} else if second != nil {
		if first.extend(); !first.lost {
			_ = inject.Sleep(ctx, r.ttl/100) // otherwise the overlap would be too short to record
		}
	}
	first.release()
	switch {
	case second == nil && renewed:
		return check.Skipped, "the holder kept the lock beyond its TTL"
	case second == nil && first.job != nil: // not a failure, because a command claims no validity
		return check.Inconclusive, "the lock of a stopped command did not expire; make the command use REDLOCK_TTL, or add -skip-expiry if the lock has no TTL"
	case second == nil:
		return check.Failed, "no grant within " + words.Length(r.Recovery) + " after the holder's validity ended"
	}
	defer second.release()
	if !one.challenge(second) {
		r.result.TooSlow = true
		return check.Inconclusive, "the lock is too slow to test a late release"
	}
	return check.Passed, "the lock expired, and its late release was tested"
}

// try makes one attempt and then pauses, which paces repeated attempts and gives a hold a length.
func (c *client) try(timeout time.Duration) *hold {
	h := c.acquire(false, timeout)
	_ = inject.Sleep(c.ctx, c.ttl/100)
	return h
}

// challenge tries to acquire the lock while holder has it. The holder may be unable to extend its
// lock, so the attempt must end within half of the TTL. challenge reports whether that was enough
// time to acquire a free lock.
func (c *client) challenge(holder *hold) (conclusive bool) {
	left := func() time.Duration { return holder.since + c.ttl/2 - c.Log.Now() }
	timeout := left()
	if timeout <= 0 {
		return false
	}
	h := c.try(timeout)
	if h == nil { // a command that times out may be waiting for the lock, or still starting
		return left() > 0 || timeout > 2*c.fastest
	}
	defer h.release()
	if h.check(); left() <= 0 {
		return false
	}
	holder.check()
	return true
}
