package tests

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestOnlyAGuardedClientIsKeptOutAfterAMajorityRestarts(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		c.held(guard)
		restart(c.nodes[:2]...)
		restarted := time.Now()

		_, err := redlocktest.NewClient(t, c.nodes, guarded()).TryAcquire(t.Context(), lockName, guard)
		require.Error(t, err)
		assert.Equal(t, 1, keys(c.nodes), "restarted nodes still receive the rollback")

		mustAcquire(t, c.contender("unguarded"), guard)
		assert.Less(t, time.Since(restarted), guard/2, "the first lock would still be valid")
	})
}

func TestARestartedNodeVotesAfterTheGuardPlusDrift(t *testing.T) {
	for _, count := range []int{1, 3, 5} {
		withFixture(t, count, guarded(), func(t *testing.T, c *fixture) {
			restart(c.nodes[:c.client.Quorum()]...)
			time.Sleep(guardWindow - time.Nanosecond)
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Second)
			requireClass(t, redlock.ErrNoQuorum, err)
			require.ErrorIs(t, err, redlock.ErrRestarted)

			time.Sleep(time.Nanosecond)
			c.held(time.Second)
		})
	}
}

func TestARestartedMinorityDelaysNobody(t *testing.T) {
	withFixture(t, 5, guarded(), func(t *testing.T, c *fixture) {
		restart(c.nodes[:2]...)
		var lock *redlock.Lock
		assert.Zero(t, durationOf(func() { lock = c.held(guard) }))
		assert.Equal(t, 5, c.holding(lock))
		require.NoError(t, lock.Release(t.Context()))
		c.clean(0)
		assert.Equal(t, 2*5, c.commands())
	})
}

func TestAcquireWaitsOutTheRestartWindow(t *testing.T) {
	for _, polling := range []bool{false, true} {
		withFixture(t, 3, &redlock.Options{RestartGuard: guard, Polling: polling}, func(t *testing.T, c *fixture) {
			restart(c.nodes...)
			requireAcquiredAfterWindow(t, time.Now(), startWaiter(t, c.client))
			assert.Less(t, c.sent(node.OpAcquire), 3*100, "the waiter backs off")
		})
	}
}

func TestAHandoffObeysTheGuard(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		lock, waiter := c.held(guard), startWaiter(t, c.client)
		require.NoError(t, lock.Release(t.Context()))
		first := <-waiter
		require.NoError(t, first.err)

		waiter, swaps := startWaiter(t, c.client), c.sent(node.OpSwap)
		restart(c.nodes[:2]...)
		requireClass(t, redlock.ErrLost, first.lock.Release(t.Context()))
		require.Equal(t, swaps+3, c.sent(node.OpSwap), "a handoff")
		requireAcquiredAfterWindow(t, time.Now(), waiter)
	})
}

func TestAQueueGrantObeysTheGuard(t *testing.T) {
	withFixture(t, 1, guarded(), func(t *testing.T, c *fixture) {
		c.nodes[0].Restart()
		occupy("other", time.Second, c.nodes...)
		requireAcquiredAfterWindow(t, time.Now(), startWaiter(t, c.client))
		assert.NotZero(t, c.sent(node.OpSwap), "the waiter was granted the key")
	})
}

func TestAFencingTokenNeedsAQuorumOfOldNodes(t *testing.T) {
	opts := &redlock.Options{RestartGuard: guard, Fencing: true}
	// raiseOne makes node 1 issue a greater token than the others.
	raiseOne := func(i int, conn node.Node, r *node.Request) {
		if c := *r.Command; i == 1 && c.Op == node.OpAcquire {
			c.Op, c.Fence = node.OpRaise, c.Fence+10
			conn.Send(node.NewRequest(&c, r.Timeout, func(node.Answer) {}))
		}
		conn.Send(r)
	}
	t.Run("first round", func(t *testing.T) {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			c.nodes[0].Restart()
			mustAcquire(t, c.interceptedClient(opts, raiseOne), guard)
			assert.NotZero(t, c.sent(node.OpNumber), "the restarted node must not settle the disagreement")
		})
	})
	t.Run("second round", func(t *testing.T) {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			c.nodes[0].Restart()
			client := c.interceptedClient(opts, func(i int, conn node.Node, r *node.Request) {
				if i == 2 && r.Op == node.OpNumber {
					c.nodes[i].Delete(lockName)
				}
				raiseOne(i, conn, r)
			})
			_, err := client.TryAcquire(t.Context(), lockName, guard)
			require.Error(t, err)
			assert.NotZero(t, c.sent(node.OpNumber))
		})
	})
}

