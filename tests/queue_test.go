//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/race"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A crowd is callers that want one lock, each with its own client or all with one.
type crowd struct {
	nodes   []*redlocktest.Node
	trouble bool // nodes fail

	mu      sync.Mutex
	order   []int         // who had the lock
	holders int           // now
	longest time.Duration // wait
}

// way is how long a message takes from a client of a crowd to a node, and back.
const way = time.Millisecond

// client returns a client that is some way from the nodes.
func (c *crowd) client(t *testing.T, opts *redlock.Options) *redlock.Client {
	conns := make([]node.Node, len(c.nodes))
	for i, n := range c.nodes {
		conns[i] = far{n.Conn(), way}
	}
	client, err := redlock.NewFrom(conns, opts)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// take waits for the lock, holds it, and releases it.
func (c *crowd) take(ctx context.Context, t *testing.T, caller int, client *redlock.Client, hold time.Duration) {
	began := time.Now()
	lock, err := client.Acquire(ctx, caseKey, time.Minute)
	if ctx.Err() != nil && err != nil {
		return
	}
	if !assert.NoError(t, err) {
		return
	}
	c.mu.Lock()
	c.order = append(c.order, caller)
	c.holders++
	assert.Equal(t, 1, c.holders, "holders at once")
	c.longest = max(c.longest, time.Since(began))
	c.mu.Unlock()
	time.Sleep(hold)
	c.mu.Lock()
	c.holders--
	c.mu.Unlock()
	if err := lock.Release(context.WithoutCancel(ctx)); !c.trouble || !errors.Is(err, redlock.ErrNoQuorum) {
		assert.NoError(t, err)
	}
}

// queue lets a caller take the lock in its turn, and returns when it waits for that.
func (c *crowd) queue(ctx context.Context, t *testing.T, all *sync.WaitGroup, caller int, client *redlock.Client, hold time.Duration) {
	all.Go(func() { c.take(ctx, t, caller, client, hold) })
	time.Sleep(10 * way)
}

// grants returns how often somebody has had the lock.
func (c *crowd) grants() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.order)
}

// lead returns the first node at which somebody waits, or -1.
func (c *crowd) lead() int {
	return slices.IndexFunc(c.nodes, func(n *redlocktest.Node) bool { return len(n.Waiting(caseKey)) > 0 })
}

// nothingLeft fails unless the nodes have no key and nobody waits there.
func (c *crowd) nothingLeft(t *testing.T) {
	t.Helper()
	time.Sleep(time.Second)
	for _, n := range c.nodes {
		assert.Zero(t, n.Len(), "keys of %s", n)
		assert.Empty(t, n.Waiting(caseKey), "who waits at %s", n)
	}
}

// commands returns how many commands the nodes got, per node.
func (c *crowd) commands() float64 {
	sent := 0
	for _, n := range c.nodes {
		sent += len(n.Commands())
	}
	return float64(sent) / float64(len(c.nodes))
}

func inCrowd(t *testing.T, count int, test func(t *testing.T, c *crowd)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &crowd{nodes: redlocktest.Nodes(count)}
		for _, n := range c.nodes {
			n.Slow(way)
		}
		test(t, c)
	})
}

func TestClientsGetTheLockInTheOrderInWhichTheyCame(t *testing.T) {
	for _, count := range []int{1, 2, 3, 5} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			inCrowd(t, count, func(t *testing.T, c *crowd) {
				const callers = 20
				var all sync.WaitGroup
				for i := range callers {
					client := c.client(t, nil)
					all.Go(func() { c.take(t.Context(), t, i, client, 100*time.Millisecond) })
					time.Sleep(4 * way) // the first has the lock until the last has come
				}
				all.Wait()
				assert.Len(t, c.order, callers)
				assert.True(t, slices.IsSorted(c.order), "%v", c.order)
				c.nothingLeft(t)
			})
		})
	}
}

