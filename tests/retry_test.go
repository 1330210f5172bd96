package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestRetryDelaysAreJittered(t *testing.T) {
	for name, opts := range map[string]redlock.Options{
		"defaults": {RetryMin: 10 * time.Millisecond, RetryMax: time.Second},
		"narrow":   {RetryMin: 50 * time.Millisecond, RetryMax: 200 * time.Millisecond},
		"short":    {RetryMin: time.Millisecond, RetryMax: 10 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			const waiters = 50
			var trace traceLog
			opts.Trace, opts.Polling = trace.hooks(), true
			withFixture(t, 3, &opts, func(t *testing.T, c *fixture) {
				occupy("holder", time.Hour, c.nodes...)
				var all sync.WaitGroup
				for i := range waiters {
					all.Go(func() {
						ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), waiterKey{}, i), 12*opts.RetryMax)
						defer cancel()
						_, err := c.client.Acquire(ctx, lockName, time.Minute)
						assert.ErrorIs(t, err, redlock.ErrHeld)
					})
				}
				all.Wait()
			})

			var late []time.Duration // delays drawn after the backoff reached RetryMax
			schedules := map[string]bool{}
			for _, waits := range trace.waits {
				window := 2 * opts.RetryMin
				for _, d := range waits {
					assert.GreaterOrEqual(t, d, opts.RetryMin)
					assert.LessOrEqual(t, d, window)
					if window == opts.RetryMax {
						late = append(late, d)
					}
					window = min(2*window, opts.RetryMax)
				}
				schedules[fmt.Sprint(waits)] = true
			}
			assert.Len(t, schedules, waiters, "no two have the same")
			require.Greater(t, len(late), waiters)
			slices.Sort(late)
			width := opts.RetryMax - opts.RetryMin
			assert.Less(t, late[0], opts.RetryMin+width/5, "they are spread over the whole window")
			assert.Greater(t, late[len(late)-1], opts.RetryMax-width/5)
			assert.InDelta(t, float64(opts.RetryMin+width/2), float64(late[len(late)/2]), float64(width)/3)
		})
	}
}

func TestEveryCallHasItsOwnAttempts(t *testing.T) {
	const callers = 64
	for _, attempts := range []int{1, 2, 4} {
		t.Run(fmt.Sprint(attempts), func(t *testing.T) {
			var trace traceLog
			opts := &redlock.Options{Attempts: attempts, Trace: trace.hooks()} // shared by all callers
			withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
				occupy("holder", time.Hour, c.nodes...)
				clients := []*redlock.Client{c.client, redlocktest.NewClient(t, c.nodes, opts)}
				for range 2 { // the second call of each caller gets its own attempts
					var all sync.WaitGroup
					for i := range callers {
						all.Go(func() {
							ctx := context.WithValue(t.Context(), waiterKey{}, i)
							_, err := clients[i%2].Acquire(ctx, lockName, time.Minute)
							requireHeldBy(t, "holder", err)
						})
					}
					all.Wait()
				}
			})
			assert.Len(t, trace.tries, callers)
			for _, tries := range trace.tries {
				assert.Equal(t, 2*attempts, tries)
			}
		})
	}
}

func TestNothingIsWaitedForAfterTheLastAttempt(t *testing.T) {
	const roundTrip = 7 * time.Millisecond
	for _, attempts := range []int{1, 3} {
		for _, free := range []bool{true, false} {
			t.Run(fmt.Sprint(attempts, free), func(t *testing.T) {
				var trace traceLog
				opts := &redlock.Options{Attempts: attempts, RetryMin: time.Second, Trace: trace.hooks()}
				withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
					c.each(func(n *redlocktest.Node) { n.Slow(roundTrip) })
					if free {
						c.nodes[0].Down()
						c.nodes[1].Down()
					} else {
						occupy("holder", time.Hour, c.nodes...)
					}
					took := durationOf(func() {
						_, err := c.client.Acquire(t.Context(), lockName, time.Minute)
						require.Error(t, err)
					})
					waits := trace.waits[nil]
					require.Len(t, waits, attempts-1)
					for _, d := range waits {
						took -= d
					}
					assert.LessOrEqual(t, took, time.Duration(attempts)*2*roundTrip, "a SET and its rollback")
					synctest.Wait()
				})
			})
		}
	}
}

