package tests

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// bubbleGoroutines waits until the current bubble is idle, and returns the number of goroutines in
// all synctest bubbles.
func bubbleGoroutines() int {
	synctest.Wait()
	stacks := make([]byte, 1<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "synctest bubble")
}

func TestLocksLeaveNoGoroutines(t *testing.T) {
	const rounds = 1500
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.held(time.Second).Release(t.Context()))
		baseline := bubbleGoroutines()
		for i := range rounds {
			switch i % 500 {
			case 100:
				c.nodes[2].Hang()
			case 400:
				c.nodes[2].Resume()
			}
			lock, err := c.client.Acquire(t.Context(), lockName, 30*time.Millisecond)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			ctx, cancel := lock.Context(t.Context())
			_ = lock.Done()
			time.Sleep(15 * time.Millisecond)
			switch i % 3 {
			case 0: // the lock is lost and never released
				c.nodes[0].Forget()
				c.nodes[1].Forget()
				<-ctx.Done()
			case 1:
				require.NoError(t, lock.Release(t.Context()))
			case 2:
				require.NoError(t, lock.Release(ctx))
				cancel()
			}
			_ = cancel // some callers never call cancel
		}
		c.nodes[2].Resume()
		time.Sleep(nodeTimeout + time.Second)
		assert.LessOrEqual(t, bubbleGoroutines(), baseline)
		c.clean(0)
	})
}

func TestAHeldLockHasNoGoroutine(t *testing.T) {
	const locks = 1000
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.held(time.Second).Release(t.Context()))
		baseline := bubbleGoroutines()
		for i := range locks {
			lock, err := c.client.TryAcquire(t.Context(), strings.Repeat("x", i+1), 3*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			_ = lock.Done()
		}
		time.Sleep(1500 * time.Millisecond) // every lock has been extended once
		assert.LessOrEqual(t, bubbleGoroutines(), baseline)
		assert.Equal(t, locks, c.nodes[0].Count(node.OpExtend))

		require.NoError(t, c.client.Close())
		time.Sleep(4 * time.Second)
		assert.LessOrEqual(t, bubbleGoroutines(), baseline)
		c.clean(0)
	})
}

// The client must keep no reference to a lock that has ended.
func TestAnEndedLockIsGarbageCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := redlocktest.New(t, 3)
		forget := map[string]func() weak.Pointer[redlock.Lock]{
			"released": func() weak.Pointer[redlock.Lock] {
				lock := mustAcquire(t, client, time.Minute)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
				require.NoError(t, lock.Release(t.Context()))
				return weak.Make(lock)
			},
			"lost": func() weak.Pointer[redlock.Lock] {
				lock := mustAcquire(t, client, 20*time.Millisecond)
				<-lock.Done()
				_ = lock.Release(t.Context()) // the result does not matter
				return weak.Make(lock)
			},
		}
		for name, end := range forget {
			ended := end()
			require.Eventually(t, func() bool {
				runtime.GC()
				return ended.Value() == nil
			}, 5*time.Second, time.Millisecond, name)
		}
	})
}

// A timerCount is a clock that counts its pending timers.
type timerCount struct {
	clock.Clock
	pending atomic.Int32
}

func (c *timerCount) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.pending.Add(1)
	return &countedTimer{c.Clock.AfterFunc(d, func() {
		c.pending.Add(-1)
		f()
	}), c}
}

type countedTimer struct {
	clock.Timer
	of *timerCount
}

func (t *countedTimer) Stop() bool {
	pending := t.Timer.Stop()
	if pending {
		t.of.pending.Add(-1)
	}
	return pending
}

func (t *countedTimer) Reset(d time.Duration) bool {
	pending := t.Timer.Reset(d)
	if !pending {
		t.of.pending.Add(1)
	}
	return pending
}

func TestALockLeavesNoTimer(t *testing.T) {
	for name, end := range map[string]func(c *fixture, lock *redlock.Lock){
		"released": func(c *fixture, lock *redlock.Lock) { require.NoError(c.t, lock.Release(c.t.Context())) },
		"denied": func(c *fixture, lock *redlock.Lock) {
			c.each((*redlocktest.Node).Forget)
			requireClass(c.t, redlock.ErrLost, lock.Extend(c.t.Context(), time.Minute))
		},
		"run out": func(c *fixture, lock *redlock.Lock) {
			c.each((*redlocktest.Node).Down)
			<-lock.Done()
		},
		"closed": func(c *fixture, _ *redlock.Lock) { require.NoError(c.t, c.client.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				timers := &timerCount{Clock: clock.System()}
				c := &fixture{t: t, nodes: redlocktest.Nodes(3)}
				c.client = redlocktest.NewClient(t, c.nodes, &redlock.Options{Clock: timers})
				lock := c.held(time.Minute)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
				require.NoError(t, lock.Extend(t.Context(), time.Minute))
				require.Positive(t, timers.pending.Load())
				end(c, lock)
				if errors.Is(lock.Err(), redlock.ErrLost) && !errors.Is(lock.Err(), redlock.ErrClosed) {
					c.each((*redlocktest.Node).Up)
					time.Sleep(5 * time.Minute) // lets the cleanup of the lost lock finish
				}
				synctest.Wait()
				assert.Zero(t, timers.pending.Load())
			})
		})
	}
}