// A contended lock costs as much as an uncontended one, plus one command on the queue node.
func TestALockThatManyWantCostsTwoCommandsANode(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		const callers, rounds = 16, 20
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for i := range callers {
			client := c.client(t, nil)
			all.Go(func() {
				for range rounds {
					c.take(ctx, t, i, client, 2*time.Millisecond)
				}
			})
		}
		time.Sleep(500 * time.Millisecond) // of the first, each has to find out that others are there
		before, granted := c.commands(), c.grants()
		time.Sleep(time.Second)
		commands, grants := c.commands()-before, c.grants()-granted
		cancel()
		all.Wait()
		assert.Greater(t, grants, 100, "a round trip to hand it over, one to ask the others, and the work")
		assert.LessOrEqual(t, commands/float64(grants), 2.1+1.0/5, "commands per lock and node")
		for caller := range callers {
			got := 0
			for _, other := range c.order[granted : granted+grants] {
				if other == caller {
					got++
				}
			}
			assert.InDelta(t, grants/callers, got, 1, "of caller %d", caller)
		}
		c.nothingLeft(t)
	})
}

// It takes a while until each has had the lock again, and none may forget meanwhile that the
// others wait.
func TestALongQueueCostsTwoCommandsANode(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for i := range 128 {
			client := c.client(t, nil)
			all.Go(func() {
				for ctx.Err() == nil {
					c.take(ctx, t, i, client, 20*time.Millisecond)
				}
			})
		}
		time.Sleep(6 * time.Second) // two rounds of the queue
		commands, grants := c.commands(), c.grants()
		time.Sleep(6 * time.Second)
		commands, grants = c.commands()-commands, c.grants()-grants
		assert.Greater(t, grants, 200)
		assert.Less(t, commands/float64(grants), 2.1+1.0/5)
		cancel()
		all.Wait()
	})
}

func TestCallersOfOneClientHandTheLockOnWithOneCommandANode(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		const callers = 90
		client := c.client(t, nil)
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() { c.take(t.Context(), t, i, client, time.Millisecond) })
			synctest.Wait()
		}
		all.Wait()
		assert.Len(t, c.order, callers)
		assert.True(t, slices.IsSorted(c.order), "%v", c.order)
		assert.LessOrEqual(t, c.commands()/callers, 1.2, "commands per lock and node")
		c.nothingLeft(t)
	})
}

// The node on which a client queues may lag behind the callers, and delete the key of one that
// has given the lock on long ago. Then it must not forget the next one.
func TestCallersOfOneClientDoNotWaitForANodeThatLags(t *testing.T) {
	for _, lag := range []time.Duration{2 * way, 8 * way, 11 * way} {
		inCrowd(t, 5, func(t *testing.T, c *crowd) {
			client := c.client(t, nil)
			come := func() {
				var all sync.WaitGroup
				for i := range 40 {
					all.Go(func() { c.take(t.Context(), t, i, client, 0) })
				}
				all.Wait()
			}
			come()
			lead := slices.IndexFunc(c.nodes, func(n *redlocktest.Node) bool { return n.Count(node.OpQueue) > 0 })
			c.nodes[lead].Slow(lag)
			for range 5 {
				come()
			}
			assert.Less(t, c.longest, 250*time.Millisecond, "lag %v: a caller that is forgotten asks again after so long", lag)
			c.nothingLeft(t)
		})
	}
}

// A node that is slower than the callers does not wake another client for each of them.
func TestNobodyIsToldWhileTheLockGoesOnWithinAClient(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		client := c.client(t, nil)
		lock, err := client.Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		other := c.client(t, nil)
		all.Go(func() { c.take(t.Context(), t, 9, other, 0) })
		for i := range 8 {
			all.Go(func() { c.take(t.Context(), t, i, client, 0) })
			time.Sleep(4 * way)
		}
		lead := c.lead()
		c.nodes[lead].Slow(5 * way)
		require.NoError(t, lock.Release(t.Context()))
		all.Wait()
		assert.True(t, slices.IsSorted(c.order), "%v", c.order)
		assert.Equal(t, 3, c.nodes[(lead+1)%3].Count(node.OpAcquire), "the first lock, the other's first try, and its turn")
		c.nothingLeft(t)
	})
}

