package tests

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func lossGuarded() *redlock.Options { return &redlock.Options{LossGuard: guard} }

func withoutLossGuard(o *redlock.Options) { o.LossGuard = 0 }

// withBareQuorum runs test with a loss-guarded client of three nodes, of which the last is down.
func withBareQuorum(t *testing.T, test func(t *testing.T, c *fixture)) {
	t.Helper()
	withFixture(t, 3, lossGuarded(), func(t *testing.T, c *fixture) {
		c.nodes[2].Down()
		test(t, c)
	})
}

func startAttempt(t *testing.T, client *redlock.Client, call ...redlock.CallOption) <-chan acquired {
	return inBackground(func() (*redlock.Lock, error) { return client.TryAcquire(t.Context(), lockName, guard, call...) })
}

func TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode(t *testing.T) {
	for _, count := range []int{3, 5, 7} {
		withFixture(t, count, lossGuarded(), func(t *testing.T, c *fixture) {
			missed := c.nodes[count/2+1:] // these fail, because the holder would soon repair a node that refuses
			for _, n := range missed {
				n.Down()
			}
			client := c.contender("holder")
			holder := mustAcquire(t, client, guard)
			validUntil := time.Now().Add(holder.Remaining())
			for _, n := range missed {
				n.Up()
			}
			c.nodes[count/2].Forget()

			unguarded := mustAcquire(t, c.contender("unguarded"), guard)
			require.NoError(t, holder.Err(), "both clients hold the lock")
			require.NoError(t, unguarded.Release(t.Context()))

			require.NoError(t, client.Close()) // like a paused holder, it does not confirm its lock and notice the loss
			lock := c.held(guard)
			assert.True(t, time.Now().After(validUntil), "the first lock is still valid")
			assert.Greater(t, lock.Remaining(), guard*8/10)
			c.coversValidity(lock)
		})
	}
}

func TestTheLossGuardDelaysOnlyABareQuorum(t *testing.T) {
	for _, tc := range []struct {
		nodes, faulty int
		delay         time.Duration
	}{{2, 0, 0}, {3, 0, 0}, {3, 1, guardWindow}, {4, 1, 0}, {5, 1, 0}, {5, 2, guardWindow}, {6, 2, 0}} {
		for name, fault := range map[string]func(*redlocktest.Node){
			"down":        (*redlocktest.Node).Down,
			"hung":        (*redlocktest.Node).Hang,
			"foreign key": func(n *redlocktest.Node) { occupy("forever", 0, n) },
		} {
			t.Run(fmt.Sprintf("%d of %d %s", tc.faulty, tc.nodes, name), func(t *testing.T) {
				withFixture(t, tc.nodes, lossGuarded(), func(t *testing.T, c *fixture) {
					for _, n := range c.nodes[:tc.faulty] {
						fault(n)
					}
					took := durationOf(func() { c.coversValidity(c.held(guard / 10)) })
					assert.GreaterOrEqual(t, took, tc.delay)
					assert.LessOrEqual(t, took, tc.delay+min(tc.delay, nodeTimeout))
				})
			})
		}
	}
}

func TestEveryPathToALockObeysTheLossGuard(t *testing.T) {
	afterRelease := func(t *testing.T, holder, waiter *redlock.Client) error {
		lock, err := holder.Acquire(t.Context(), lockName, guard, withoutLossGuard)
		require.NoError(t, err)
		got := startWaiter(t, waiter)
		require.NoError(t, lock.Release(t.Context()))
		return (<-got).err
	}
	for name, acquire := range map[string]func(*testing.T, *fixture) error{
		"queue":   func(t *testing.T, c *fixture) error { return afterRelease(t, c.contender("holder"), c.client) },
		"handoff": func(t *testing.T, c *fixture) error { return afterRelease(t, c.client, c.client) },
		"lead":    func(t *testing.T, c *fixture) error { return c.client.Lead(t.Context(), lockName, guard, nothing) },
		"set": func(t *testing.T, c *fixture) error {
			_, err := c.client.AcquireAll(t.Context(), numberedNames(10), guard)
			return err
		},
		"resume": func(t *testing.T, c *fixture) error {
			ticket := detach(t, mustAcquire(t, c.contender("holder"), guard))
			_, err := c.client.Resume(t.Context(), ticket, guard, redlock.WaitAtMost(time.Second))
			return err
		},
	} {
		for _, fencing := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " fencing ", fencing), func(t *testing.T) {
				withFixture(t, 3, &redlock.Options{LossGuard: guard, Fencing: fencing}, func(t *testing.T, c *fixture) {
					c.nodes[2].Down()
					c.orderHandoffs()
					began := time.Now()
					require.NoError(t, acquire(t, c))
					assert.WithinRange(t, time.Now(), began.Add(guardWindow), began.Add(guardWindow+nodeTimeout))
				})
			})
		}
	}
}

func TestADelayCountsFromTheArrivalOfTheVotes(t *testing.T) {
	const late = 10 * time.Second
	withBareQuorum(t, func(t *testing.T, c *fixture) {
		client := c.interceptedClient(lossGuarded(), func(_ int, conn node.Node, r *node.Request) {
			if r.Op == node.OpAcquire {
				sendLate(conn, r, late)
				return
			}
			conn.Send(r)
		})
		assert.Equal(t, late+guardWindow, durationOf(func() { mustAcquire(t, client, guard) }))
	})
}

