//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Waiters check for an abandoned key during a long hold. The check must not mistake
// a handoff to the waiter ahead of them for one.
func TestWaitersKeepTheirPlacesDuringLongHolds(t *testing.T) {
	for _, hold := range []time.Duration{time.Second, 2500 * time.Millisecond, 6 * time.Second} {
		t.Run(hold.String(), func(t *testing.T) {
			inCrowd(t, 5, func(t *testing.T, c *crowd) {
				const callers = 20
				for _, n := range c.nodes {
					n.Slow(0) // a release reaches all nodes at once, so no check sees half of it
				}
				var all sync.WaitGroup
				for i := range callers {
					c.queue(t.Context(), t, &all, i, redlocktest.NewClient(t, c.nodes, nil), hold)
				}
				all.Wait()
				assert.Len(t, c.order, callers)
				assert.True(t, slices.IsSorted(c.order), "%v", c.order)
			})
		})
	}
}

// A client that queues during a node failure stays on its fallback node, while clients
// that arrive after the recovery queue on the preferred node.
func TestAWaiterOnAFallbackNodeIsNotStarvedAfterRecovery(t *testing.T) {
	faults := map[string]func(*redlocktest.Node){"down": (*redlocktest.Node).Down, "hung": (*redlocktest.Node).Hang}
	for name, fail := range faults {
		for failed := 1; failed <= 3; failed++ {
			t.Run(fmt.Sprint(failed, " ", name), func(t *testing.T) {
				inCrowd(t, 2*failed+1, func(t *testing.T, c *crowd) {
					holder, err := c.client(t, nil).Acquire(t.Context(), caseKey, time.Hour)
					require.NoError(t, err)
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					var all sync.WaitGroup
					c.queue(ctx, t, &all, 0, c.client(t, nil), 0)
					c.failQueueNodes(t, failed, fail)

					for caller := 1; caller <= 2; caller++ {
						client := c.client(t, nil)
						all.Go(func() {
							for ctx.Err() == nil {
								c.take(ctx, t, caller, client, 200*time.Millisecond)
								time.Sleep(50 * time.Millisecond) // a first attempt does not queue, and could overtake a handoff
							}
						})
					}
					time.Sleep(time.Second)
					require.NoError(t, holder.Release(t.Context()))
					all.Wait()
					assert.Contains(t, c.order[:4], 0, "%v", c.order)
				})
			})
		}
	}
}

// failQueueNodes fails the node on which the only waiter queues, count times in a row,
// and then restores the nodes.
func (c *crowd) failQueueNodes(t *testing.T, count int, fail func(*redlocktest.Node)) {
	t.Helper()
	healthy := &crowd{nodes: slices.Clone(c.nodes)}
	for range count {
		lead := healthy.lead()
		require.GreaterOrEqual(t, lead, 0)
		fail(healthy.nodes[lead])
		healthy.nodes = slices.Delete(healthy.nodes, lead, lead+1)
		time.Sleep(15 * time.Second) // longer than node.MaxWait
	}
	for _, n := range c.nodes {
		n.Up()
	}
}

// A release returns at a quorum, before a distant queue node reports that it woke a waiter.
func TestALoopDoesNotOvertakeAWaiterOnADistantQueueNode(t *testing.T) {
	for distant := range 3 {
		inCrowd(t, 3, func(t *testing.T, c *crowd) {
			for _, n := range c.nodes {
				n.Slow(0)
			}
			c.nodes[distant].Slow(way)
			looper := redlocktest.NewClient(t, c.nodes, nil)
			var all sync.WaitGroup
			all.Go(func() {
				for range 3 {
					c.take(t.Context(), t, 0, looper, 1500*time.Millisecond)
				}
			})
			time.Sleep(time.Second)
			c.take(t.Context(), t, 1, c.client(t, nil), time.Millisecond)
			all.Wait()
			assert.Equal(t, []int{0, 1, 0, 0}, c.order, "%v is distant", c.nodes[distant])
		})
	}
}

func TestOnlyALongHoldMakesTheNextCallWaitForTheQueueNode(t *testing.T) {
	for hold, most := range map[time.Duration]time.Duration{0: 0, 9 * way: 0, time.Second: 3 * way} {
		for distant := range 3 {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				c.nodes[distant].Slow(way)
				lock := c.held(time.Minute)
				time.Sleep(hold)
				c.nodes[distant].Hang()
				assert.Zero(t, caseTakes(func() { require.NoError(t, lock.Release(t.Context())) }))
				assert.LessOrEqual(t, caseTakes(func() { c.held(time.Minute) }), most, "after a hold of %v", hold)
			})
		}
	}
}

// A lock can be won without the queue node. The waiters then pass that node's key among
// themselves, and no release wakes them.
func TestALoopYieldsToWaitersThatOccupyTheQueueNode(t *testing.T) {
	for occupied := range 3 {
		for _, changing := range []bool{false, true} {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				for i := range 3 {
					if changing || i == 0 {
						occupy(fmt.Sprint("waiter-", i), 40*way, c.nodes[occupied])
					}
					lock, err := c.client.Acquire(t.Context(), caseKey, time.Minute)
					require.NoError(t, err)
					time.Sleep(10 * way)
					require.NoError(t, lock.Release(t.Context()))
				}
				assert.Equal(t, changing && occupied == queueNodeOf(t, c), c.nodes[occupied].Count(node.OpQueue) > 0)
			})
		}
	}
}

// queueNodeOf returns the index of the node on which a new client queues.
func queueNodeOf(t *testing.T, c *fieldCase) int {
	probe := &crowd{nodes: redlocktest.Nodes(len(c.nodes))}
	occupy("holder", time.Second, probe.nodes...)
	_, err := redlocktest.NewClient(t, probe.nodes, nil).Acquire(t.Context(), caseKey, time.Second)
	require.NoError(t, err)
	return slices.IndexFunc(probe.nodes, func(n *redlocktest.Node) bool { return n.Count(node.OpQueue) > 0 })
}

func TestCleanupRemovesAWaiterThatGaveUpWhileItsQueueNodeFailed(t *testing.T) {
	inCrowd(t, 3, func(t *testing.T, c *crowd) {
		occupy("holder", time.Hour, c.nodes...)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		c.queue(ctx, t, &all, 0, c.client(t, nil), 0)
		queueNode := c.nodes[c.lead()]
		queueNode.Answer(errors.New("LOADING"))
		cancel()
		all.Wait()
		time.Sleep(100 * way)
		require.NotEmpty(t, queueNode.Waiting(caseKey))
		queueNode.Answer(nil)
		time.Sleep(2 * time.Second)
		assert.Empty(t, queueNode.Waiting(caseKey))
	})
}