// One client with many callers does not keep another out.
func TestACrowdOfOneClientLetsOthersIn(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		crowded := c.client(t, nil)
		for range 30 {
			all.Go(func() {
				for ctx.Err() == nil {
					c.take(ctx, t, 0, crowded, 5*time.Millisecond)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		alone := c.client(t, nil)
		for range 10 {
			before := c.grants()
			c.take(ctx, t, 1, alone, 0)
			assert.LessOrEqual(t, c.grants()-before, 22, "one run may be under way, and another begin")
		}
		cancel()
		all.Wait()
		c.nothingLeft(t)
	})
}

func TestAGreedyClientDoesNotStarveOthers(t *testing.T) {
	for _, way := range []struct {
		name    string
		acquire func(*redlock.Client, context.Context, string, time.Duration, ...redlock.CallOption) (*redlock.Lock, error)
		within  time.Duration
	}{
		{"Acquire", (*redlock.Client).Acquire, 300 * time.Millisecond},
		{"TryAcquire", (*redlock.Client).TryAcquire, 5 * time.Second}, // it does not queue, and may come in between
	} {
		t.Run(way.name, func(t *testing.T) {
			inCrowd(t, 3, func(t *testing.T, c *crowd) {
				ctx, cancel := context.WithCancel(t.Context())
				var all sync.WaitGroup
				greedy := c.client(t, nil)
				all.Go(func() {
					for ctx.Err() == nil {
						lock, err := way.acquire(greedy, ctx, caseKey, time.Minute)
						if err != nil {
							time.Sleep(time.Millisecond)
							continue
						}
						time.Sleep(50 * time.Millisecond)
						assert.NoError(t, lock.Release(ctx))
					}
				})
				other := c.client(t, nil)
				for range 20 {
					time.Sleep(70 * time.Millisecond)
					c.take(ctx, t, 1, other, 0)
				}
				assert.Len(t, c.order, 20)
				assert.Less(t, c.longest, way.within)
				cancel()
				all.Wait()
				c.nothingLeft(t)
			})
		})
	}
}

// Callers that give up, nodes that are in trouble: the lock goes on, and nothing is left.
func TestACrowdInTroubleLeavesNothingAndGoesOn(t *testing.T) {
	for seed := uint64(0); seed < 12; seed += race.Stride {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			count := 3 + 2*int(seed%2)
			inCrowd(t, count, func(t *testing.T, c *crowd) {
				c.trouble = true
				ctx, cancel := context.WithCancel(t.Context())
				var all sync.WaitGroup
				for i := range 8 {
					client := c.client(t, nil)
					patience := rand.New(rand.NewPCG(seed, uint64(i+1)))
					for range 1 + i%3 {
						all.Go(func() {
							for ctx.Err() == nil {
								c.mu.Lock()
								limit := time.Duration(patience.Int64N(int64(100 * time.Millisecond)))
								c.mu.Unlock()
								ctx, cancel := context.WithTimeout(ctx, limit)
								c.take(ctx, t, i, client, 3*time.Millisecond)
								cancel()
							}
						})
					}
				}
				for range 20 {
					n := c.nodes[random.IntN(len(c.nodes))]
					switch random.IntN(4) {
					case 0:
						n.Hang()
					case 1:
						n.Down()
					case 2:
						n.DropReplies(1 + random.IntN(5))
					case 3:
						n.DeliverLate(1+random.IntN(3), 80*time.Millisecond)
					}
					time.Sleep(time.Duration(random.Int64N(int64(200 * time.Millisecond))))
					n.Up()
				}
				time.Sleep(2 * time.Second)
				before := c.grants()
				time.Sleep(time.Second)
				assert.Greater(t, c.grants()-before, 50, "it goes on")
				cancel()
				all.Wait()
				time.Sleep(time.Minute)
				c.nothingLeft(t)
			})
		})
	}
}

