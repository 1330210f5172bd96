package tests

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestNothingIsExtendedAfterRelease(t *testing.T) {
	const rounds = 500
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		random := rand.New(rand.NewPCG(26, 0))
		upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d) + 1)) }
		released := make(map[string]time.Time, rounds)
		for i := range rounds {
			c.clean(time.Second) // a key of the last round would leave this lock no node to spare
			c.each(func(n *redlocktest.Node) { n.Slow(upTo(3 * time.Millisecond)) })
			ctx, cancel := context.WithCancel(t.Context())
			if i%4 == 0 {
				time.AfterFunc(upTo(2*time.Millisecond), cancel)
			}
			lock, err := c.client.Acquire(ctx, lockName, 300*time.Millisecond)
			if err == nil {
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 5 * time.Millisecond}))
				time.Sleep(upTo(60 * time.Millisecond))
				c.nodes[i%3].Forget() // so that repairs are in flight too
				time.Sleep(upTo(60 * time.Millisecond))
				require.NoError(t, lock.Release(ctx))
				released[lock.Token()] = time.Now()
			}
			cancel()
		}
		time.Sleep(2 * time.Second)
		c.clean(0)
		require.Greater(t, len(released), rounds/2)
		assert.Greater(t, c.sent(node.OpExtend), rounds)
		assert.Greater(t, c.sent(node.OpHeal), rounds/2)
		c.each(func(n *redlocktest.Node) {
			for _, r := range n.Commands() {
				end, ok := released[r.Value[:40]]
				if ok && r.Op != node.OpRelease && r.Arrived.After(end) {
					assert.Failf(t, "too late", "%v at %v, %v after the release", r.Op, n, r.Arrived.Sub(end))
				}
			}
		})
	})
}

func TestAFailedExtensionIsTriedAgainInTime(t *testing.T) {
	for name, fault := range transientFaults {
		t.Run(name, func(t *testing.T) {
			var trace traceLog
			withFixture(t, 3, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
				lock := c.held(3 * time.Second)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 500 * time.Millisecond}))
				for range 3 {
					time.Sleep(550 * time.Millisecond)
					c.each(fault.make)
					time.Sleep(900 * time.Millisecond)
					c.each(fault.end)
					time.Sleep(1550 * time.Millisecond)
				}
				assert.NoError(t, lock.Err())
				assert.Empty(t, trace.lost)
				assertDone(t, false, lock.Done())
				assert.GreaterOrEqual(t, trace.failedExtensions(), 3, "or the fault did nothing")
				require.NoError(t, lock.Release(t.Context()))
				c.clean(time.Second)
			})
		})
	}
}

// If the retry waited for a whole keep-alive interval, the lock would expire first.
func TestAFailedExtensionIsTriedAgainSooner(t *testing.T) {
	for name, fault := range transientFaults {
		t.Run(name, func(t *testing.T) {
			var trace traceLog
			withFixture(t, 3, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
				lock := c.held(3 * time.Second)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 2 * time.Second}))
				time.Sleep(1900 * time.Millisecond)
				c.each(fault.make)
				time.Sleep(300 * time.Millisecond)
				c.each(fault.end)
				time.Sleep(time.Minute)
				assert.NoError(t, lock.Err())
				assert.Positive(t, trace.failedExtensions(), "or the fault did nothing")
			})
		})
	}
}

func TestRetryMinDoesNotDelayTheRetryOfAnExtension(t *testing.T) {
	withFixture(t, 3, &redlock.Options{RetryMin: 2 * time.Second}, func(t *testing.T, c *fixture) {
		lock := c.held(6 * time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 4 * time.Second}))
		time.Sleep(4*time.Second - 10*time.Millisecond)
		c.each((*redlocktest.Node).Hang)
		time.Sleep(80 * time.Millisecond)
		c.each((*redlocktest.Node).Resume)
		time.Sleep(5 * time.Second)
		require.NoError(t, lock.Err())
		require.NoError(t, lock.Release(t.Context()))
	})
}

