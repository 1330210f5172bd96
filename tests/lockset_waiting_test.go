package tests

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestTheWaitLimitReportsTheHolderThatTheFirstTrySaw(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.block("a")
		c.each(func(n *redlocktest.Node) { n.Slow(10 * time.Millisecond) })
		_, err := c.client.AcquireAll(ctx, abc, time.Minute, redlock.WaitAtMost(25*time.Millisecond))
		assert.Equal(t, "other", requireQuorumError(t, redlock.ErrHeld, err).Holder())
	})
}

func TestAWaiterKeepsOnlyEarlierNamesAlive(t *testing.T) {
	limited := &redlock.Options{KeepAlive: redlock.KeepAliveOptions{MaxHold: 5 * time.Second, MaxCount: 2}}
	withFixture(t, 3, limited, func(t *testing.T, c *fixture) {
		blocker, result := c.block("b"), c.awaitABC(ctx)
		time.Sleep(time.Minute + 900*time.Millisecond)
		assert.Equal(t, []string{"a", "b"}, c.present())

		require.NoError(t, blocker.Release(ctx))
		set, err := result()
		require.NoError(t, err)
		assert.Equal(t, 3*time.Second-driftOf(3*time.Second), set.Remaining(), "a was extended at the end")

		time.Sleep(3 * time.Second)
		requireClass(t, redlock.ErrLost, set.Lock("a").Err())
		c.clean(0)
	})
}

func TestANameLostDuringTheWaitIsAcquiredAgain(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		first, result := c.block("b"), c.awaitABC(ctx)
		c.each(func(n *redlocktest.Node) { n.Delete("a") })
		second := c.block("a")
		time.Sleep(2 * time.Second) // keep-alive notices the loss
		require.NoError(t, first.Release(ctx))
		assert.Equal(t, []string{"a"}, c.present(), "b must not be held during the wait for a")

		c.orderHandoffs()
		require.NoError(t, second.Release(ctx))
		set, err := result()
		require.NoError(t, err)
		assert.Equal(t, 3, c.holding(set.Lock("a")))
	})
}

func TestASetThatKeepsLosingANameGivesUpWithoutErrLost(t *testing.T) {
	for attempts, wantLosses := range map[int]int32{0: 1, 3: 3} { // 0 stands for TryAcquireAll
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			var losses atomic.Int32
			client := c.interceptedClient(&redlock.Options{Attempts: attempts, WaitLimit: time.Hour}, func(i int, conn node.Node, r *node.Request) {
				if r.Key != "b" || r.Op != node.OpAcquire {
					conn.Send(r)
					return
				}
				sendLate(conn, r, 2*time.Second) // the renewal of "a" runs during this delay
				time.AfterFunc(ms, func() {
					if c.nodes[i].Delete("a") && i == 0 {
						losses.Add(1)
					}
				})
			})
			acquire := client.AcquireAll
			if attempts == 0 {
				acquire = client.TryAcquireAll
			}
			_, err := acquire(ctx, abc[:2], 3*time.Second)
			requireClass(t, redlock.ErrNoQuorum, err)
			require.EqualError(t, err, `redlock: acquire "a": the lock ended before the set was complete: no quorum of nodes`)
			assert.Equal(t, wantLosses, losses.Load())
			c.clean(0)
		})
	}
}

func TestASetDoesNotWaitForARenewalInProgress(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.client = c.interceptedClient(&redlock.Options{KeepAlive: redlock.KeepAliveOptions{Every: 10 * time.Millisecond}},
			func(_ int, conn node.Node, r *node.Request) {
				if r.Op == node.OpExtend {
					sendLate(conn, r, time.Second)
					return
				}
				conn.Send(r)
			})
		blocker, result := c.block("b"), c.awaitABC(ctx)
		time.Sleep(20 * time.Millisecond)
		c.orderHandoffs()
		require.NoError(t, blocker.Release(ctx))
		assert.Less(t, durationOf(func() {
			_, err := result()
			require.NoError(t, err)
		}), instant)
		c.clean(4 * time.Second) // the keys expire because no further renewal is sent
	})
}