// A holder may keep the lock for an hour. Waiters ask now and then whether a
// message was lost, the seldomer the more are before them.
func TestWaitersForALongHoldAskSeldom(t *testing.T) {
	const seconds = 3600 / race.Stride
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, 2*time.Hour)
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
		defer cancel()
		var all sync.WaitGroup
		for range 16 {
			client := c.client(t, nil)
			all.Go(func() {
				_, err := client.Acquire(ctx, caseKey, time.Minute)
				assert.ErrorIs(t, err, redlock.ErrHeld)
				assert.ErrorIs(t, err, context.DeadlineExceeded)
			})
		}
		all.Wait()
		asked := 0
		for _, n := range c.nodes {
			asked += n.Count(node.OpQueue)
		}
		assert.Less(t, asked, 40*seconds, "40 a second, on one node")
		require.NoError(t, holder.Release(t.Context()))
		c.nothingLeft(t)
	})
}

// A waiter finds the lock free soon after the keys of a holder that died have run out.
func TestAWaiterFollowsAHolderThatDied(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		_, err := c.client(t, nil).Acquire(t.Context(), caseKey, 10*time.Second)
		require.NoError(t, err)
		began := time.Now()
		var all sync.WaitGroup
		for i := range 5 {
			client := c.client(t, nil)
			all.Go(func() { c.take(t.Context(), t, i, client, 0) })
		}
		all.Wait()
		assert.Less(t, time.Since(began), 10*time.Second+100*time.Millisecond)
	})
}

// A process may die just after the node on which it queued has given it the key.
func TestAWaiterGoesOnWhereOneThatDiedGotTheKey(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(t.Context(), t, &all, 1, client, 0)
		lead := c.lead()
		dead := node.Command{Op: node.OpQueue, Key: caseKey, Value: "dead", TTL: time.Minute, Wait: node.MaxWait, First: true}
		c.nodes[lead].Conn().Send(node.NewRequest(&dead, time.Second, func(node.Answer) {}))
		require.NoError(t, holder.Release(t.Context()))
		all.Wait()
		assert.Less(t, c.longest, 3*time.Second, "the dead one's key lives for a minute")
	})
}

func TestACallerBehindAnotherOfItsClientIsToldWhy(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		client := c.client(t, nil)
		_, err := client.Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		before := c.commands()
		_, err = client.Acquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(time.Second))
		requireClass(t, redlock.ErrHeld, err)
		assert.Equal(t, before, c.commands(), "no node was asked")
	})
}

func TestACallerIsNotToldOfAHolderThatWentBeforeItCame(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		first := c.client(t, &redlock.Options{Owner: "first"})
		gone, err := first.Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		waits := func(client *redlock.Client) {
			all.Go(func() { _, _ = client.Acquire(ctx, caseKey, time.Minute) })
			time.Sleep(5 * way)
		}
		waits(c.client(t, &redlock.Options{Owner: "second"}))
		client := c.client(t, nil)
		waits(client)
		require.NoError(t, gone.Release(t.Context()))
		time.Sleep(5 * way) // the second has the lock, and the client was told of the first
		_, err = client.Acquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(10*way))
		requireClass(t, redlock.ErrHeld, err)
		assert.NotContains(t, err.Error(), "first")
		cancel()
		all.Wait()
	})
}

// Each token replaces the one before, where that is: what a node in trouble has missed, or
// kept, is cleaned up all the same.
func TestHandoversLeaveNothingOnANodeInTrouble(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		client := c.client(t, nil)
		var all sync.WaitGroup
		for i := range 300 {
			all.Go(func() { c.take(t.Context(), t, i, client, 3*time.Millisecond) })
			synctest.Wait()
		}
		for i := range 10 {
			time.Sleep(110 * time.Millisecond) // one at a time
			switch n := c.nodes[i%5]; i % 3 {
			case 0:
				n.Slow(20 * time.Millisecond)
				time.AfterFunc(15*time.Millisecond, func() { n.Slow(way) })
			case 1:
				n.Forget()
			case 2:
				n.DropReplies(2)
			}
		}
		all.Wait()
		assert.Len(t, c.order, 300)
		c.nothingLeft(t)
	})
}

