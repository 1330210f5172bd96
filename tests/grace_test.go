package tests

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/redlocktest"
)

// These tests follow the rule Grace in docs/algorithm.md.

// defaultGrace is the grace for jobTTL: a second to reconnect, and the default StopMargin.
const defaultGrace = 2 * time.Second

// requireAcquiredAfter fails unless standby gets a fresh lock between grace and a second later.
func requireAcquiredAfter(t *testing.T, grace time.Duration, standby <-chan acquired) {
	t.Helper()
	recovered := time.Now()
	got := <-standby
	require.NoError(t, got.err)
	assert.WithinRange(t, got.at, recovered.Add(grace), recovered.Add(grace+time.Second))
	assert.Greater(t, got.lock.Remaining(), jobTTL-time.Second, "the grace has used up validity")
}

// handOver passes the lock from one client to another, and returns the second lock. The first client's
// next call then starts in the queue, without an attempt that would ask all nodes.
func handOver(t *testing.T, from, to *redlock.Client) *redlock.Lock {
	t.Helper()
	lock, err := from.Acquire(t.Context(), lockName, jobTTL)
	require.NoError(t, err)
	standby := startStandby(t, to)

	require.NoError(t, lock.Release(t.Context()))
	got := <-standby
	require.NoError(t, got.err)
	return got.lock
}

func TestAWaiterHoldsBackAfterAMajorityWasDown(t *testing.T) {
	for name, call := range map[string]redlock.CallOption{
		"queueing": func(*redlock.Options) {},
		"polling":  func(o *redlock.Options) { o.Polling = true },
	} {
		for _, count := range []int{1, 3, 5} {
			for _, down := range []time.Duration{20 * ms, 3 * time.Second} {
				t.Run(fmt.Sprintf("%s, %d nodes, down for %v", name, count, down), func(t *testing.T) {
					withDeployments(t, count, func(t *testing.T, d deployment) {
						lock := mustAcquire(t, d.newClient(), jobTTL)
						standby := startStandby(t, d.newClient(), call)

						restartEmpty(down, d.nodes...)
						time.AfterFunc(100*ms, func() { assert.ErrorIs(t, lock.Err(), redlock.ErrLost) })
						requireAcquiredAfter(t, defaultGrace, standby)
					})
				})
			}
		}
	}
}

// A waiter asks only its queue node, which may be the node that stays up.
func TestAWaiterNoticesAnyMajorityGoDown(t *testing.T) {
	for survivor := range 3 {
		withDeployments(t, 3, func(t *testing.T, d deployment) {
			mustAcquire(t, d.newClient(), jobTTL)
			standby := startStandby(t, d.newClient())

			restartEmpty(20*ms, d.nodes[(survivor+1)%3], d.nodes[(survivor+2)%3])
			recovered := time.Now()
			got := <-standby
			require.NoError(t, got.err)
			assert.GreaterOrEqual(t, got.at.Sub(recovered), defaultGrace)
		})
	}
}

func TestAWaiterNoticesANodeThatWentDownBeforeItsCall(t *testing.T) {
	for name, loseKey := range map[string]func(n restartable){
		"another node restarts":      func(n restartable) { restartEmpty(290*ms, n) },
		"another node lacks the key": func(n restartable) { n.Forget() },
	} {
		for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 0}, {1, 2}, {2, 0}, {2, 1}} {
			t.Run(fmt.Sprint(name, pair), func(t *testing.T) {
				withDeployments(t, 3, func(t *testing.T, d deployment) {
					client := d.newClient()
					handOver(t, client, d.newClient())
					time.Sleep(10 * ms)

					recovered := time.Now().Add(400 * ms)
					go restartEmpty(400*ms, d.nodes[pair[0]])
					time.Sleep(10 * ms)
					standby := startStandby(t, client)
					loseKey(d.nodes[pair[1]])

					got := <-standby
					require.NoError(t, got.err)
					assert.GreaterOrEqual(t, got.at.Sub(recovered), defaultGrace)
				})
			})
		}
	}
}

