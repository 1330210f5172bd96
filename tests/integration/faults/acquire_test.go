package faults_test

import (
	"context"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
)

var acquire = &operation{
	name: "acquire",
	variants: []variant{
		{name: "set", commands: onSet},
		{name: "every"},
		{name: "first", first: true},
		{name: "mid", mid: true},
		{name: "cancel"},
		{name: "wait"},
		{name: "deadline"},
	},
	play: func(r *run) {
		switch r.variant.name {
		case "cancel":
			r.acquireCancelled()
		case "wait":
			r.acquireWaiting()
		case "deadline":
			r.acquireUntilDeadline()
		default:
			r.tryAcquire()
		}
	},
}

func (r *run) tryAcquire() {
	hit := r.effectOn("SET")
	limit := r.limit(hit)
	if r.retryFor > 0 && r.breaksQuorum(hit) && r.fault.slowOnlyInBulk() {
		limit += nodeTimeout // a retry first reads the key, and that short command can succeed slowly
	}

	var lock *redlock.Lock
	var err error
	r.withFault(limit, "TryAcquire", func() {
		lock, err = r.client.TryAcquire(context.Background(), r.key, leaseTTL)
	})
	r.checkLockOrError(lock, err)
	r.checkError("TryAcquire", err, r.want(hit)...)
	if lock != nil {
		r.checkValidity(lock, leaseTTL)
		r.releaseLock(lock)
	}
	r.checkNoKeysDuringFault()
	r.removeFault()
}

// acquireCancelled cancels an acquisition while the nodes are not replying. No key may remain.
func (r *run) acquireCancelled() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var lock *redlock.Lock
	var err error
	done := make(chan struct{})
	r.injectFault()
	go func() {
		defer close(done)
		lock, err = r.client.TryAcquire(ctx, r.key, leaseTTL)
	}()
	r.checkFaultActed(r.targets.nodes)
	cancel()
	r.within(0, "a cancelled TryAcquire", func() { <-done })
	r.checkLockOrError(lock, err)
	r.checkError("TryAcquire", err, context.Canceled)
	r.checkNoKeysDuringFault()
	r.removeFault()
}

// acquireUntilDeadline lets Acquire retry on nodes that have already timed out. It must report the
// outage, and roll back every attempt.
func (r *run) acquireUntilDeadline() {
	const limit = 10 * nodeTimeout
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()

	var lock *redlock.Lock
	var err error
	r.withFault(limit, "Acquire", func() { lock, err = r.client.Acquire(ctx, r.key, leaseTTL) })
	r.checkLockOrError(lock, err)
	assert.ErrorIs(r.timing, err, context.DeadlineExceeded)
	assert.ErrorIs(r.timing, err, redlock.ErrNoQuorum)

	r.checkNoKeysDuringFault()
	r.removeFault()
}

// acquireWaiting checks that Acquire keeps retrying until the fault is removed.
func (r *run) acquireWaiting() {
	hit := r.effectOn("SET")
	var lock *redlock.Lock
	var err error
	var removal sync.WaitGroup
	r.injectFault()
	removal.Go(func() {
		if r.breaksQuorum(hit) {
			until(patience, func() bool { return r.traced.decided() > 0 })
		}
		r.awaitActed(time.Second)
		r.removeFault()
	})
	// Without a quorum, the limit covers a failed attempt, a reconnection and a second attempt.
	limit := r.fault.delay
	if r.breaksQuorum(hit) {
		limit = maxBackoff + 3*nodeTimeout + retryMax
	}
	r.within(limit, "Acquire", func() { lock, err = r.client.Acquire(context.Background(), r.key, leaseTTL) })
	removal.Wait()
	r.checkFaultActed(r.targets.nodes)
	r.checkLockOrError(lock, err)
	if r.breaksQuorum(hit) && r.fault.isConfig() {
		r.checkError("Acquire, which waiting cannot help", err, redlock.ErrNoQuorum)
		return
	}
	r.checkError("Acquire", err, nil)
	if lock != nil {
		r.checkValidity(lock, leaseTTL)
		r.releaseLock(lock)
	}
	r.removeFault()
}
