package tests

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
)

// These tests follow the last sentence of the rule Confirm in docs/algorithm.md: a repair must not hide a
// rival that has run while a majority lacked the key.

// bypassingClient returns a client that bypasses the network and its faults.
func bypassingClient(t *testing.T, n *network) *redlock.Client {
	nodes := n.options()
	for i, server := range n.servers {
		nodes[i] = server.Options()
	}
	return connectTo(t, nodes)
}

// runsAsRival reports whether client has acquired and released the lock.
func runsAsRival(t *testing.T, client *redlock.Client) bool {
	lock, err := client.TryAcquire(t.Context(), lockName, jobTTL)
	if err != nil {
		return false
	}
	_ = lock.Release(t.Context()) // a later flush can take the rival's key too
	return true
}

func TestAHolderLearnsOfARivalAtEverySpacingOfFlushes(t *testing.T) {
	const roundTrip = 2 * ms
	density := time.Duration(8)
	if sampling.Quick() {
		density = 2
	}

	var spacings []time.Duration
	for spacing := time.Duration(0); spacing <= time.Second; spacing += roundTrip/density + spacing/density {
		spacings = append(spacings, spacing)
	}

	for _, count := range []int{3, 5} {
		rivals := 0
		for _, spacing := range spacings {
			withNetwork(t, count, roundTrip, func(t *testing.T, n *network) {
				rival, lock := bypassingClient(t, n), holdOn(t, n, time.Second)
				hasRun := false
				for _, server := range n.servers {
					server.Forget()
					hasRun = hasRun || runsAsRival(t, rival)
					time.Sleep(spacing)
				}
				time.Sleep(500 * ms)

				switch {
				case hasRun:
					rivals++
					assert.ErrorIs(t, lock.Err(), redlock.ErrLost, "%d nodes, %v apart", count, spacing)
				case spacing > 4*roundTrip:
					assert.NoError(t, lock.Err(), "%d nodes, %v apart", count, spacing)
				}
			})
		}
		assert.Positive(t, rivals, "%d nodes", count)
	}
}

// withHiddenRival takes the key from the first of three nodes, and then lets a rival run just before the
// repair arrives there. It calls test when the repair has been answered. From the rival's run on, the second
// node's replies and reports to the holder have the fate second.
func withHiddenRival(t *testing.T, lose func(*embedded.Node), second fate, test func(t *testing.T, n *network, lock *redlock.Lock)) {
	withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
		rival, lock := bypassingClient(t, n), holdOn(t, n, time.Second)
		var hasRun atomic.Bool
		repaired := make(chan struct{})
		n.setFault(func(p packet) fate {
			switch {
			case p.server == 0 && p.isSet() && !hasRun.Swap(true):
				n.servers[1].Forget()
				assert.True(t, runsAsRival(t, rival))
				time.AfterFunc(n.roundTrip+instant, func() { close(repaired) })
			case p.server == 1 && !p.toServer && hasRun.Load():
				return second
			}
			return fate{}
		})

		lose(n.servers[0])
		<-repaired
		value, _ := n.servers[0].Get(lockName)
		require.True(t, strings.HasPrefix(value, lock.Token()))
		test(t, n, lock)
	})
}

var firstLosses = map[string]func(*embedded.Node){
	"flush": (*embedded.Node).Forget,
	"restart": func(n *embedded.Node) {
		n.Down()
		n.Forget()
		n.Up()
	},
}

func TestAnExtensionAfterARepairReportsAHiddenRival(t *testing.T) {
	for name, lose := range firstLosses {
		withHiddenRival(t, lose, fate{delay: 10 * ms}, func(t *testing.T, _ *network, lock *redlock.Lock) {
			err := lock.Extend(t.Context(), jobTTL)
			require.ErrorIs(t, err, redlock.ErrLost, name)
			assert.ErrorContains(t, err, "1 of 3 nodes said yes", name)
		})
	}
}

func TestAReleaseAfterARepairReportsAHiddenRival(t *testing.T) {
	for name, lose := range firstLosses {
		withHiddenRival(t, lose, fate{delay: 10 * ms}, func(t *testing.T, n *network, lock *redlock.Lock) {
			require.NoError(t, lock.Err(), name)
			assert.ErrorIs(t, lock.Release(t.Context()), redlock.ErrLost, name)

			time.Sleep(time.Second)
			for _, server := range n.servers {
				assert.Empty(t, server.Keys(), name)
			}
		})
	}
}

func TestDetachAfterARepairReportsAHiddenRival(t *testing.T) {
	withHiddenRival(t, (*embedded.Node).Forget, fate{delay: 10 * ms}, func(t *testing.T, n *network, lock *redlock.Lock) {
		require.NoError(t, lock.Err())
		_, err := lock.Detach()
		assert.ErrorIs(t, err, redlock.ErrLost)

		time.Sleep(time.Second)
		assert.True(t, runsAsRival(t, bypassingClient(t, n)), "the lock is free")
	})
}