func TestADelayStartsOverIfAVoterRestartsWithTheKey(t *testing.T) {
	withFixture(t, 5, bothGuards(), func(t *testing.T, c *fixture) {
		occupy("leftover", 4*time.Second, c.nodes[3:]...)
		attempt := startWaiter(t, c.client)
		value, left, _ := c.nodes[0].Get(lockName)
		c.nodes[0].Restart()
		c.nodes[0].Set(lockName, value, left)

		assert.Less(t, durationOf(func() {
			got := <-attempt
			require.NoError(t, got.err)
			assert.NotContains(t, value, got.lock.Token())
		}), 6*time.Second, "the other four nodes are a strong quorum")
	})
}

func TestADelayStartsOverIfAVoterLosesTheKey(t *testing.T) {
	withBareQuorum(t, func(t *testing.T, c *fixture) {
		attempt := startAttempt(t, c.client)
		time.Sleep(guard / 2)
		c.nodes[0].Forget()
		took := durationOf(func() { require.NoError(t, (<-attempt).err) })
		assert.GreaterOrEqual(t, took, guardWindow)
		assert.Less(t, took, guardWindow+guard/3)
	})
}

func TestADelayEndsWithAConfirmationByEveryVoter(t *testing.T) {
	withFixture(t, 3, lossGuarded(), func(t *testing.T, c *fixture) {
		occupy("leftover", guard*2, c.nodes[2])
		attempt := startAttempt(t, c.client, func(o *redlock.Options) { o.Polling = true })
		time.Sleep(guardWindow - 10*time.Millisecond)

		c.nodes[2].Delete(lockName)
		c.nodes[1].DeliverLate(1, 5*time.Millisecond)
		rival := startAttempt(t, c.contender("rival"))
		c.nodes[1].Forget()
		require.NoError(t, (<-rival).err)
		requireHeldBy(t, "rival", (<-attempt).err)
	})
}

func TestADelaySurvivesAnOutageOnlyWithinItsValidity(t *testing.T) {
	for outage, want := range map[time.Duration]error{guard * 8 / 10: nil, guard * 95 / 100: redlock.ErrNoQuorum} {
		withBareQuorum(t, func(t *testing.T, c *fixture) {
			attempt := startAttempt(t, c.client, func(o *redlock.Options) { o.StopMargin = guard / 10 })
			c.nodes[0].Down()
			time.Sleep(outage)
			c.nodes[0].Up()
			assert.ErrorIs(t, (<-attempt).err, want)
		})
	}
}

func TestADelayStartsOverWithAnotherQuorumIfAVoterHangs(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		var first atomic.Pointer[string]
		client := c.interceptedClient(lossGuarded(), func(i int, conn node.Node, r *node.Request) {
			first.CompareAndSwap(nil, &r.Value)
			time.AfterFunc(ms, func() { // like a custom node, which does not enforce request timeouts
				if i == 2 && r.Op.Sets() && (r.Value == *first.Load() || r.Op == node.OpQueue) && r.Begin() {
					r.Answer(node.Answer{Vote: node.VoteForeign}) // a contender blocks the first attempt
					return
				}
				conn.Send(r)
			})
		})
		c.nodes[4].Hang()
		time.AfterFunc(time.Second, c.nodes[3].Hang)
		assert.Equal(t, 3, c.holding(mustAcquire(t, client, guard)))
	})
}

func TestAFailedDelayUsesUpATicket(t *testing.T) {
	withBareQuorum(t, func(t *testing.T, c *fixture) {
		ticket := detach(t, mustAcquire(t, c.contender("holder"), guard))
		time.AfterFunc(time.Second, c.nodes[0].Down)
		_, err := c.client.Resume(t.Context(), ticket, guard)
		require.ErrorIs(t, err, redlock.ErrLost)
		assert.Zero(t, c.nodes[1].Len())
	})
}

func TestTheLossGuardRejectsWhatItCannotProtect(t *testing.T) {
	withFixture(t, 3, lossGuarded(), func(t *testing.T, c *fixture) {
		_, tooLong := c.client.TryAcquire(t.Context(), lockName, guard+time.Millisecond)
		_, oneNode := redlock.NewFrom([]node.Node{c.nodes[0].Conn()}, lossGuarded())
		oneNodeCall := <-startAttempt(t, redlocktest.New(t, 1), func(o *redlock.Options) { o.LossGuard = guard })
		for _, err := range []error{
			tooLong, c.held(guard).Extend(t.Context(), 2*guard), oneNode, oneNodeCall.err,
			(&redlock.Options{LossGuard: 30}).Validate(),
			(&redlock.Options{LossGuard: -guard}).Validate(),
			(&redlock.Options{LossGuard: redlock.MaxTTL + 1}).Validate(),
			(&redlock.Options{LossGuard: guard, Drift: &redlock.Drift{Fixed: math.MaxInt64}}).Validate(),
		} {
			require.ErrorIs(t, err, redlock.ErrInvalid)
			require.ErrorContains(t, err, "Options.LossGuard")
		}
	})
}