func TestAWaiterThatBeginsInARollingRestartSeesNoMajorityGoDown(t *testing.T) {
	for first := range 3 {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			lock := mustAcquire(t, c.contender("holder"), jobTTL)
			go restartEmpty(300*ms, c.nodes[first])
			time.Sleep(10 * ms)
			standby := startStandby(t, c.contender("standby"))
			time.Sleep(2 * time.Second)

			restartEmpty(300*ms, c.nodes[(first+1)%3])
			time.Sleep(100 * ms)
			assert.Less(t, durationOf(func() {
				require.NoError(t, lock.Release(t.Context()))
				require.NoError(t, (<-standby).err)
			}), defaultGrace/2)
		})
	}
}

func TestAWaiterHoldsBackIfRestartsLeftNoTimeForARepair(t *testing.T) {
	withDeployments(t, 3, func(t *testing.T, d deployment) {
		lock := mustAcquire(t, d.newClient(), jobTTL)
		standby := startStandby(t, d.newClient())

		for _, n := range d.nodes {
			restartEmpty(10*ms, n)
		}
		requireAcquiredAfter(t, defaultGrace, standby)
		requireLost(t, lock)
	})
}

// acquireOnBareQuorum returns a lock whose key is on only a quorum until its first repair. The other nodes
// refuse the key because they briefly have a loser's key.
func acquireOnBareQuorum(t *testing.T, c *fixture) *redlock.Lock {
	t.Helper()
	occupy("loser", 10*ms, c.nodes[len(c.nodes)/2+1:]...)
	return mustAcquire(t, c.contender("holder"), jobTTL)
}

// forEachVoter runs test for each node of a bare quorum, and for each way to wait.
func forEachVoter(t *testing.T, test func(t *testing.T, c *fixture, voter *redlocktest.Node)) {
	for _, polling := range []bool{false, true} {
		for _, count := range []int{3, 5} {
			for voter := range count/2 + 1 {
				t.Run(fmt.Sprintf("polling %t, node %d of %d", polling, voter+1, count), func(t *testing.T) {
					withFixture(t, count, &redlock.Options{Polling: polling}, func(t *testing.T, c *fixture) {
						test(t, c, c.nodes[voter])
					})
				})
			}
		}
	}
}

func TestAWaiterHoldsBackIfOneRestartHasDisplacedTheHolder(t *testing.T) {
	forEachVoter(t, func(t *testing.T, c *fixture, voter *redlocktest.Node) {
		lock := acquireOnBareQuorum(t, c)
		standby := startStandby(t, c.client)

		restartEmpty(20*ms, voter)
		requireAcquiredAfter(t, defaultGrace, standby)
		requireLost(t, lock)
	})
}

func TestAWaiterHoldsBackForAKeyOnANodeThatRestartedEarlier(t *testing.T) {
	withFixture(t, 3, &redlock.Options{Polling: true}, func(t *testing.T, c *fixture) {
		mustAcquire(t, untrackedClient(t, c.nodes, &redlock.Options{Owner: "holder"}), jobTTL)
		standby := startStandby(t, c.client)
		restartEmpty(20*ms, c.nodes[0])
		time.Sleep(500 * ms) // the holder repairs that node

		c.nodes[2].Forget()
		restartEmpty(20*ms, c.nodes[1])
		requireAcquiredAfter(t, defaultGrace, standby)
	})
}

func TestAWaiterHoldsBackIfTheDisplacedHoldersLastNodeGoesDownToo(t *testing.T) {
	for voter := range 2 {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			mustAcquire(t, untrackedClient(t, c.nodes, &redlock.Options{Owner: "holder"}), jobTTL)
			standby := startStandby(t, c.client)
			time.Sleep(7 * time.Second) // the waiter now polls rarely
			c.nodes[2].Forget()

			restartEmpty(20*ms, c.nodes[voter])
			recovered := time.Now()
			time.Sleep(100 * ms)
			c.nodes[1-voter].Down()

			got := <-standby
			require.NoError(t, got.err)
			assert.GreaterOrEqual(t, got.at.Sub(recovered), defaultGrace)
		})
	}
}