func TestFencesGrowWithTheQueue(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		var mu sync.Mutex
		var fences []int64
		var all sync.WaitGroup
		for range 4 {
			client := c.client(t, &redlock.Options{Fencing: true})
			for range 3 {
				all.Go(func() {
					for range 10 {
						lock, err := client.Acquire(t.Context(), caseKey, time.Minute)
						if !assert.NoError(t, err) {
							return
						}
						mu.Lock()
						fences = append(fences, lock.Fence())
						mu.Unlock()
						assert.NoError(t, lock.Release(t.Context()))
					}
				})
			}
		}
		all.Wait()
		assert.Len(t, fences, 120)
		assert.True(t, slices.IsSorted(fences), "%v", fences)
		assert.Len(t, slices.Compact(fences), 120, "none comes twice")
	})
}

// A caller gives up when it has just got its turn: the next one need not find out by itself.
func TestAWaiterThatGivesUpInItsTurnWakesTheNext(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		c.givesUp(t, c.client(t, nil), c.client(t, nil), 5*way/2, nil) // it has been told, and asks the other nodes
	})
}

// givesUp has a caller that waits first give up so long after the holder's release, and checks that
// the next one, of another client, has the lock soon. meanwhile is called at the release.
func (c *crowd) givesUp(t *testing.T, holds, waits *redlock.Client, after time.Duration, meanwhile func()) {
	t.Helper()
	holder, err := holds.Acquire(t.Context(), caseKey, time.Minute)
	require.NoError(t, err)
	impatient, cancel := context.WithCancel(t.Context())
	defer cancel()
	var all sync.WaitGroup
	c.queue(impatient, t, &all, 1, waits, 0)
	c.queue(t.Context(), t, &all, 2, c.client(t, nil), 0)
	if meanwhile != nil {
		meanwhile()
	}
	time.AfterFunc(after, cancel)
	released := time.Now()
	require.NoError(t, holder.Release(t.Context()))
	all.Wait()
	assert.Equal(t, []int{2}, c.order)
	assert.Less(t, time.Since(released), 50*time.Millisecond)
	c.nothingLeft(t)
}

// Nodes that cannot replace a key delete it, and the next caller asks for it.
func TestWhereNodesCannotSwapALockIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		conns := make([]node.Node, len(nodes))
		for i, n := range nodes {
			conns[i] = noSwap{n.Conn()}
		}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		var all sync.WaitGroup
		for range 3 {
			all.Go(func() {
				lock, err := client.Acquire(t.Context(), caseKey, time.Minute)
				if !assert.NoError(t, err) {
					return
				}
				time.Sleep(time.Millisecond)
				began := time.Now()
				assert.NoError(t, lock.Release(t.Context()))
				assert.Zero(t, time.Since(began))
			})
		}
		all.Wait()
	})
}

// noSwap is a node that does not know node.OpSwap.
type noSwap struct{ node.Node }

func (n noSwap) Send(r *node.Request) {
	if r.Op != node.OpSwap {
		n.Node.Send(r)
		return
	}
	if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteError, Err: node.ErrUnsupported})
	}
}

// Somebody who does not queue may get the other nodes first. The one whose turn it was stays
// the next.
func TestAWaiterThatIsPassedOverStaysFirst(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(t.Context(), t, &all, 1, client, 0)
		lead := c.lead()
		time.AfterFunc(3*way/2, func() {
			for i, n := range c.nodes {
				if i != lead {
					n.Set(caseKey, "a stranger", 20*time.Millisecond)
				}
			}
		})
		require.NoError(t, holder.Release(t.Context()))
		all.Wait()
		var first []bool
		for _, sent := range c.nodes[lead].Commands() {
			if sent.Op == node.OpQueue {
				first = append(first, sent.First)
			}
		}
		require.Greater(t, len(first), 1)
		assert.False(t, first[0])
		assert.True(t, first[1])
	})
}

// The context of a caller ends when its client has just begun to give it the lock.
func TestACallerThatGivesUpAsItsTurnComesLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		conns := make([]node.Node, len(nodes))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i, n := range nodes {
			conns[i] = onSwap{n.Conn(), func() { cancel(); synctest.Wait() }}
		}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		lock, err := client.Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		all.Go(func() {
			_, err := client.Acquire(ctx, caseKey, time.Minute)
			assert.ErrorIs(t, err, context.Canceled)
		})
		synctest.Wait()
		require.NoError(t, lock.Release(t.Context()))
		all.Wait()
		synctest.Wait()
		require.Error(t, ctx.Err(), "the lock was to be handed on")
		require.Zero(t, keys(nodes))
	})
}