// Whatever blocks a waiter, the backoff limits its number of attempts. tests/integration/redis
// measures the CPU cost.
func TestAWaiterBacksOffBetweenAttempts(t *testing.T) {
	const wait = 10 * time.Second
	readOnly := errors.New("READONLY You can't write against a read only replica")
	for name, c := range map[string]struct {
		block func(c *fixture)
		tries int // maximum number of attempts between two backoffs
	}{
		"held":      {func(c *fixture) { occupy("holder", time.Hour, c.nodes...) }, 1},
		"read only": {func(c *fixture) { c.each(func(n *redlocktest.Node) { n.Answer(readOnly) }) }, 1},
		"down":      {func(c *fixture) { c.each((*redlocktest.Node).Down) }, 1},
		"hung":      {func(c *fixture) { c.each((*redlocktest.Node).Hang) }, 1},
		"split": {func(c *fixture) {
			for i, n := range c.nodes {
				occupy(fmt.Sprint("contender-", i), time.Hour, n)
			}
		}, 8},
	} {
		for _, opts := range []struct {
			redlock.Options
			turns int // maximum number of backoffs
		}{
			// The mean delay is 505 ms once the backoff has reached RetryMax.
			{redlock.Options{}, 60},
			{redlock.Options{RetryMin: 100 * time.Millisecond, RetryMax: 100 * time.Millisecond}, 101},
		} {
			t.Run(fmt.Sprint(name, opts.RetryMax), func(t *testing.T) {
				var trace traceLog
				opts.Trace, opts.Polling = trace.hooks(), true
				withFixture(t, 3, &opts.Options, func(t *testing.T, f *fixture) {
					require.NoError(t, f.held(time.Minute).Release(t.Context())) // connects the client
					trace.attempts = nil
					c.block(f)
					before := f.nodes[0].Count(node.OpAcquire)
					ctx, cancel := context.WithTimeout(t.Context(), wait)
					defer cancel()
					_, err := f.client.Acquire(ctx, lockName, time.Minute)
					require.ErrorIs(t, err, context.DeadlineExceeded)

					most := opts.turns * c.tries
					assert.LessOrEqual(t, len(trace.attempts), most)
					assert.Greater(t, len(trace.attempts), 10, "it does try")
					for _, n := range f.nodes {
						assert.LessOrEqual(t, n.Count(node.OpAcquire)-before, most, "one a try")
						assert.LessOrEqual(t, n.Count(node.OpRelease), most+1, "and its rollback")
					}
				})
			})
		}
	}
}

func TestTheWaitEndsWithItsContext(t *testing.T) {
	const limit = time.Second
	for name, fault := range map[string]struct {
		make  func(c *fixture)
		class error
	}{
		"all well": {func(c *fixture) {}, redlock.ErrHeld},
		"one hung": {func(c *fixture) { c.nodes[2].Hang() }, redlock.ErrHeld},
		"one down": {func(c *fixture) { c.nodes[0].Down() }, redlock.ErrHeld},
		"all slow": {func(c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Slow(49 * time.Millisecond) })
		}, redlock.ErrHeld},
		"all too slow": {func(c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Slow(time.Second) })
		}, redlock.ErrNoQuorum},
		"all hung": {func(c *fixture) { c.each((*redlocktest.Node).Hang) }, redlock.ErrNoQuorum},
		"all down": {func(c *fixture) { c.each((*redlocktest.Node).Down) }, redlock.ErrNoQuorum},
	} {
		for _, retry := range []time.Duration{10 * time.Millisecond, 200 * time.Millisecond, 700 * time.Millisecond} {
			t.Run(fmt.Sprint(name, retry), func(t *testing.T) {
				opts := &redlock.Options{RetryMin: retry, RetryMax: 2 * retry}
				withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
					require.NoError(t, c.client.Connect(t.Context()))
					require.NoError(t, mustAcquire(t, c.client, time.Minute).Release(t.Context())) // connects the client
					occupy("holder", time.Minute, c.nodes...)
					fault.make(c)
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					defer cancel()
					assert.Equal(t, limit, durationOf(func() {
						_, err := c.client.Acquire(ctx, lockName, time.Minute)
						requireClass(t, fault.class, err)
						assert.ErrorIs(t, err, context.DeadlineExceeded)
					}))
				})
			})
		}
	}
}

func TestNoWaitIsBoundedByTheTTL(t *testing.T) {
	for _, ttl := range []time.Duration{20 * time.Millisecond, 500 * time.Millisecond} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			occupy("holder", time.Minute, c.nodes...)
			var lock *redlock.Lock
			took := durationOf(func() {
				var err error
				lock, err = c.client.Acquire(context.Background(), lockName, ttl)
				require.NoError(t, err)
			})
			assert.GreaterOrEqual(t, took, time.Minute)
			assert.LessOrEqual(t, took, time.Minute+time.Second, "RetryMax")
			assert.LessOrEqual(t, lock.Remaining(), ttl-driftOf(ttl))
			assert.GreaterOrEqual(t, lock.Remaining(), ttl-driftOf(ttl)-ttl/8)
		})
	}
}

