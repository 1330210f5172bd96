package tests

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestFreeNamesTakeOneRoundTrip(t *testing.T) {
	const roundTrip = 10 * time.Millisecond
	for _, count := range []int{1, 10, batchSize} {
		withFixture(t, 5, &redlock.Options{Fencing: true}, func(t *testing.T, c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Slow(roundTrip) })
			began := time.Now()
			set, err := c.client.AcquireAll(ctx, numberedNames(count), time.Minute)
			require.NoError(t, err)
			assert.Equal(t, roundTrip, time.Since(began))
			assert.Equal(t, roundTrip, durationOf(func() { require.NoError(t, set.Release(ctx)) }))
			assert.Equal(t, 2*5*count, c.commands())
			c.clean(0)
		})
	}
}

func TestASetHoldsEachNameOnceWithItsOwnFence(t *testing.T) {
	withFixture(t, 3, &redlock.Options{Fencing: true}, func(t *testing.T, c *fixture) {
		names := []string{"c", "a", "c", "b"}
		set, err := c.client.TryAcquireAll(ctx, names, time.Minute)
		require.NoError(t, err)
		assert.Equal(t, []string{"c", "a", "c", "b"}, names, "the argument is not modified")
		assert.Equal(t, abc, set.Names())
		assert.Nil(t, set.Lock("d"))

		for _, name := range abc {
			_, err := c.contender("other").TryAcquire(ctx, name, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
		}
		require.NoError(t, set.Release(ctx))
		requireClass(t, redlock.ErrReleased, set.Release(ctx))
		for _, name := range abc {
			next, err := c.client.TryAcquire(ctx, name, time.Minute)
			require.NoError(t, err)
			assert.Positive(t, set.Lock(name).Fence())
			assert.Greater(t, next.Fence(), set.Lock(name).Fence())
		}
	})
}

func TestAFailedSetLeavesNoKeyAndNoMarker(t *testing.T) {
	for _, held := range abc {
		for form, acquire := range map[string]func(c *redlock.Client) (*redlock.LockSet, error){
			"try": func(c *redlock.Client) (*redlock.LockSet, error) { return c.TryAcquireAll(ctx, abc, time.Minute) },
			"skip": func(c *redlock.Client) (*redlock.LockSet, error) {
				return c.AcquireAll(ctx, abc, time.Minute, redlock.SkipHeld())
			},
			"limit": func(c *redlock.Client) (*redlock.LockSet, error) {
				return c.AcquireAll(ctx, abc, time.Minute, redlock.WaitAtMost(100*time.Millisecond))
			},
		} {
			t.Run(form+" "+held, func(t *testing.T) {
				withFixture(t, 3, &redlock.Options{MinHold: time.Hour}, func(t *testing.T, c *fixture) {
					c.block(held)
					began := time.Now()
					_, err := acquire(c.client)
					assert.Equal(t, held, requireQuorumError(t, redlock.ErrHeld, err).Name)
					assert.LessOrEqual(t, time.Since(began), 100*time.Millisecond)
					assert.Equal(t, []string{held}, c.present())
				})
			})
		}
	}
}

func TestHoldLimitsCountFromWhenTheSetWasComplete(t *testing.T) {
	afterWaiting := func(t *testing.T, opts *redlock.Options, test func(t *testing.T, c *fixture, set *redlock.LockSet)) {
		withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
			blocker, result := c.block("b"), c.awaitABC(ctx)
			time.Sleep(30 * time.Minute)
			require.NoError(t, blocker.Release(ctx))
			set, err := result()
			require.NoError(t, err)
			test(t, c, set)
		})
	}
	afterWaiting(t, &redlock.Options{MinHold: time.Minute}, func(t *testing.T, c *fixture, set *redlock.LockSet) {
		require.NoError(t, set.Release(ctx))
		time.Sleep(time.Minute - time.Millisecond)
		assert.Equal(t, abc, c.present())
		c.clean(time.Millisecond)
	})
	afterWaiting(t, nil, func(t *testing.T, c *fixture, set *redlock.LockSet) {
		require.NoError(t, set.KeepAlive(redlock.KeepAliveOptions{MaxHold: math.MaxInt64}))
		time.Sleep(10 * time.Second)
		require.NoError(t, set.KeepAlive(redlock.KeepAliveOptions{MaxHold: time.Minute}))
		time.Sleep(49 * time.Second)
		require.NoError(t, set.Err())
		c.clean(time.Second)
		assert.ErrorIs(t, set.Err(), redlock.ErrKeepAliveLimit)
	})
}

func TestLosingOneNameEndsTheWholeRun(t *testing.T) {
	for _, lost := range abc {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			err := c.client.DoAll(ctx, abc, 3*time.Second, func(ctx context.Context, set *redlock.LockSet) error {
				time.Sleep(time.Minute)
				require.NoError(t, set.Err(), "kept alive")
				c.each(func(n *redlocktest.Node) { n.Delete(lost) })
				time.Sleep(2 * time.Second)
				assert.ErrorContains(t, context.Cause(ctx), fmt.Sprintf("%q: lock lost", lost))
				assert.Zero(t, set.Remaining())
				return nil
			})
			requireClass(t, redlock.ErrLost, err)
			assert.True(t, redlock.Ran(err))
			c.clean(0)
		})
	}
}

func TestExtendAndReleaseOfASetCanBeRetried(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var failing atomic.Bool
		client := c.interceptedClient(nil, func(_ int, conn node.Node, r *node.Request) {
			if failing.Load() && r.Key == "b" {
				r.Withdraw(assert.AnError)
				return
			}
			conn.Send(r)
		})
		set, err := client.AcquireAll(ctx, abc, time.Minute)
		require.NoError(t, err)
		for _, call := range []func() error{func() error { return set.Extend(ctx, time.Hour) }, func() error { return set.Release(ctx) }} {
			failing.Store(true)
			requireClass(t, redlock.ErrNoQuorum, call())
			failing.Store(false)
			require.NoError(t, call())
		}
		c.clean(0)
	})
}

func TestInvalidSetsSendNothing(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		under, cancel := c.held(time.Minute).Context(ctx)
		defer cancel()
		for want, names := range map[string][]string{
			"0 distinct names":                      nil,
			"10001 distinct names, want 1 to 10000": numberedNames(10_001),
			"name of 0 bytes":                       {"a", ""},
			"reserved":                              {"a", "b" + node.QueueSuffix},
			"not reentrant":                         {"a", lockName},
		} {
			_, err := c.client.AcquireAll(under, names, time.Minute)
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, want)
		}
		_, err := c.client.AcquireAll(ctx, abc, 0)
		requireClass(t, redlock.ErrInvalid, err)
		requireClass(t, redlock.ErrInvalid, c.client.DoAll(ctx, abc, time.Minute, nil))
		_, err = (*redlock.Client)(nil).AcquireAll(ctx, abc, time.Minute)
		requireClass(t, redlock.ErrInvalid, err)
		synctest.Wait()
		assert.Equal(t, 3, c.commands())
	})
}

func TestANilOrZeroSetWasNeverAcquired(t *testing.T) {
	for _, set := range []*redlock.LockSet{nil, {}} {
		work, cancel := set.Context(ctx)
		cancel()
		for _, err := range []error{set.Err(), context.Cause(work), set.Extend(ctx, time.Minute), set.KeepAlive(redlock.KeepAliveOptions{}), set.Release(ctx)} {
			requireClass(t, redlock.ErrInvalid, err)
		}
		assert.Empty(t, set.Names())
		assert.Nil(t, set.Lock(""))
		assert.Zero(t, set.Remaining())
	}
}