func TestTheLockAfterALostOneIsKeptAlive(t *testing.T) {
	const ttl = 3 * time.Second
	for name, lose := range map[string]func(c *fixture, lock *redlock.Lock){
		"nodes down": func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Down)
			time.Sleep(2 * ttl)
			c.each((*redlocktest.Node).Up)
		},
		"nodes hung": func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Hang)
			time.Sleep(2 * ttl)
			c.each((*redlocktest.Node).Resume)
		},
		"nodes forgot": func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Forget)
			time.Sleep(ttl / 2)
		},
		"a cap": func(c *fixture, lock *redlock.Lock) {
			require.NoError(c.t, lock.KeepAlive(redlock.KeepAliveOptions{MaxCount: 1}))
			time.Sleep(2 * ttl)
		},
	} {
		for _, released := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					first := c.held(ttl)
					require.NoError(t, first.KeepAlive(redlock.KeepAliveOptions{}))
					lose(c, first)
					requireLost(t, first)
					if released {
						requireClass(t, redlock.ErrLost, first.Release(t.Context()))
					}
					second, err := c.client.Acquire(t.Context(), lockName, ttl)
					require.NoError(t, err)
					require.NoError(t, second.KeepAlive(redlock.KeepAliveOptions{}))
					time.Sleep(5 * ttl)
					assert.NoError(t, second.Err())
					assert.Equal(t, 3, c.holding(second))
					requireLost(t, first)
				})
			})
		}
	}
}

func TestKeepAliveContinuesAfterManualExtensions(t *testing.T) {
	const ttl = 30 * time.Second
	for _, by := range []time.Duration{time.Second, 10 * time.Second, ttl, 5 * time.Minute} {
		for name, at := range map[string]time.Duration{"between": time.Second, "at the same time": ttl/3 - driftOf(ttl)} {
			t.Run(fmt.Sprint(by, " ", name), func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					lock := c.held(ttl)
					require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
					time.Sleep(at)
					require.NoError(t, lock.Extend(t.Context(), by))
					time.Sleep(time.Hour)
					assert.NoError(t, lock.Err(), "nothing caps it")
					assert.Equal(t, 3, c.holding(lock))
				})
			})
		}
	}
}

// A manual extension changes the TTL to 10 s, so keep-alive must shorten its interval of 26 s.
func TestKeepAliveFitsItselfToAShorterTTL(t *testing.T) {
	const ttl = 30 * time.Second
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(ttl)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 26 * time.Second}))
		time.Sleep(25500 * time.Millisecond)
		require.NoError(t, lock.Extend(t.Context(), 10*time.Second)) // moves the deadline
		time.Sleep(time.Hour)
		assert.NoError(t, lock.Err())
	})
}

func TestAKeepAliveThatDoesNotFitIsRefusedBeforeAnythingIsSent(t *testing.T) {
	const ttl = 3 * time.Second
	for _, every := range []time.Duration{2668 * time.Millisecond, ttl, time.Hour} {
		withFixture(t, 3, &redlock.Options{KeepAlive: redlock.KeepAliveOptions{Every: every}}, func(t *testing.T, c *fixture) {
			requireClass(t, redlock.ErrInvalid, c.client.Do(t.Context(), lockName, ttl, mustNotRun))
			requireClass(t, redlock.ErrInvalid, c.client.TryDo(t.Context(), lockName, ttl, mustNotRun))
			assert.Zero(t, c.commands())

			lock := c.held(ttl)
			requireClass(t, redlock.ErrInvalid, lock.KeepAlive(redlock.KeepAliveOptions{}))
			requireClass(t, redlock.ErrInvalid, lock.KeepAlive(redlock.KeepAliveOptions{Every: -1}))
			require.NoError(t, lock.Err())
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: time.Second}))
			time.Sleep(10 * ttl)
			assert.NoError(t, lock.Err())
		})
	}
}

func TestTheDefaultKeepAliveIntervalFitsAnyMarginAndDrift(t *testing.T) {
	for _, o := range []*redlock.Options{
		nil,
		{StopMargin: 20 * time.Second},
		{StopMargin: 29 * time.Second},
		{Drift: &redlock.Drift{Factor: 0.57}},
		{Drift: &redlock.Drift{Factor: 0.8}},
	} {
		withFixture(t, 3, o, func(t *testing.T, c *fixture) {
			lock := c.held(30 * time.Second)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			time.Sleep(5 * time.Minute)
			require.NoError(t, lock.Err(), "%+v", o)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

func TestKeepAliveIsRefusedIfMarginAndDriftUseUpTheTTL(t *testing.T) {
	withFixture(t, 3, &redlock.Options{StopMargin: 900 * time.Millisecond, Drift: &redlock.Drift{Fixed: 99 * time.Millisecond}}, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		err := lock.KeepAlive(redlock.KeepAliveOptions{})
		requireClass(t, redlock.ErrInvalid, err)
		assert.ErrorContains(t, err, "StopMargin 900ms")
		require.NoError(t, lock.Err())
		require.NoError(t, lock.Release(t.Context()))
		before := c.commands()
		err = c.client.Do(t.Context(), lockName, time.Second, nothing)
		requireClass(t, redlock.ErrInvalid, err)
		assert.Equal(t, before, c.commands(), "nothing is sent")
	})
}
