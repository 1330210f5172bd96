package workload

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/internal/inject"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/words"
)

// expire tests the end of a lock, which short holds never reach. The first client extends its lock
// once and keeps it until the second client acquires it, which exposes an overstated validity. It
// then extends and releases the expired lock and tries again, which exposes calls that affect
// another holder's key. A command is stopped instead, so that it cannot extend its lock.
//
// The overlaps that this causes are in the history. The result says only whether the lock expired.
func (r *run) expire(ctx context.Context) (_ check.Status, detail string) {
	one, other := r.clients[0].Load(), r.clients[1].Load()
	try := func(c *client, timeout time.Duration) *hold {
		h := c.acquire(false, timeout)
		_ = inject.Sleep(ctx, r.ttl/100) // paces the attempts, and gives a hold a length
		return h
	}
	_ = inject.Sleep(ctx, poll) // separates the test from the holds before it
	var first, second *hold
	if !r.until(ctx, r.Recovery, func() bool { first = try(one, r.Recovery); return first != nil }) {
		return check.Inconclusive, "client 1 did not get the free lock after the faults"
	}
	if first.job != nil {
		first.check()
		first.job.session.signal(faultSignals[plan.PauseClient])
	} else if inject.Sleep(ctx, r.ttl/4) == nil {
		first.extend()
	}
	renewed := false
	r.until(ctx, 2*r.ttl+r.Recovery, func() bool {
		renewed = first.job == nil && first.check() && r.Log.Now() > first.since+3*r.ttl
		second = try(other, r.Recovery)
		return second != nil || renewed
	})
	if first.job != nil {
		_ = first.job.probe.Close() // the job exits as soon as it continues
		first.job.session.signal(sigContinue)
	} else if second != nil {
		first.extend()
	}
	first.release()
	switch {
	case second == nil && (renewed || first.job != nil):
		return check.Skipped, "the holder kept the lock beyond its TTL"
	case second == nil:
		return check.Failed, "no grant within " + words.Length(r.Recovery) + " after the holder's validity ended"
	}
	defer second.release()
	// The second holder may not be able to extend its lock, so it must be done well within the TTL.
	left := func() time.Duration { return second.since + r.ttl/2 - r.Log.Now() }
	if left() <= 0 {
		return check.Passed, "the lock expired; its late release was too slow to be tested"
	}
	if third := try(one, left()); third != nil {
		if third.check(); left() > 0 {
			second.check()
		}
		third.release()
	}
	return check.Passed, "the lock expired, and its late release was tested"
}