// finalChecks are the calls that tell a holder whether it has had the lock throughout.
var finalChecks = map[string]func(context.Context, *redlock.Lock) error{
	"Extend":  func(ctx context.Context, l *redlock.Lock) error { return l.Extend(ctx, jobTTL) },
	"Release": func(ctx context.Context, l *redlock.Lock) error { return l.Release(ctx) },
}

func TestARepairThatArrivesAfterItsTimeoutHidesNoRival(t *testing.T) {
	for name, ask := range finalChecks {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			occupy("loser", ms, c.nodes[2])
			lock := mustAcquire(t, c.interceptedClient(nil, func(i int, conn node.Node, r *node.Request) {
				if r.Op == node.OpHeal {
					c.nodes[i].DeliverLate(1, 100*ms)
				}
				conn.Send(r)
			}), jobTTL)
			time.Sleep(2 * ms)
			require.NoError(t, lock.Extend(t.Context(), jobTTL))

			c.nodes[1].Forget()
			require.True(t, runsAsRival(t, c.contender("rival")))
			time.Sleep(200 * ms)
			require.Equal(t, 2, c.holding(lock))
			assert.ErrorIs(t, ask(t.Context(), lock), redlock.ErrLost, name)
		})
	}
}

// The winner of an early attempt is still in the queue, so the rival's release reserves the key for it.
func TestAReservationHidesNoRival(t *testing.T) {
	for name, ask := range finalChecks {
		withHeldLock(t, func(t *testing.T, c *earlyCase) {
			waiter := c.wait(t.Context(), c.client(t, nil))
			queueNode, others := c.announce()
			for _, server := range others {
				server.Delete(lockName)
			}
			got := <-waiter
			require.NoError(t, got.err)

			c.servers[queueNode].Delete(lockName)
			others[0].Forget()
			require.True(t, runsAsRival(t, bypassingClient(t, c.network)))
			time.Sleep(instant)
			value, _ := c.servers[queueNode].Get(lockName)
			require.True(t, strings.HasPrefix(value, got.lock.Token()))
			assert.ErrorIs(t, ask(t.Context(), got.lock), redlock.ErrLost, name)
		})
	}
}

func TestAKeyThatReturnsFromASnapshotAfterItsDenialHidesNoRival(t *testing.T) {
	for name, ask := range finalChecks {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			lock := c.held(jobTTL)
			time.Sleep(ms)
			value, left, _ := c.nodes[0].Get(lockName)
			occupy("loser", 10*ms, c.nodes[0]) // prevents the repair
			require.NoError(t, lock.Extend(t.Context(), jobTTL))

			time.Sleep(20 * ms)
			c.nodes[1].Forget()
			require.True(t, runsAsRival(t, c.contender("rival")))
			time.Sleep(ms)
			c.nodes[0].Set(lockName, value, left)
			assert.ErrorIs(t, ask(t.Context(), lock), redlock.ErrLost, name)
		})
	}
}

func TestANodeWhoseRepairIsWaitingCountsTowardALoss(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(jobTTL)
		c.nodes[0].Forget()
		c.nodes[0].Slow(20 * ms)

		// The first extension causes a repair, which must wait for the second.
		require.NoError(t, lock.Extend(t.Context(), jobTTL))
		require.NoError(t, lock.Extend(t.Context(), jobTTL))
		time.Sleep(30 * ms)

		c.nodes[1].Forget()
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), jobTTL))
	})
}

func TestANodeThatDoesNotAnswerProvesNoRepair(t *testing.T) {
	withHiddenRival(t, (*embedded.Node).Forget, fate{cut: true}, func(t *testing.T, n *network, lock *redlock.Lock) {
		time.Sleep(time.Second)
		require.NoError(t, lock.Extend(t.Context(), jobTTL), "a quorum has the key, and no node has denied it")

		n.setFault(func(packet) fate { return fate{} })
		time.Sleep(2 * time.Second)
		assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
	})
}

func TestNodesThatNeverAnswerTheSameRoundProveARepair(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.contended(20 * ms)
		time.Sleep(100 * ms)
		require.NoError(t, lock.Extend(t.Context(), jobTTL)) // repairs the third node
		for _, n := range c.nodes[:2] {
			n.Answer(errors.New("BUSY"))
			require.NoError(t, lock.Extend(t.Context(), jobTTL))
			n.Answer(nil)
		}

		c.nodes[0].Forget()
		assert.NoError(t, lock.Extend(t.Context(), jobTTL))
	})
}

func TestAReleaseJustAfterAHarmlessRepairSucceeds(t *testing.T) {
	const roundTrip = 2 * ms
	for after := time.Duration(0); after < 5*roundTrip; after += roundTrip / 4 {
		withNetwork(t, 3, roundTrip, func(t *testing.T, n *network) {
			lock := holdOn(t, n, time.Second)
			n.servers[0].Forget()
			time.Sleep(after)
			assert.NoError(t, lock.Release(t.Context()), after)
		})
	}
}
