package tests

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
)

// An earlyCase is a held lock on three nodes. The test itself publishes announcements, which tell
// the next waiter the expected hold time so that it can start its attempt early.
type earlyCase struct {
	*network
	t      *testing.T
	admins []*redis.Client // direct connections to the servers, without latency
}

func withHeldLock(t *testing.T, test func(t *testing.T, c *earlyCase)) {
	t.Helper()
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		c := &earlyCase{network: newNetwork(t, servers, farRoundTrip, 0), t: t}
		for _, server := range servers {
			admin := redis.NewClient(server.Options())
			t.Cleanup(func() { _ = admin.Close() })
			require.NoError(t, admin.Set(t.Context(), lockName, "holder", time.Hour).Err())
			c.admins = append(c.admins, admin)
		}
		test(t, c)
	})
}

// An acquireResult holds the return values of Acquire.
type acquireResult struct {
	lock *redlock.Lock
	err  error
}

// wait starts Acquire, and returns when the call is waiting.
func (c *earlyCase) wait(ctx context.Context, client *redlock.Client) <-chan acquireResult {
	result := make(chan acquireResult, 1)
	go func() {
		lock, err := client.Acquire(ctx, lockName, 10*time.Second)
		result <- acquireResult{lock, err}
	}()
	time.Sleep(10 * farRoundTrip)
	return result
}

// queue returns the queue node and its entries, or -1 if nobody is queued.
func (c *earlyCase) queue() (int, []string) {
	for i, admin := range c.admins {
		entries, err := admin.ZRange(c.t.Context(), lockName+node.QueueSuffix, 0, -1).Result()
		require.NoError(c.t, err)
		if len(entries) > 0 {
			return i, entries
		}
	}
	return -1, nil
}

// publish sends the first waiter a message that consists of prefix and the waiter's value, and
// returns the index of the queue node.
func (c *earlyCase) publish(prefix string) int {
	i, entries := c.queue()
	require.NotEmpty(c.t, entries)
	entry := strings.SplitN(entries[0], " ", 3)
	require.NoError(c.t, c.admins[i].Publish(c.t.Context(), entry[0], prefix+entry[2]).Err())
	return i
}

// announce notifies the first waiter of a 3 ms hold, and returns the queue node and the other two
// nodes. The waiter's rounds reach the nodes after 13, 23, 33 and 43 ms.
func (c *earlyCase) announce() (queueNode int, others []*embedded.Node) {
	i := c.publish("next 3000 ")
	return i, slices.Delete(slices.Clone(c.servers), i, i+1)
}

func (c *earlyCase) assertOnlyTheHolderIsLeft() {
	c.t.Helper()
	for _, server := range c.servers {
		if value, ok := server.Get(lockName); ok {
			assert.Equal(c.t, "holder", value)
		}
	}
	_, entries := c.queue()
	assert.Empty(c.t, entries)
}

// copiesFor returns how many servers will store lock for the rest of its validity.
func copiesFor(lock *redlock.Lock, servers []*embedded.Node) (copies int) {
	for _, server := range servers {
		value, _ := server.Get(lockName)
		if left, _ := server.PTTL(lockName); strings.HasPrefix(value, lock.Token()) && left >= lock.Remaining() {
			copies++
		}
	}
	return copies
}

// withoutDrift returns options with no drift allowance, because an allowance would hide a validity
// that is slightly too long.
func withoutDrift() *redlock.Options { return &redlock.Options{Drift: &redlock.Drift{}} }

func TestAnEarlyLockIsValidFromBeforeItsLastRound(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		waiter := c.wait(t.Context(), c.client(t, withoutDrift()))
		queueNode, others := c.announce()
		others[0].Delete(lockName) // the first round sets the key here, and a later round must renew it
		c.setFault(func(p packet) fate {
			if !p.toServer && c.servers[p.server] != others[0] {
				return fate{delay: ms} // so that the first round counts the yes before the denials end it
			}
			return fate{}
		})

		time.Sleep(2 * farRoundTrip)
		c.servers[queueNode].Delete(lockName)

		got := <-waiter
		require.NoError(t, got.err)
		assert.Equal(t, 2, copiesFor(got.lock, c.servers))
	})
}

