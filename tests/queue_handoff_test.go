package tests

import (
	"context"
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

func TestALocalHandoffCostsOneCommandPerNode(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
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
		c.assertNothingLeft(t)
	})
}

// A lagging queue node may delete the key of a caller that handed the lock off long ago. The next
// waiting caller must not miss its turn because of that delete.
func TestCallersOfOneClientDoNotWaitForANodeThatLags(t *testing.T) {
	for _, lag := range []time.Duration{2 * oneWay, 8 * oneWay, 11 * oneWay} {
		withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
			client := c.client(t, nil)
			come := func() {
				var all sync.WaitGroup
				for i := range 40 {
					all.Go(func() { c.take(t.Context(), t, i, client, 0) })
					time.Sleep(oneWay) // callers that arrive together would need only one turn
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
			c.assertNothingLeft(t)
		})
	}
}

// While the lock passes between the callers of one client, a slow queue node must not wake another
// client's waiter.
func TestLocalHandoffsWakeNoOtherClient(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		client := c.client(t, nil)
		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		other := c.client(t, nil)
		all.Go(func() { c.take(t.Context(), t, 9, other, 0) })
		for i := range 8 {
			all.Go(func() { c.take(t.Context(), t, i, client, 0) })
			time.Sleep(4 * oneWay)
		}
		lead := c.lead()
		c.nodes[lead].Slow(5 * oneWay)
		require.NoError(t, lock.Release(t.Context()))
		all.Wait()
		assert.True(t, slices.IsSorted(c.order), "%v", c.order)
		assert.Equal(t, 3, c.nodes[(lead+1)%3].Count(node.OpAcquire), "the first lock, the other's first try, and its turn")
		c.assertNothingLeft(t)
	})
}

// A slowSwap node delays swaps, so that a swap is still unsent when a quick holder releases.
type slowSwap struct{ node.Node }

func (n slowSwap) Send(r *node.Request) {
	if r.Op == node.OpSwap {
		far{n.Node, 5 * oneWay}.Send(r)
		return
	}
	n.Node.Send(r)
}

func TestUnsentHandoffsWakeAnotherClientOnlyAfterTheLastLocalHolder(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		queueNode := c.queueNode(t)
		client := c.wrappedClient(t, func(i int, conn node.Node) node.Node {
			if i == queueNode {
				return slowSwap{conn}
			}
			return conn
		})
		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		for caller := range 8 {
			c.queue(t.Context(), t, &all, caller, client, 0)
		}
		c.queue(t.Context(), t, &all, 8, c.client(t, nil), 0)
		other := c.nodes[(queueNode+1)%3]
		attempts, released := other.Count(node.OpAcquire), time.Now()
		require.NoError(t, lock.Release(t.Context()))
		all.Wait()
		assert.Equal(t, attempts+1, other.Count(node.OpAcquire), "the other client needs one attempt")
		assert.Less(t, time.Since(released), 100*oneWay, "the other client does not wait for its next poll")
		c.assertNothingLeft(t)
	})
}

// Each handoff replaces the previous token. A node that is slow, loses its data or drops replies
// may miss a handoff, and the older token must still be cleaned up.
func TestHandoffsLeaveNoKeyOnAFailingNode(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		client := c.client(t, nil)
		var all sync.WaitGroup
		for i := range 300 {
			all.Go(func() { c.take(t.Context(), t, i, client, 3*time.Millisecond) })
			synctest.Wait()
		}
		for i := range 10 {
			time.Sleep(110 * time.Millisecond) // so that only one node fails at a time
			switch n := c.nodes[i%5]; i % 3 {
			case 0:
				n.Slow(20 * time.Millisecond)
				time.AfterFunc(15*time.Millisecond, func() { n.Slow(oneWay) })
			case 1:
				n.Forget()
			case 2:
				n.DropReplies(2)
			}
		}
		all.Wait()
		assert.Len(t, c.order, 300)
		c.assertNothingLeft(t)
	})
}

