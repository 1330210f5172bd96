package tests

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// onEachDelay runs test twice: with a local delay of d before each write, and before each read.
func onEachDelay(t *testing.T, d time.Duration, opts *redlock.Options, test func(*testing.T, *delayCase, *localDelay)) {
	t.Helper()
	for name, delay := range map[string]*localDelay{"late write": {write: d}, "late read": {read: d}} {
		t.Run(name, func(t *testing.T) {
			withLocalDelay(t, 3, opts, func(t *testing.T, c *delayCase) { test(t, c, delay) })
		})
	}
}

// onEachDelayedCall runs test for each call that takes one round, with a local delay of d.
// Afterwards it releases the lock and checks that no key is left.
func onEachDelayedCall(t *testing.T, d time.Duration, test func(*testing.T, node.Op, func(context.Context) error)) {
	t.Helper()
	for _, op := range []node.Op{node.OpAcquire, node.OpExtend, node.OpRelease, node.OpLook, node.OpRaise} {
		t.Run(op.String(), func(t *testing.T) {
			onEachDelay(t, d, &redlock.Options{Fencing: op == node.OpRaise}, func(t *testing.T, c *delayCase, delay *localDelay) {
				var lock *redlock.Lock
				if op != node.OpAcquire {
					lock = c.held(time.Hour)
				}
				c.delay.Store(delay)
				test(t, op, func(ctx context.Context) (err error) {
					switch op {
					case node.OpAcquire:
						lock, err = c.client.TryAcquire(ctx, lockName, time.Hour)
					case node.OpExtend:
						err = lock.Extend(ctx, time.Hour)
					case node.OpRelease:
						lock, err = nil, lock.Release(ctx)
					case node.OpLook:
						_, err = c.client.Look(ctx, lockName)
					default:
						err = c.client.RaiseFence(ctx, lockName, 1)
					}
					return err
				})
				c.delay.Store(nil)
				time.Sleep(d)
				assert.LessOrEqual(t, c.sent(op), len(c.nodes), "the round is not repeated")
				if lock != nil {
					require.NoError(t, lock.Release(ctx))
				}
				c.clean(0)
			})
		})
	}
}

func TestLocalDelayFailsNoCall(t *testing.T) {
	for _, d := range []time.Duration{nodeTimeout, shortDelay, delayLimit - time.Millisecond} {
		t.Run(d.String(), func(t *testing.T) {
			onEachDelayedCall(t, d, func(t *testing.T, _ node.Op, call func(context.Context) error) {
				assert.Equal(t, d, durationOf(func() { require.NoError(t, call(ctx)) }))
			})
		})
	}
}

func TestCallsFailAsOverloadedAtMaxLocalDelay(t *testing.T) {
	onEachDelayedCall(t, time.Minute, func(t *testing.T, _ node.Op, call func(context.Context) error) {
		assert.Equal(t, delayLimit, durationOf(func() { requireOverloaded(t, call(ctx)) }))
	})
}

func TestCancellationEndsEveryDelayedCallExceptRelease(t *testing.T) {
	onEachDelayedCall(t, shortDelay, func(t *testing.T, op node.Op, call func(context.Context) error) {
		cancelled, cancel := context.WithCancel(ctx)
		time.AfterFunc(shortDelay/2, cancel)
		var err error
		took := durationOf(func() { err = call(cancelled) })
		if op == node.OpRelease {
			require.NoError(t, err)
			return
		}
		require.ErrorIs(t, err, context.Canceled)
		require.NotErrorIs(t, err, redlock.ErrNoQuorum)
		assert.Equal(t, shortDelay/2, took)
	})
}

func TestAcquireFailsAsOverloadedWhenLocalDelayUsesUpTheValidity(t *testing.T) {
	const ttl = 2 * time.Second
	for _, d := range []time.Duration{ttl - driftOf(ttl), 2 * ttl} {
		t.Run(d.String(), func(t *testing.T) {
			onEachDelay(t, d, nil, func(t *testing.T, c *delayCase, delay *localDelay) {
				delay.ops = []node.Op{node.OpAcquire}
				c.delay.Store(delay)
				start := time.Now()
				_, err := c.client.TryAcquire(ctx, lockName, ttl)
				requireOverloaded(t, err)
				assert.Equal(t, min(d, ttl+driftOf(ttl)), time.Since(start))
				time.Sleep(d - time.Since(start))
				c.clean(0)
			})
		})
	}
}

func TestValidityIncludesLocalDelay(t *testing.T) {
	onEachDelay(t, shortDelay, nil, func(t *testing.T, c *delayCase, delay *localDelay) {
		c.delay.Store(delay)
		lock := c.held(time.Minute)
		assert.Equal(t, time.Minute-driftOf(time.Minute)-shortDelay, lock.Remaining())
		require.NoError(t, lock.Extend(ctx, time.Hour))
		assert.Equal(t, time.Hour-driftOf(time.Hour)-shortDelay, lock.Remaining())
	})
}

func TestDelayedExtensionDoesNotReviveAnExpiredLock(t *testing.T) {
	onEachDelay(t, shortDelay, nil, func(t *testing.T, c *delayCase, delay *localDelay) {
		lock := c.held(shortDelay / 2)
		c.delay.Store(delay)
		requireClass(t, redlock.ErrLost, lock.Extend(ctx, time.Hour))
		time.Sleep(shortDelay)
		requireClass(t, redlock.ErrLost, lock.Err())
	})
}

func TestDelayedAcquireOfAHeldLockReportsTheHolder(t *testing.T) {
	onEachDelay(t, shortDelay, nil, func(t *testing.T, c *delayCase, delay *localDelay) {
		occupy("other", time.Hour, c.nodes[:2]...)
		c.delay.Store(delay)
		_, err := c.client.TryAcquire(ctx, lockName, time.Minute)
		assert.Equal(t, "other", requireQuorumError(t, redlock.ErrHeld, err).Holder())
		require.NotErrorIs(t, err, redlock.ErrOverloaded)
		synctest.Wait()
		assert.Zero(t, c.nodes[2].Len())
	})
}

func TestSecondFencingRoundSurvivesLocalDelay(t *testing.T) {
	onEachDelay(t, shortDelay, &redlock.Options{Fencing: true}, func(t *testing.T, c *delayCase, delay *localDelay) {
		ahead := time.Now().Add(time.Hour).UnixMicro()
		for i, n := range c.nodes { // no two nodes agree in the first round
			raise(n, ahead+int64(i))
		}
		c.delay.Store(delay)
		lock, err := c.client.TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)
		assert.Greater(t, lock.Fence(), ahead)
		assert.Positive(t, c.sent(node.OpNumber))
		assert.Equal(t, time.Minute-driftOf(time.Minute)-2*shortDelay, lock.Remaining())
	})
}

func TestHandoffSurvivesLocalDelay(t *testing.T) {
	onEachDelay(t, shortDelay, nil, func(t *testing.T, c *delayCase, delay *localDelay) {
		first, err := c.client.Acquire(ctx, lockName, time.Minute)
		require.NoError(t, err)
		var second *redlock.Lock
		go func() { second, err = c.client.Acquire(ctx, lockName, time.Minute) }()
		synctest.Wait()
		c.delay.Store(delay)
		require.NoError(t, first.Release(ctx))
		synctest.Wait()
		require.NoError(t, err)
		require.NotNil(t, second)
		assert.Equal(t, 3, c.sent(node.OpSwap))
		assert.Equal(t, 3, c.holding(second))
		assert.Equal(t, time.Minute-driftOf(time.Minute)-shortDelay, second.Remaining())
	})
}