func TestOneRestartDelaysNoHandoff(t *testing.T) {
	forEachVoter(t, func(t *testing.T, c *fixture, voter *redlocktest.Node) {
		lock := mustAcquire(t, c.contender("holder"), jobTTL)
		standby := startStandby(t, c.client)
		restartEmpty(20*ms, voter)
		time.Sleep(100 * ms)

		// One node keeps the holder's key for a moment, which must not look like a displaced holder.
		c.nodes[len(c.nodes)-1].DeliverLate(1, 30*ms)
		released := time.Now()
		require.NoError(t, lock.Release(t.Context()))
		got := <-standby
		require.NoError(t, got.err)
		assert.Less(t, got.at.Sub(released), defaultGrace/2)
	})
}

func TestAWaiterHoldsBackForAHolderOfItsOwnClient(t *testing.T) {
	withDeployments(t, 3, func(t *testing.T, d deployment) {
		client := d.newClient()
		_, err := client.Acquire(t.Context(), lockName, jobTTL)
		require.NoError(t, err)
		standby := startStandby(t, client)

		restartEmpty(time.Second, d.nodes...)
		requireAcquiredAfter(t, defaultGrace, standby)
	})
}

func TestTheGraceCoversAnyStopMargin(t *testing.T) {
	for _, margin := range []time.Duration{5 * time.Second, 25 * time.Second} {
		withFixture(t, 3, &redlock.Options{StopMargin: margin, Fencing: true}, func(t *testing.T, c *fixture) {
			mustAcquire(t, c.contender("holder"), jobTTL)
			standby := startStandby(t, c.client)

			restartEmpty(time.Second, c.nodes...)
			requireAcquiredAfter(t, time.Second+margin, standby)
		})
	}
}

func TestAWaiterKeepsNewCallersOutDuringItsGrace(t *testing.T) {
	withDeployments(t, 3, func(t *testing.T, d deployment) {
		mustAcquire(t, d.newClient(), jobTTL)
		startStandby(t, d.newClient())
		restartEmpty(20*ms, d.nodes...)

		time.Sleep(defaultGrace / 2)
		_, err := d.newClient().TryAcquire(t.Context(), lockName, jobTTL)
		assert.ErrorIs(t, err, redlock.ErrHeld)
	})
}

func TestAWaiterThatGivesUpInItsGraceReportsAHolderAndLeavesNoKey(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), jobTTL)
		first := startStandby(t, c.client, redlock.WaitAtMost(1500*ms))
		second := startStandby(t, c.client)
		restartEmpty(20*ms, c.nodes...)

		requireAcquiredAfter(t, defaultGrace, second)
		requireClass(t, redlock.ErrHeld, (<-first).err)
	})
}

func TestAWaiterWhoseKeysVanishInItsGraceGetsNoLockFromThem(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), jobTTL)
		standby := startStandby(t, c.client)
		restartEmpty(20*ms, c.nodes...)

		time.Sleep(defaultGrace / 2)
		occupy("rival", jobTTL, c.nodes...)
		time.Sleep(jobTTL - time.Second)
		assert.Empty(t, standby)
		assert.NoError(t, (<-standby).err)
	})
}

func TestAWaiterWhoseKeysVanishInItsGraceReportsNoOutage(t *testing.T) {
	var failures []error
	trace := &redlock.Trace{Attempt: func(_ context.Context, i redlock.AttemptInfo) { failures = append(failures, i.Err) }}
	withFixture(t, 3, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), jobTTL)
		standby := startStandby(t, c.client)
		restartEmpty(20*ms, c.nodes...)

		time.Sleep(defaultGrace / 2)
		c.each((*redlocktest.Node).Forget)
		require.NoError(t, (<-standby).err)

		last := failures[len(failures)-2] // the attempt before the one that has won
		requireClass(t, redlock.ErrHeld, last)
	})
}

func TestALastAttemptWhoseKeysVanishInItsGraceIsRepeated(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), jobTTL)
		standby := startStandby(t, c.client, func(o *redlock.Options) {
			o.Attempts, o.RetryMin, o.RetryMax = 2, defaultGrace/2, defaultGrace/2
		})
		restartEmpty(20*ms, c.nodes...)

		time.Sleep(defaultGrace * 3 / 4)
		c.each((*redlocktest.Node).Forget)
		assert.NoError(t, (<-standby).err)
	})
}