func TestAnInterruptedWaitReleasesItsNames(t *testing.T) {
	opts := &redlock.Options{MinHold: time.Hour, ReleaseOnShutdown: true}
	withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
		c.block("c")
		cancelled, cancel := context.WithCancel(ctx)
		result := c.awaitABC(cancelled)
		cancel()
		_, err := result()
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorIs(t, err, redlock.ErrHeld)
		assert.Equal(t, []string{"c"}, c.present())

		result = c.awaitABC(ctx)
		require.NoError(t, c.client.Shutdown(ctx))
		_, err = result()
		requireClass(t, redlock.ErrClosed, err)
		assert.Equal(t, []string{"c"}, c.present())
	})
}

func TestASetWaitsThroughAnOutage(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Down)
		_, err := c.client.TryAcquireAll(ctx, abc, time.Minute)
		requireClass(t, redlock.ErrNoQuorum, err)

		result := c.awaitABC(ctx)
		time.Sleep(time.Minute)
		c.each((*redlocktest.Node).Up)
		_, err = result()
		assert.NoError(t, err)
	})
}

func TestOneOfTwoCallersThatSplitTheNamesGetsThemAll(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var group errgroup.Group
		var ran atomic.Int32
		for _, fast := range []string{"a", "b"} {
			client := c.interceptedClient(nil, func(_ int, conn node.Node, r *node.Request) {
				delay := 5 * time.Millisecond
				if r.Key == fast && r.Op == node.OpAcquire {
					delay = time.Millisecond
				}
				sendLate(conn, r, delay)
			})
			group.Go(func() error {
				return client.TryDoAll(ctx, abc[:2], time.Minute, func(context.Context, *redlock.LockSet) error {
					ran.Add(1)
					return nil
				})
			})
		}
		requireClass(t, redlock.ErrHeld, group.Wait())
		assert.EqualValues(t, 1, ran.Load())
	})
}

func TestOverlappingSetsInAnyOrderNeitherDeadlockNorOverlap(t *testing.T) {
	for seed := range uint64(10) {
		withFixture(t, 3, &redlock.Options{Polling: seed%2 == 1}, func(t *testing.T, c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Slow(time.Millisecond) })
			limited, cancel := context.WithTimeout(ctx, 10*time.Minute)
			defer cancel()
			names, holders := numberedNames(5), map[string]*atomic.Int32{}
			for _, name := range names {
				holders[name] = new(atomic.Int32)
			}
			work := func(_ context.Context, set *redlock.LockSet) error {
				for _, name := range set.Names() {
					assert.EqualValues(t, 1, holders[name].Add(1), "holders of %s", name)
					defer holders[name].Add(-1)
				}
				time.Sleep(5 * time.Millisecond)
				return nil
			}
			var group errgroup.Group
			for i, client := range []*redlock.Client{c.client, c.client, c.client, c.contender("x"), c.contender("y")} {
				random := rand.New(rand.NewPCG(seed, uint64(i)))
				group.Go(func() (err error) {
					for n := 0; n < 20 && err == nil; n++ {
						var chosen []string
						for range 1 + random.IntN(4) {
							chosen = append(chosen, names[random.IntN(len(names))])
						}
						err = client.DoAll(limited, chosen, time.Minute, work)
					}
					return err
				})
			}
			require.NoError(t, group.Wait())
			c.clean(10 * time.Millisecond)
		})
	}
}

func TestCallersOfABusySetQueueForItsFirstNameOnly(t *testing.T) {
	const callers, turns, count = 4, 50, 10
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each(func(n *redlocktest.Node) { n.Slow(time.Millisecond) })
		var group errgroup.Group
		for i := range callers {
			client := c.contender(fmt.Sprint(i))
			group.Go(func() (err error) {
				for n := 0; n < turns && err == nil; n++ {
					err = client.DoAll(ctx, numberedNames(count), time.Minute, func(context.Context, *redlock.LockSet) error {
						time.Sleep(5 * time.Millisecond)
						return nil
					})
				}
				return err
			})
		}
		require.NoError(t, group.Wait())
		const uncontended = 2 * 3 * count * callers * turns
		assert.Less(t, c.commands(), uncontended*3/2)
	})
}

func TestALockSetNamesTheUnconfirmedHolderOfALaterName(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("gone", time.Minute, c.nodes[0])
		c.nodes[1].Down()
		_, err := c.client.TryAcquireAll(t.Context(), []string{"a", lockName}, time.Minute)
		assert.True(t, requireQuorumError(t, redlock.ErrHeld, err).Unconfirmed)
	})
}