func TestAnAnnouncementIsNotAVote(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		waiter := c.wait(ctx, c.client(t, nil))
		_, others := c.announce()
		others[0].Delete(lockName)
		assert.ErrorIs(t, (<-waiter).err, redlock.ErrHeld)
	})
}

func TestLostEarlyRoundsKeepThePlaceInTheQueue(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		c.wait(t.Context(), c.client(t, nil))
		_, before := c.queue()
		commands := c.commands.Load()
		c.announce()
		time.Sleep(10 * farRoundTrip)
		_, after := c.queue()
		assert.Equal(t, before, after)
		assert.EqualValues(t, 4*len(c.servers)+1, c.commands.Load()-commands, "four rounds and a poll")
	})
}

func TestAWaiterGivesUpTheMinorityThatItsEarlyRoundsHaveSet(t *testing.T) {
	for name, test := range map[string]struct {
		opts   redlock.Options
		freeAt time.Duration // time from the announcement until one node becomes free
		slowBy time.Duration // delays the replies of the free node
		goneBy time.Duration
	}{
		"set by the first round":                 {goneBy: 70 * time.Millisecond},
		"with the loss guard":                    {opts: redlock.Options{LossGuard: guard}, goneBy: 70 * time.Millisecond},
		"reported after the last round was lost": {freeAt: 40 * time.Millisecond, slowBy: time.Millisecond, goneBy: 140 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			withHeldLock(t, func(t *testing.T, c *earlyCase) {
				ctx, leave := context.WithCancel(t.Context())
				c.wait(ctx, c.client(t, nil)) // a waiter that was first from the start would poll sooner
				c.wait(t.Context(), c.client(t, &test.opts))
				c.wait(t.Context(), c.client(t, &redlock.Options{Owner: "second"}))
				leave()
				time.Sleep(3 * farRoundTrip)
				_, others := c.announce()
				free := others[0]
				c.setFault(func(p packet) fate {
					if c.servers[p.server] == free && !p.toServer {
						return fate{delay: test.slowBy}
					}
					return fate{}
				})
				time.Sleep(test.freeAt)
				free.Delete(lockName)
				time.Sleep(2 * farRoundTrip)
				require.Equal(t, 1, free.Len())
				time.Sleep(test.goneBy - test.freeAt - 2*farRoundTrip)
				assert.Zero(t, free.Len())

				time.Sleep(10 * farRoundTrip)
				_, entries := c.queue()
				require.Len(t, entries, 2)
				assert.Contains(t, entries[1], "/second")
			})
		})
	}
}

// An early attempt leaves its token in the queue. If the loss guard's delay used that token, the
// queue could grant it a key that the node had lost, and the delay would not notice the loss.
func TestTheQueueRestoresNoKeyThatIsLostDuringADelay(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		c.wait(t.Context(), c.client(t, &redlock.Options{LossGuard: guard}))
		queueNode, others := c.announce()
		voter := c.servers[queueNode]
		voter.Delete(lockName)
		others[0].Delete(lockName)
		time.Sleep(20 * farRoundTrip)
		delayed, ok := voter.Get(lockName)
		require.True(t, ok)

		voter.Delete(lockName)
		other := c.client(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), 2*farRoundTrip) // enough for one attempt
		defer cancel()
		_, err := other.TryAcquire(ctx, lockName, time.Second) // its rollback wakes the queue
		require.Error(t, err)
		time.Sleep(2 * farRoundTrip)
		value, _ := voter.Get(lockName)
		assert.NotEqual(t, delayed, value)
	})
}