func TestAHolderSurvivesARollingRestart(t *testing.T) {
	for _, count := range []int{3, 5} {
		withFixture(t, count, guarded(), func(t *testing.T, c *fixture) {
			lock := c.held(3 * time.Second)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			for _, n := range c.nodes {
				n.Restart()
				time.Sleep(1500 * time.Millisecond)
			}
			time.Sleep(2 * guard)
			assert.Equal(t, count, c.holding(lock))
			assert.NoError(t, lock.Release(t.Context()))
		})
	}
}

// A contender has the vote of node 0, and its request to node 2 is delayed. Node 0 restarts. The
// holder repairs node 0 and extends the lock with its vote. Then the holder's key on node 2
// expires.
func TestAVoteThatARestartErasedMakesNoSecondHolder(t *testing.T) {
	for ttl, holderSurvives := range map[time.Duration]bool{300 * time.Millisecond: false, 3 * time.Second: true} {
		t.Run(fmt.Sprint("TTL ", ttl), func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				var cutOff atomic.Bool
				holder := mustAcquire(t, c.interceptedClient(guarded(), func(i int, conn node.Node, r *node.Request) {
					if i == 2 && cutOff.Load() {
						r.Withdraw(assert.AnError)
						return
					}
					conn.Send(r)
				}), ttl)
				c.nodes[0].Delete(lockName)

				var delayed atomic.Bool
				contender := c.interceptedClient(guarded(), func(i int, conn node.Node, r *node.Request) {
					if i == 2 && !delayed.Swap(true) {
						sendLate(conn, r, ttl*7/6)
						return
					}
					conn.Send(r)
				})
				attempt := inBackground(func() (*redlock.Lock, error) { return contender.TryAcquire(t.Context(), lockName, guard) })

				c.nodes[0].Restart()
				require.NoError(t, holder.Extend(t.Context(), ttl))
				require.Equal(t, 3, c.holding(holder), "node 0 is repaired")
				cutOff.Store(true)
				time.Sleep(ttl * 2 / 3)
				_ = holder.Extend(t.Context(), ttl)

				contenderWon := (<-attempt).err == nil
				assert.Equal(t, holderSurvives, holder.Err() == nil)
				assert.Equal(t, !holderSurvives, contenderWon)
			})
		})
	}
}

func TestASlowAttemptSucceedsOnceItsVotesAreConfirmed(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := c.interceptedClient(guarded(), func(_ int, conn node.Node, r *node.Request) {
			sendLate(conn, r, time.Second)
		})
		lock := mustAcquire(t, client, guard)
		assert.Equal(t, guard-driftOf(guard)-2*time.Second, lock.Remaining())
		time.Sleep(guard - time.Second)
		assert.Equal(t, 2, c.sent(node.OpExtend))
		assert.Zero(t, keys(c.nodes), "the confirmation does not prolong the keys")
	})
}

func TestAnAttemptIsRetriedIfAVoterFailsBeforeItConfirms(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		began := time.Now()
		client := c.interceptedClient(guarded(), func(_ int, conn node.Node, r *node.Request) {
			if time.Since(began) == 0 {
				sendLate(conn, r, time.Second+time.Duration(r.Index))
				return
			}
			c.nodes[0].Hang()
			conn.Send(r)
		})
		mustAcquire(t, client, guard)
		assert.NotZero(t, c.sent(node.OpExtend))
	})
}

// The node restarts from a snapshot that has the attempt's key, but another client may have held
// the key in between.
func TestANodeThatRestartedSinceItsVoteCannotConfirmIt(t *testing.T) {
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		client := c.interceptedClient(guarded(), func(_ int, conn node.Node, r *node.Request) {
			if r.Op == node.OpExtend {
				c.nodes[0].Restart()
				c.nodes[0].Set(r.Key, r.Value, guard)
			}
			sendLate(conn, r, 2*time.Second)
		})
		_, err := client.TryAcquire(t.Context(), lockName, guard)
		assert.ErrorIs(t, err, redlock.ErrRestarted)
	})
}

func TestRestartsShortenMinHoldToNoLessThanTheGuard(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		lock, err := c.client.TryAcquire(t.Context(), lockName, time.Second, redlock.HoldAtLeast(time.Hour))
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		restart(c.nodes...)
		requireAcquiredAfterWindow(t, time.Now(), startWaiter(t, c.client))
	})
}
