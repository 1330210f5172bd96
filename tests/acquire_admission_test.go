package tests

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// saturate starts maxAttempts+extra acquisitions whose SETs take d, and checks that exactly
// maxAttempts are admitted. The returned function waits for them and checks for the error want.
func (c *delayCase) saturate(extra int, d time.Duration, want error) (wait func()) {
	c.t.Helper()
	c.delay.Store(&localDelay{read: d, ops: []node.Op{node.OpAcquire}})
	before := c.sent(node.OpAcquire)
	var callers sync.WaitGroup
	for i := range maxAttempts + extra {
		callers.Go(func() {
			_, err := c.client.TryAcquire(ctx, fmt.Sprint("job-", before+i), time.Hour)
			assert.ErrorIs(c.t, err, want)
		})
	}
	synctest.Wait()
	assert.Equal(c.t, maxAttempts*len(c.nodes), c.sent(node.OpAcquire)-before, "SETs in flight")
	return callers.Wait
}

func TestWaitingForAdmissionCostsNoValidity(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		defer c.saturate(0, shortDelay, nil)()
		c.delay.Store(nil)
		const ttl = shortDelay / 2
		assert.Equal(t, shortDelay, durationOf(func() { assert.Equal(t, ttl-driftOf(ttl), c.held(ttl).Remaining()) }))
	})
}

func TestExtendAndReleaseBypassWaitingAcquisitions(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		lock := c.held(time.Minute)
		defer c.saturate(10, shortDelay, nil)()
		assert.Zero(t, durationOf(func() {
			require.NoError(t, lock.Extend(ctx, time.Minute))
			require.NoError(t, lock.Release(ctx))
		}))
	})
}

func (c *delayCase) assertAllSlotsFree() {
	c.t.Helper()
	c.saturate(1, shortDelay, nil)()
}

func TestWaitingForAdmissionFailsAsOverloadedAtMaxLocalDelay(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		wait := c.saturate(maxAttempts, redlock.MaxLocalDelay, nil)
		var err error
		assert.Equal(t, delayLimit, durationOf(func() { _, err = c.client.TryAcquire(ctx, lockName, time.Hour) }))
		wait()
		requireOverloaded(t, err)
		assert.Equal(t, 2*maxAttempts, c.sent(node.OpAcquire), "the refused caller sent nothing")
		c.assertAllSlotsFree()
	})
}

func TestWaitingForAdmissionEndsWithTheContext(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		wait := c.saturate(0, shortDelay, nil)
		short, cancel := context.WithTimeout(ctx, shortDelay/2)
		defer cancel()
		var err error
		assert.Equal(t, shortDelay/2, durationOf(func() { _, err = c.client.TryAcquire(short, lockName, time.Hour) }))
		wait()
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, redlock.ErrNoQuorum)
		assert.Equal(t, maxAttempts, c.sent(node.OpAcquire), "the cancelled caller sent nothing")
		c.assertAllSlotsFree()
	})
}

func TestWaitingForAdmissionEndsWithClose(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		wait := c.saturate(10, shortDelay, redlock.ErrClosed)
		go c.client.Close()
		assert.Zero(t, durationOf(wait))
		time.Sleep(2 * shortDelay)
		assert.Equal(t, maxAttempts, c.sent(node.OpAcquire), "the waiting callers sent nothing")
	})
}

func TestEveryAttemptReturnsItsSlot(t *testing.T) {
	for _, test := range []struct {
		name    string
		owners  []string // the owners of the keys that the first nodes have
		delay   time.Duration
		timeout time.Duration
		want    error
	}{
		{"granted", nil, time.Millisecond, time.Hour, nil},
		{"held", []string{"a", "a"}, time.Millisecond, time.Hour, redlock.ErrHeld},
		{"split", []string{"a", "b"}, time.Millisecond, time.Hour, redlock.ErrSplit},
		{"overloaded", nil, time.Minute, time.Hour, redlock.ErrOverloaded},
		{"cancelled", nil, time.Minute, time.Second, context.DeadlineExceeded},
	} {
		t.Run(test.name, func(t *testing.T) {
			withLocalDelay(t, 3, nil, func(t *testing.T, c *delayCase) {
				for i, owner := range test.owners {
					occupy(owner, time.Hour, c.nodes[i])
				}
				c.delay.Store(&localDelay{read: test.delay, ops: []node.Op{node.OpAcquire}})
				limited, cancel := context.WithTimeout(ctx, test.timeout)
				defer cancel()
				_, err := c.client.TryAcquire(limited, lockName, time.Hour)
				require.ErrorIs(t, err, test.want)
				c.assertAllSlotsFree()
			})
		})
	}
}

func TestWaitersForAHeldLockKeepNoSlot(t *testing.T) {
	withLocalDelay(t, 3, nil, func(t *testing.T, c *delayCase) {
		held := mustAcquire(t, c.contender("other"), time.Hour)
		var waiters sync.WaitGroup
		for range 3 {
			waiters.Go(func() {
				if lock, err := c.client.Acquire(ctx, lockName, time.Hour); assert.NoError(t, err) {
					assert.NoError(t, lock.Release(ctx))
				}
			})
		}
		synctest.Wait()
		c.assertAllSlotsFree()
		require.NoError(t, held.Release(ctx))
		waiters.Wait()
		c.assertAllSlotsFree()
	})
}

func TestCallsWithALongerNodeTimeoutHaveTheirOwnSlots(t *testing.T) {
	withLocalDelay(t, 1, nil, func(t *testing.T, c *delayCase) {
		defer c.saturate(10, shortDelay, nil)()
		c.delay.Store(nil)
		assert.Zero(t, durationOf(func() {
			_, err := c.client.TryAcquire(ctx, lockName, time.Hour, func(o *redlock.Options) { o.NodeTimeout = 2 * nodeTimeout })
			require.NoError(t, err)
		}))
	})
}