func TestCancellingAnEarlyAttemptReportsTheHolderAndLeavesNothing(t *testing.T) {
	for _, after := range []time.Duration{6, 10, 15, 30, 47, 55} {
		t.Run(fmt.Sprintf("after %d ms", after), func(t *testing.T) {
			withHeldLock(t, func(t *testing.T, c *earlyCase) {
				ctx, cancel := context.WithCancel(t.Context())
				waiter := c.wait(ctx, c.client(t, nil))
				_, others := c.announce()
				others[0].Delete(lockName)
				time.Sleep(after * time.Millisecond)
				cancel()
				err := (<-waiter).err
				assert.ErrorIs(t, err, redlock.ErrHeld)
				assert.ErrorIs(t, err, context.Canceled)
				time.Sleep(3 * farRoundTrip)
				c.assertOnlyTheHolderIsLeft()
			})
		})
	}
}

// If the lock were won without the queue node, that node would keep only a short-lived grant or a
// stale queue entry.
func TestAnEarlyAttemptRepeatsARoundThatTheQueueNodeRefused(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		waiter := c.wait(t.Context(), c.client(t, nil))
		queueNode, others := c.announce()
		others[0].Delete(lockName)
		others[1].Delete(lockName)
		time.Sleep(2 * farRoundTrip)
		c.servers[queueNode].Delete(lockName)

		got := <-waiter
		require.NoError(t, got.err)
		assert.Equal(t, 3, copiesFor(got.lock, c.servers))
	})
}

// A waiter that wins without a grant is still in the queue. If it stayed there, the node
// would later grant the key to a lock that has ended, and the other waiters would be stuck.
func TestALockThatWasWonWithoutAGrantLeavesTheQueueWhenItEnds(t *testing.T) {
	// Each function frees some nodes just after the announcement.
	wins := map[string]func(queueNode *embedded.Node, others []*embedded.Node){
		"the queue node refuses": func(_ *embedded.Node, others []*embedded.Node) {
			others[0].Delete(lockName)
			others[1].Delete(lockName)
		},
		"the queue node is empty": func(queueNode *embedded.Node, others []*embedded.Node) {
			queueNode.Delete(lockName)
			others[0].Delete(lockName)
		},
		"the queue node has the key of a lost round": func(queueNode *embedded.Node, others []*embedded.Node) {
			queueNode.Delete(lockName)
			time.Sleep(2 * farRoundTrip)
			others[0].Delete(lockName)
		},
	}
	ends := map[string]struct {
		opts        redlock.Options
		hasNextCall bool
	}{
		"release":      {},
		"next caller":  {hasNextCall: true},
		"minimum hold": {opts: redlock.Options{MinHold: time.Second}},
	}

	for winName, free := range wins {
		for endName, end := range ends {
			t.Run(winName+"/"+endName, func(t *testing.T) {
				withHeldLock(t, func(t *testing.T, c *earlyCase) {
					client := c.client(t, &end.opts)
					waiter := c.wait(t.Context(), client)
					var next <-chan acquireResult
					if end.hasNextCall {
						next = c.wait(t.Context(), client)
					}
					queueNode, others := c.announce()
					free(c.servers[queueNode], others)
					got := <-waiter
					require.NoError(t, got.err)
					_, before := c.queue()
					require.Len(t, before, 1)

					released := time.Now()
					require.NoError(t, got.lock.Release(t.Context()))
					time.Sleep(3 * farRoundTrip)
					_, after := c.queue()
					if !end.hasNextCall {
						assert.Empty(t, after)
						return
					}

					assert.NotContains(t, after, before[0]) // the next caller may have queued by now
					require.NoError(t, (<-next).err)
					assert.Less(t, time.Since(released), time.Second)
				})
			})
		}
	}
}

func TestAnEarlyLockThatHasFoundItsGrantIsHandedOff(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		for _, server := range c.servers {
			server.Delete(lockName)
		}
		holder := mustAcquire(t, c.client(t, nil), time.Minute)
		client := c.client(t, nil)
		first, second := c.wait(t.Context(), client), c.wait(t.Context(), client)
		c.announce()
		time.Sleep(farRoundTrip) // the release arrives between two early rounds
		require.NoError(t, holder.Release(t.Context()))
		got := <-first
		require.NoError(t, got.err)

		commands := c.commands.Load()
		require.NoError(t, got.lock.Release(t.Context()))
		require.NoError(t, (<-second).err)
		time.Sleep(3 * farRoundTrip)
		assert.EqualValues(t, len(c.servers), c.commands.Load()-commands, "one swap for each node")
	})
}