// The fallback deletes the key, and the next caller acquires it with an ordinary attempt.
func TestAHandoffFallsBackToAReleaseIfNodesCannotSwap(t *testing.T) {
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
				lock, err := client.Acquire(t.Context(), lockName, time.Minute)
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

// A noSwap node answers node.OpSwap with node.ErrUnsupported.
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

// The queue node answers each handoff after the other nodes have decided it. If its key were
// missing meanwhile, a new client's request would make it wake a waiter, whose attempt would fail.
func TestALaggingQueueNodeGrantsNothingDuringHandoffs(t *testing.T) {
	for _, latency := range []time.Duration{3 * oneWay / 2, 4 * oneWay, 6 * oneWay} {
		for arrival := oneWay / 4; arrival < 12*oneWay; arrival += oneWay {
			withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
				queueNode := c.queueNode(t)
				client, newcomer := c.client(t, nil), c.client(t, nil)
				lock, err := client.Acquire(t.Context(), lockName, time.Minute)
				require.NoError(t, err)
				var all sync.WaitGroup
				for caller := range 8 {
					c.queue(t.Context(), t, &all, caller, client, 0)
				}
				c.queue(t.Context(), t, &all, 8, c.client(t, nil), 0)
				other := c.nodes[(queueNode+1)%5]
				before := other.Count(node.OpAcquire)

				c.nodes[queueNode].Slow(latency)
				all.Go(func() {
					time.Sleep(arrival)
					c.take(t.Context(), t, 9, newcomer, 0)
				})
				require.NoError(t, lock.Release(t.Context()))
				all.Wait()
				assert.Equal(t, 3, other.Count(node.OpAcquire)-before,
					"the newcomer's first attempt and two turns, with latency %v and arrival %v", latency, arrival)
				c.assertNothingLeft(t)
			})
		}
	}
}

// A node that has refused a key needs no delete for it, however late the refusal arrives.
func TestHandoffsSendOneCommandEachToALaggingNode(t *testing.T) {
	for _, occupied := range []bool{false, true} {
		withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
			lagging, client := c.nodes[0], c.client(t, nil)
			if occupied {
				leftover := node.Command{Op: node.OpAcquire, Key: lockName, Value: "leftover", TTL: time.Second}
				lagging.Conn().Send(node.NewRequest(&leftover, time.Second, func(node.Answer) {}))
			}
			lock, err := client.Acquire(t.Context(), lockName, time.Minute)
			require.NoError(t, err)
			var all sync.WaitGroup
			for caller := range 8 {
				c.queue(t.Context(), t, &all, caller, client, 0)
			}
			before := len(lagging.Commands())
			lagging.Slow(4 * oneWay)
			require.NoError(t, lock.Release(t.Context()))
			all.Wait()
			c.assertNothingLeft(t)
			assert.Equal(t, 9, len(lagging.Commands())-before, "eight swaps and a delete, occupied: %v", occupied)
		})
	}
}

// A swap can overtake the request that sets the previous key. The delete is still needed then.
func TestAHandoffThatOvertakesThePreviousSetLeavesNothing(t *testing.T) {
	for _, delay := range []time.Duration{7 * oneWay / 2, 5 * oneWay, 10 * oneWay} {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			client := c.wrappedClient(t, func(i int, conn node.Node) node.Node {
				if i == 0 {
					return lateOp{conn, node.OpAcquire, delay}
				}
				return conn
			})
			var all sync.WaitGroup
			for caller := range 2 {
				all.Go(func() { c.take(t.Context(), t, caller, client, 0) })
			}
			all.Wait()
			c.assertNothingLeft(t)
		})
	}
}

// A lateOp node executes op after a delay, during which the request cannot be withdrawn.
type lateOp struct {
	node.Node
	op    node.Op
	delay time.Duration
}

func (n lateOp) Send(r *node.Request) {
	switch {
	case r.Op != n.op:
		n.Node.Send(r)
	case r.Begin():
		far{n.Node, n.delay}.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	}
}