// onSwap is a node that calls a function before it gets a node.OpSwap.
type onSwap struct {
	node.Node
	call func()
}

func (n onSwap) Send(r *node.Request) {
	if r.Op == node.OpSwap {
		n.call()
	}
	n.Node.Send(r)
}

// A node may answer at once that somebody has the key, instead of keeping the request.
func TestANodeThatKeepsNobodyWaitingIsAskedSeldom(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		_, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		var asked atomic.Int64
		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = hasty{n.Conn(), &asked, node.Answer{Vote: node.VoteQueued, Value: "a stranger"}}
		}
		client, err := redlock.NewFrom(conns, &redlock.Options{RetryMin: 20 * time.Millisecond})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.Acquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(10*time.Second))
		requireClass(t, redlock.ErrHeld, err)
		assert.Positive(t, asked.Load())
		assert.LessOrEqual(t, asked.Load(), int64(10*time.Second/(20*time.Millisecond)))
	})
}

// hasty is a node that answers a node.OpQueue at once.
type hasty struct {
	node.Node
	asked  *atomic.Int64
	answer node.Answer
}

func (n hasty) Send(r *node.Request) {
	if r.Op != node.OpQueue {
		n.Node.Send(r)
		return
	}
	n.asked.Add(1)
	if r.Begin() {
		r.Answer(n.answer)
	}
}

// TryAcquire does not queue. Right after its client has given a lock to another one, it would
// come in between.
func TestTryAcquireLetsTheNextClientHaveTheLock(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		greedy := c.client(t, &redlock.Options{RetryMin: 100 * time.Millisecond})
		lock, err := greedy.Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		other := c.client(t, nil)
		var all sync.WaitGroup
		c.queue(t.Context(), t, &all, 1, other, time.Second)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(2 * way) // the node that has given the lock to the other has said so
		began := time.Now()
		_, err = greedy.TryAcquire(t.Context(), caseKey, time.Minute)
		requireClass(t, redlock.ErrHeld, err)
		assert.GreaterOrEqual(t, time.Since(began), 90*time.Millisecond)
		all.Wait()
	})
}

// A client may have queued on a node that is none of the first any more when it gives up.
func TestAWaiterLeavesAQueueThatNobodyElseUses(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		_, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		queue := func(client *redlock.Client) (lead int, leave func()) {
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			all.Go(func() { c.take(ctx, t, 0, client, 0) })
			time.Sleep(600 * time.Millisecond)
			lead = c.lead()
			require.GreaterOrEqual(t, lead, 0)
			return lead, func() { cancel(); all.Wait() }
		}
		client := c.client(t, nil)
		var before []int
		for range 2 { // the first two in the order are down
			lead, leave := queue(client)
			leave()
			c.nodes[lead].Down()
			before = append(before, lead)
		}
		third, leave := queue(client)
		require.NotContains(t, before, third)
		for _, i := range before {
			c.nodes[i].Up()
		}
		time.Sleep(2 * time.Second)
		leave()
		time.Sleep(time.Second)
		assert.Empty(t, c.nodes[third].Waiting(caseKey))
	})
}

// One client cannot reach the node on which the others queue, and queues on the next.
func TestAWaiterOnTheSecondNodeOfTheOrderIsToldToo(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		others := c.client(t, nil)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		c.queue(ctx, t, &all, 1, others, 0)
		lead := c.lead()
		cancel()
		all.Wait()

		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = n.Conn()
			if i == lead {
				conns[i] = node.Func(n.String(), func(context.Context, *node.Command) node.Answer {
					return node.Answer{Vote: node.VoteUnknown, Err: errors.New("no route to host")}
				})
			}
		}
		apart, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer apart.Close()
		all.Go(func() { c.take(t.Context(), t, 2, apart, 0) })
		time.Sleep(100 * way)
		require.Empty(t, c.nodes[lead].Waiting(caseKey))
		released := time.Now()
		require.NoError(t, holder.Release(t.Context()))
		all.Wait()
		assert.Equal(t, []int{2}, c.order)
		assert.Less(t, time.Since(released), 20*way)
	})
}