// A round that has timed out can still set the key. If the same token then won the lock, an
// "absent" reply could not confirm its release.
func TestATokenIsNotUsedAgainAfterAnEarlyRoundTimesOut(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		waiter := c.wait(t.Context(), c.client(t, nil))
		_, entries := c.queue()
		c.setFault(func(p packet) fate {
			if p.toServer {
				return fate{delay: 6 * farRoundTrip} // longer than the node timeout
			}
			return fate{}
		})
		c.announce()
		time.Sleep(2 * farRoundTrip)
		c.setFault(func(packet) fate { return fate{} })
		for _, server := range c.servers {
			server.Delete(lockName)
		}

		got := <-waiter
		require.NoError(t, got.err)
		assert.NotContains(t, entries[0], got.lock.Token())
	})
}

func TestAGrantEndsTheWaitForAnAnnouncedHold(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		for _, server := range c.servers {
			server.Delete(lockName)
		}
		holder := mustAcquire(t, c.client(t, nil), time.Minute)
		waiter := c.wait(t.Context(), c.client(t, nil))
		c.publish("next 1000000 ")
		released := time.Now()
		require.NoError(t, holder.Release(t.Context()))
		require.NoError(t, (<-waiter).err)
		assert.Equal(t, 2*farRoundTrip, time.Since(released))
	})
}

func TestAMalformedAnnouncementIsIgnored(t *testing.T) {
	withHeldLock(t, func(t *testing.T, c *earlyCase) {
		c.wait(t.Context(), c.client(t, nil))
		commands := c.commands.Load()
		for _, prefix := range []string{"next ", "next  ", "next soon ", "next 0 ", "next -1 ", "next 99999999999999999999 "} {
			c.publish(prefix)
		}
		time.Sleep(10 * farRoundTrip)
		assert.Equal(t, commands, c.commands.Load())
	})
}

// unreliable returns a fault function that disturbs about one in ten notifications, and one in a
// hundred other packets.
func unreliable(n *network) func(packet) fate {
	return func(p packet) fate {
		switch dice := n.uniform(); {
		case p.isNotification() && dice < 0.03:
			return fate{copies: -1}
		case p.isNotification() && dice < 0.06:
			return fate{copies: 1}
		case p.isNotification() && dice < 0.1, dice < 0.005:
			return fate{delay: n.upTo(4 * farRoundTrip)}
		case dice < 0.007:
			return fate{cut: true}
		case dice < 0.01 && p.toServer && p.contains(lockName):
			return fate{replay: n.upTo(4 * farRoundTrip)}
		default:
			return fate{}
		}
	}
}

func TestAQuorumStoresEveryEarlyLockForItsValidity(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			withOldServers(t, nodes, func(t *testing.T, servers []*embedded.Node) {
				n := newNetwork(t, servers, farRoundTrip, 0.5)
				clients := make([]*redlock.Client, 8)
				for i := range clients {
					clients[i] = n.client(t, withoutDrift())
				}
				n.setFault(unreliable(n))
				var grants atomic.Int64
				var all sync.WaitGroup
				for _, client := range clients {
					all.Go(func() {
						for grants.Load() < int64(500/sampling.Stride()) {
							lock, err := client.Acquire(t.Context(), lockName, 2*time.Second)
							if !assert.NoError(t, err) {
								return
							}
							assert.Greater(t, copiesFor(lock, servers), nodes/2)
							grants.Add(1)
							time.Sleep(n.upTo(farRoundTrip))
							_ = lock.Release(t.Context()) // may fail because of the injected faults
						}
					})
				}
				all.Wait()
				t.Logf("%d announcements for %d locks", n.announcements.Load(), grants.Load())
				assert.Greater(t, n.announcements.Load(), grants.Load()/5)
			})
		})
	}
}