// An extension that a swap overtook would find the next holder's key, and report a loss.
func TestAHandoffDoesNotOvertakeAnExtension(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		client := c.wrappedClient(t, func(_ int, conn node.Node) node.Node { return lateOp{conn, node.OpExtend, 10 * oneWay} })
		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		c.queue(t.Context(), t, &all, 0, client, 20*oneWay)
		all.Go(func() { _ = lock.Extend(t.Context(), time.Minute) })
		time.Sleep(2 * oneWay)
		assert.NoError(t, lock.Release(t.Context()))
		all.Wait()
		c.assertNothingLeft(t)
	})
}

// A handoff omits a node that has an extension in flight. That node has not failed, so a timeout of
// one other node is no outage.
func TestAHandoffThatOmitsAHealthyNodeReportsNoOutage(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		trace := &redlock.Trace{Attempt: func(_ context.Context, i redlock.AttemptInfo) {
			assert.NotErrorIs(t, i.Err, redlock.ErrNoQuorum)
		}}
		client := c.client(t, &redlock.Options{Trace: trace})
		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		c.queue(t.Context(), t, &all, 0, client, 0)

		c.nodes[0].Slow(10 * oneWay)
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		c.nodes[1].Hang()
		assert.NoError(t, lock.Release(t.Context()))
		all.Wait()
		assert.Equal(t, 1, c.grants())
	})
}

// An extension in flight keeps the queue node out of a handoff, so that node gets a late delete.
// The delete must wake another client only if the next local caller has already released the lock.
func TestALateDeleteOfAHandoffWakesOthersOnlyAfterTheLastLocalHolder(t *testing.T) {
	for _, hold := range []time.Duration{0, 50 * oneWay} {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			queueNode := c.queueNode(t)
			client := c.wrappedClient(t, func(i int, conn node.Node) node.Node {
				if i == queueNode {
					return lateOp{conn, node.OpExtend, 20 * oneWay}
				}
				return conn
			})
			lock, err := client.Acquire(t.Context(), lockName, time.Minute)
			require.NoError(t, err)
			var all sync.WaitGroup
			c.queue(t.Context(), t, &all, 0, client, hold)
			c.queue(t.Context(), t, &all, 1, c.client(t, nil), 0)
			other := c.nodes[(queueNode+1)%3]
			before := other.Count(node.OpAcquire)

			require.NoError(t, lock.Extend(t.Context(), time.Minute))
			released := time.Now()
			require.NoError(t, lock.Release(t.Context()))
			all.Wait()
			assert.Equal(t, 1, other.Count(node.OpAcquire)-before, "attempts of the other client, with a hold of %v", hold)
			assert.Less(t, time.Since(released), hold+50*oneWay)
			c.assertNothingLeft(t)
		})
	}
}

// The client's deletes are slow, so its next poll finds the key that it is releasing.
func TestAWaiterDoesNotNameItsOwnReleasedKeyAsTheHolder(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		client := c.wrappedClient(t, func(_ int, conn node.Node) node.Node { return lateOp{conn, node.OpRelease, 20 * oneWay} })
		other := c.client(t, &redlock.Options{Owner: "other"})
		var all sync.WaitGroup
		lock := mustAcquire(t, client, time.Minute)
		c.queue(t.Context(), t, &all, 0, other, 0)
		require.NoError(t, lock.Release(t.Context())) // the client learns that the lock is contended
		all.Wait()

		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		c.queue(t.Context(), t, &all, 0, other, time.Second)
		all.Go(func() { assert.NoError(t, lock.Release(t.Context())) })
		time.Sleep(oneWay)
		_, err = client.Acquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(570*time.Millisecond))
		var failure *redlock.QuorumError
		require.ErrorAs(t, err, &failure)
		assert.Contains(t, []string{"", "other"}, failure.Holder())
		all.Wait()
	})
}

func TestAHandoffIsNoLossIfItsReplyOvertakesThatOfTheAcquisition(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[0].Slow(20 * ms)
		lock, err := c.client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var next sync.WaitGroup
		next.Go(func() { assert.NoError(t, c.client.Do(t.Context(), lockName, time.Minute, nothing)) })
		time.Sleep(15 * ms)

		c.nodes[0].Slow(0)
		c.nodes[1].Forget() // the release now needs the first node
		assert.NoError(t, lock.Release(t.Context()))
		next.Wait()
	})
}