func TestTheWaitLimitDoesNotBoundTheWork(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.client.Do(t.Context(), lockName, time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
			time.Sleep(time.Hour)
			return ctx.Err()
		}, redlock.WaitAtMost(5*time.Second)), "the job lives on")

		occupy("holder", time.Hour, c.nodes...)
		for name, acquire := range map[string]func(limit redlock.CallOption) error{
			"Acquire": func(limit redlock.CallOption) error {
				_, err := c.client.Acquire(t.Context(), lockName, time.Minute, limit)
				return err
			},
			"Do": func(limit redlock.CallOption) error {
				return c.client.Do(t.Context(), lockName, time.Minute, nothing, limit)
			},
		} {
			var err error
			took := durationOf(func() { err = acquire(redlock.WaitAtMost(5 * time.Second)) })
			assert.Equal(t, 5*time.Second, took, name)
			assert.Equal(t, 5*time.Second, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit, name)
			assert.NotErrorIs(t, err, context.DeadlineExceeded, "%s: the caller has no deadline", name)
			assert.Contains(t, err.Error(), "wait limit of 5s")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.client.Acquire(ctx, lockName, time.Minute, redlock.WaitAtMost(5*time.Second))
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorIs(t, err, redlock.ErrHeld)
		c.each(func(n *redlocktest.Node) { n.Delete(lockName) })

		c.each((*redlocktest.Node).Hang)
		took := durationOf(func() {
			_, err = c.client.TryAcquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(20*time.Millisecond))
		})
		assert.Equal(t, nodeTimeout, took, "the first attempt overruns the limit")
		requireClass(t, redlock.ErrNoQuorum, err)
		c.each((*redlocktest.Node).Resume)
		c.clean(time.Second)
	})
}

func TestAConfigurationErrorOnAQuorumEndsTheWait(t *testing.T) {
	noperm := "NOPERM this user has no permissions to run the 'set' command"
	for name, c := range map[string]struct {
		err   error
		cures bool
	}{
		"of the configuration": {err: fmt.Errorf("dial: %w", node.ConfigError(errors.New(noperm)))},
		"that may pass":        {err: errors.New("LOADING Redis is loading the dataset in memory"), cures: true},
	} {
		for failed := range 4 {
			t.Run(fmt.Sprint(failed, " of 3 ", name), func(t *testing.T) {
				var trace traceLog
				withFixture(t, 3, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, fc *fixture) {
					for _, n := range fc.nodes[:failed] {
						n.Answer(c.err)
					}
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					defer cancel()
					start := time.Now()
					_, err := fc.client.Acquire(ctx, lockName, time.Minute)
					if failed < 2 {
						require.NoError(t, err)
						return
					}
					requireClass(t, redlock.ErrNoQuorum, err)
					assert.ErrorContains(t, err, c.err.Error())
					assert.Equal(t, c.cures, errors.Is(err, context.DeadlineExceeded))
					if c.cures {
						assert.Equal(t, 2*time.Second, time.Since(start))
						assert.Greater(t, len(trace.attempts), 2)
					} else {
						assert.Zero(t, time.Since(start))
						assert.Len(t, trace.attempts, 1)
					}
				})
			})
		}
	}
}

func TestOneMisconfiguredNodeDoesNotEndTheWait(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[0].Answer(errors.New("NOPERM"))
		occupy("holder", 5*time.Second, c.nodes[1:]...)
		lock, err := c.client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		assert.Equal(t, 2, c.holding(lock))
	})
}

func TestAPermissionErrorTakesPrecedenceOverErrHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		conns := make([]node.Node, len(nodes))
		for i, n := range nodes {
			conns[i] = &refusing{Node: n.Conn(), op: node.OpAcquire, err: errNoPerm}
		}
		occupy("holder", time.Hour, nodes...)
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		assert.Less(t, durationOf(func() {
			_, err := client.Acquire(context.Background(), lockName, time.Minute)
			requireClass(t, redlock.ErrNoQuorum, err)
			assert.ErrorContains(t, err, "NOPERM")
		}), time.Second, "it would wait for a lock that it may not have")
	})
}

// Without SkipHeld, a waiting server runs the job after the keys of a crashed holder expire.
func TestWaitingServersTakeOverFromOneThatCrashed(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("crashed", 10*time.Second, c.nodes...)
		start := time.Now()
		err := c.client.Do(t.Context(), lockName, time.Minute, nothing, redlock.WaitAtMost(time.Minute))
		require.NoError(t, err)
		assert.Less(t, time.Since(start), 12*time.Second)
	})
}

// docs/migrating.md compares these times with the 600 ms of redsync's five tries.
func TestTheMeanWaitOfFiveAttempts(t *testing.T) {
	for want, opts := range map[time.Duration]*redlock.Options{
		170 * time.Millisecond: {Attempts: 5},
		500 * time.Millisecond: {Attempts: 5, RetryMin: 50 * time.Millisecond, RetryMax: 250 * time.Millisecond},
	} {
		withFixture(t, 1, opts, func(t *testing.T, c *fixture) {
			const calls = 400
			occupy("other", 24*time.Hour, c.nodes...)
			total := durationOf(func() {
				for range calls {
					_, err := c.client.Acquire(t.Context(), lockName, time.Minute)
					require.ErrorIs(t, err, redlock.ErrHeld)
				}
			})
			assert.InEpsilon(t, want, total/calls, 0.1)
		})
	}
}