// The client that the first node of the order gave the key has died, and those who have the lock do
// without that node.
func TestAWaiterLeavesANodeThatTheOthersGoOnWithout(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		occupy("holder", time.Hour, c.nodes...)
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(t.Context(), t, &all, 1, client, 0)
		lead := c.lead()
		c.nodes[lead].Set(caseKey, "dead", time.Hour)
		time.Sleep(5 * time.Minute)
		for i, n := range c.nodes {
			if i != lead {
				n.Delete(caseKey)
			}
		}
		all.Wait()
		assert.Less(t, c.longest, 5*time.Minute+1500*time.Millisecond)
	})
}

// A plain node knows no queue.
type plain struct{ node.Node }

func (p plain) Send(r *node.Request) {
	if r.Op == node.OpQueue || r.Op == node.OpSwap {
		r.Answer(node.Answer{Vote: node.VoteError, Err: errors.New("ERR unknown command")})
		return
	}
	p.Node.Send(r)
}

func TestANodeThatCannotQueueHasTheLocksOfARunToo(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		conns := []node.Node{plain{c.nodes[0].Conn()}, c.nodes[1].Conn(), c.nodes[2].Conn()}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		var all sync.WaitGroup
		var had atomic.Int32
		const callers = 8
		for range callers {
			all.Go(func() {
				lock, err := client.Acquire(t.Context(), caseKey, time.Minute)
				if !assert.NoError(t, err) {
					return
				}
				time.Sleep(10 * way)
				if value, _, _ := c.nodes[0].Get(caseKey); strings.HasPrefix(value, lock.Token()) {
					had.Add(1)
				}
				assert.NoError(t, lock.Release(t.Context()))
			})
		}
		all.Wait()
		assert.GreaterOrEqual(t, int(had.Load()), callers-1, "it refuses one, which shows what it is")
		c.nothingLeft(t)
	})
}

// The node on which waiters queue has lost the key of a lock that is held for long.
func TestAWaiterThatGetsTheKeyOfALockThatIsHeldAsksSeldom(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Hour)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(ctx, t, &all, 1, client, 0)
		lead := c.lead()
		c.nodes[lead].Delete(caseKey)
		time.Sleep(time.Second)
		before := c.commands()
		time.Sleep(10 * time.Second)
		assert.Less(t, c.commands()-before, 600.0, "60 a second and node")
		cancel()
		all.Wait()
		require.NoError(t, holder.Release(t.Context()))
	})
}

// Those who do not queue get the lock again and again at the moment of a handover.
func TestAWaiterThatIsPassedOverDoesNotWaitLongerEachTime(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		first := occupy("first", time.Hour, c.nodes...)
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(t.Context(), t, &all, 1, client, 0)
		lead := c.lead()
		c.nodes[lead].Delete(caseKey)
		others := slices.Delete(slices.Clone(c.nodes), lead, lead+1)
		for i := range 300 {
			for _, n := range others {
				n.Set(caseKey, fmt.Sprint(first, i), time.Hour)
			}
			time.Sleep(3 * way)
		}
		tries := c.nodes[lead].Count(node.OpQueue)
		for _, n := range others {
			n.Delete(caseKey)
		}
		all.Wait()
		assert.Greater(t, tries, 30, "in 900 ms, of which it waits 250 for its first turn")
	})
}