func TestShutdownEndsAGrace(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		mustAcquire(t, c.contender("holder"), jobTTL)
		standby := startStandby(t, c.client)
		restartEmpty(20*ms, c.nodes...)
		time.Sleep(defaultGrace / 2)
		require.Equal(t, 3, keys(c.nodes))

		assert.Zero(t, durationOf(func() { assert.NoError(t, c.client.Shutdown(t.Context())) }))
		assert.ErrorIs(t, (<-standby).err, redlock.ErrClosed)
		assert.Zero(t, keys(c.nodes))
	})
}

func TestCallersThatSawNoHolderLockAsSoonAsTheNodesStart(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Down)
		time.AfterFunc(time.Second, func() { c.each((*redlocktest.Node).Up) })

		took := durationOf(func() {
			var callers sync.WaitGroup
			for range 10 {
				callers.Go(func() { assert.NoError(t, c.client.Do(t.Context(), lockName, jobTTL, nothing)) })
			}
			callers.Wait()
		})
		assert.Less(t, took, time.Second+defaultGrace/2)
	})
}

// When a quorum is back, the contenders see each other's keys, while the last node is still down.
func TestContendersForAFreeLockHaveNoGraceAfterAnOutage(t *testing.T) {
	for lag := 10 * ms; lag < 300*ms; lag += 20 * ms {
		withDeployments(t, 3, func(t *testing.T, d deployment) {
			clients := []*redlock.Client{d.newClient(), d.newClient(), d.newClient()}
			go restartEmpty(time.Second, d.nodes[0])
			go restartEmpty(time.Second+lag, d.nodes[1])
			time.Sleep(10 * ms)

			job := func(context.Context, *redlock.Lock) error {
				time.Sleep(100 * ms)
				return nil
			}
			var callers sync.WaitGroup
			for _, client := range clients {
				callers.Go(func() {
					assert.NoError(t, client.Do(t.Context(), lockName, jobTTL, job, redlock.WaitAtMost(2900*ms)))
				})
			}
			callers.Wait()
			time.Sleep(lag) // until both nodes are back
		})
	}
}

func TestAKeyThatMissedItsReleaseCausesNoGrace(t *testing.T) {
	for stale := range 3 {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			first, second := c.nodes[stale], c.nodes[(stale+1)%3]
			occupy("released", jobTTL, first)
			first.Down()
			second.Down()
			time.AfterFunc(time.Second, first.Up)
			time.AfterFunc(3*time.Second, second.Up)

			assert.NoError(t, c.client.Do(t.Context(), lockName, jobTTL, nothing, redlock.WaitAtMost(4900*ms)))
		})
	}
}

func TestACallerThatQueuesDuringAnOutageHasNoGrace(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, handOver(t, c.client, c.contender("other")).Release(t.Context()))
		time.Sleep(100 * ms)

		c.each((*redlocktest.Node).Down)
		time.AfterFunc(300*ms, func() { c.each((*redlocktest.Node).Up) })
		assert.NoError(t, c.client.Do(t.Context(), lockName, jobTTL, nothing, redlock.WaitAtMost(defaultGrace)))
	})
}

func TestAProxyThatClosesHealthyConnectionsDelaysNoHandoff(t *testing.T) {
	sampling.SkipIfReduced(t)
	for _, count := range []int{1, 3} {
		withNetwork(t, count, 2*ms, func(t *testing.T, n *network) {
			ctx, cancel := context.WithTimeout(t.Context(), 21*time.Second)
			defer cancel()

			var (
				workers    sync.WaitGroup
				mu         sync.Mutex
				freeSince  = time.Now()
				longestGap time.Duration
			)
			work := func(context.Context, *redlock.Lock) error {
				mu.Lock()
				defer mu.Unlock()
				longestGap = max(longestGap, time.Since(freeSince))
				time.Sleep(47 * ms)
				freeSince = time.Now()
				return nil
			}
			for range 3 {
				client := n.client(t, nil)
				workers.Go(func() {
					for ctx.Err() == nil {
						_ = client.Do(ctx, lockName, jobTTL, work) // only the gaps matter
					}
				})
			}

			for range 4 {
				time.Sleep(5 * time.Second)
				n.closeConnections()
			}
			workers.Wait()
			assert.Less(t, longestGap, 200*ms, "%d nodes", count)
			assert.Less(t, time.Since(freeSince), 200*ms, "%d nodes", count)
		})
	}
}