// The node answers a waiter after a while, with the holder that it found at first.
func TestACallerIsNotToldOfAHolderFromBeforeItCame(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		former, err := c.client(t, &redlock.Options{Owner: "former"}).Acquire(t.Context(), caseKey, time.Minute)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		next, last := c.client(t, &redlock.Options{Owner: "next"}), c.client(t, nil)
		c.queue(ctx, t, &all, 1, next, time.Second)
		c.queue(ctx, t, &all, 2, last, 0)
		require.NoError(t, former.Release(t.Context()))
		time.Sleep(10 * way)
		for range 20 {
			_, err = last.Acquire(ctx, caseKey, time.Minute, redlock.WaitAtMost(40*time.Millisecond))
			requireClass(t, redlock.ErrHeld, err)
			require.NotContains(t, err.Error(), "former")
		}
		cancel()
		all.Wait()
	})
}

// The next caller of the client gives up before the command has left that hands it the lock.
// Another client waits, too.
func TestACallerThatGivesUpBeforeItsHandoverWakesOtherClients(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		client := c.client(t, nil)
		c.givesUp(t, client, client, way/2, nil)
	})
}

// The nodes are back. A caller that comes then need not wait until the one before it has slept
// enough.
func TestACallerDoesNotWaitForThePauseOfAnother(t *testing.T) {
	inFieldCase(t, 3, &redlock.Options{RetryMax: time.Hour}, func(t *testing.T, c *fieldCase) {
		c.each((*redlocktest.Node).Down)
		go func() {
			if lock, err := c.client.Acquire(t.Context(), caseKey, time.Minute); err == nil {
				_ = lock.Release(ctx)
			}
		}()
		time.Sleep(24 * time.Hour) // it pauses for longer and longer
		c.each((*redlocktest.Node).Up)
		require.NoError(t, c.held(time.Minute).Release(ctx), "it is free, and the nodes are well")
		_, err := c.client.Acquire(ctx, caseKey, time.Minute, redlock.WaitAtMost(2*time.Second))
		assert.NoError(t, err)
	})
}

// A waiter whose turn came to nothing gives up before it has queued again.
func TestAWaiterThatGivesUpAfterItsTurnWakesTheNext(t *testing.T) {
	inCrowd(t, 5, func(t *testing.T, c *crowd) {
		c.givesUp(t, c.client(t, nil), c.client(t, nil), 6*way, func() {
			lead := c.lead()
			time.AfterFunc(3*way/2, func() { // somebody who does not queue comes in between, for 5 ms
				for i, n := range c.nodes {
					if i != lead {
						n.Set(caseKey, "a stranger", 5*way)
					}
				}
			})
		})
	})
}

// Callers of one client hand the lock on up to eight times in a row, but not for longer than a second.
func TestCallersWithLongWorkLetOthersInAfterASecond(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		client, other := c.client(t, nil), c.client(t, nil)
		var all sync.WaitGroup
		for i := range 8 {
			c.queue(t.Context(), t, &all, i, client, 400*time.Millisecond)
		}
		c.queue(t.Context(), t, &all, 8, other, 0)
		all.Wait()
		assert.Equal(t, 3, slices.Index(c.order, 8), "%v: the third has it until 1.2 s are over", c.order)
		c.nothingLeft(t)
	})
}

// A client forgets the lines of locks that nobody wants any more, when it has many.
func TestCallersWaitBehindEachOtherHoweverManyLocksTheirClientHas(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		for i := range 250 {
			_, err := c.client.Acquire(t.Context(), fmt.Sprint(i), time.Minute)
			require.NoError(t, err)
		}
		before := c.commands()
		for i := range 250 {
			_, err := c.client.Acquire(t.Context(), fmt.Sprint(i), time.Minute, redlock.WaitAtMost(time.Millisecond))
			requireClass(t, redlock.ErrHeld, err)
		}
		assert.Equal(t, before, c.commands(), "no node was asked")
	})
}

func TestANodeThatCannotQueueIsAskedOnceAMinute(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		_, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Hour)
		require.NoError(t, err)
		var asked atomic.Int64
		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = hasty{n.Conn(), &asked, node.Answer{Vote: node.VoteError, Err: node.ErrUnsupported}}
		}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		_, err = client.Acquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(10*time.Minute-time.Second))
		requireClass(t, redlock.ErrHeld, err)
		assert.Positive(t, asked.Load())
		assert.LessOrEqual(t, asked.Load(), int64(10*len(c.nodes)))
	})
}
