package tests

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A waiter is cancelled just after it was granted the key. The next waiter must be notified instead
// of having to poll.
func TestAWaiterThatGivesUpInItsTurnWakesTheNext(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		c.checkWaiterGivesUp(t, c.client(t, nil), c.client(t, nil), 5*oneWay/2, nil) // cancels during the attempt
	})
}

// A caller's context ends just as its client begins to hand the lock off to it.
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
		lock, err := client.Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var all sync.WaitGroup
		all.Go(func() {
			_, err := client.Acquire(ctx, lockName, time.Minute)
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

// An onSwap node calls a function just before it receives a node.OpSwap.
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

// A waiter queues on the third-ranked node during an outage, and gives up after the preferred nodes
// have recovered. It must still remove its entry from that third node.
func TestAWaiterLeavesAQueueThatNobodyElseUses(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		_, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Minute)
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
		for range 2 { // takes down the two preferred queue nodes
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
		assert.Empty(t, c.nodes[third].Waiting(lockName))
	})
}

// The next local caller gives up before the handoff command has been sent. The waiter of another
// client must then be notified.
func TestACallerThatGivesUpBeforeItsHandoverWakesOtherClients(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		client := c.client(t, nil)
		c.checkWaiterGivesUp(t, client, client, oneWay/2, nil)
	})
}

// A waiter is granted the key but loses its attempt, and gives up before it has queued again.
func TestAWaiterThatGivesUpAfterItsTurnWakesTheNext(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		c.checkWaiterGivesUp(t, c.client(t, nil), c.client(t, nil), 6*oneWay, func() {
			lead := c.lead()
			time.AfterFunc(3*oneWay/2, func() { // a client that does not queue takes the other nodes for 5 ms
				for i, n := range c.nodes {
					if i != lead {
						n.Set(lockName, "a stranger", 5*oneWay)
					}
				}
			})
		})
	})
}

func TestCleanupRemovesAWaiterThatGaveUpWhileItsQueueNodeFailed(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		occupy("holder", time.Hour, c.nodes...)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		c.queue(ctx, t, &all, 0, c.client(t, nil), 0)
		queueNode := c.nodes[c.lead()]
		queueNode.Answer(errors.New("LOADING"))
		cancel()
		all.Wait()
		time.Sleep(100 * oneWay)
		require.NotEmpty(t, queueNode.Waiting(lockName))
		queueNode.Answer(nil)
		time.Sleep(2 * time.Second)
		assert.Empty(t, queueNode.Waiting(lockName))
	})
}

// A queue entry does not expire with the lock's TTL. If it stayed, the node would grant the lock to
// a call that has ended, and the next waiter would have to wait for that grant to expire.
func TestAWaiterLeavesTheQueueAfterALongPartition(t *testing.T) {
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		n := newNetwork(t, servers, farRoundTrip, 0)
		holder := mustAcquire(t, n.client(t, nil), time.Hour)
		isolated := newNetwork(t, servers, farRoundTrip, 0)
		client := isolated.client(t, nil)
		acquire := func(client *redlock.Client, limit time.Duration) <-chan error {
			result := make(chan error, 1)
			go func() {
				_, err := client.Acquire(t.Context(), lockName, 2*time.Second, redlock.WaitAtMost(limit))
				result <- err
			}()
			time.Sleep(20 * farRoundTrip)
			return result
		}
		gaveUp := acquire(client, time.Second)
		next := acquire(n.client(t, nil), time.Hour) // its polls keep the queue from expiring

		isolated.setFault(func(packet) fate { return fate{cut: true} })
		require.Error(t, <-gaveUp)
		time.Sleep(2 * time.Minute)
		isolated.setFault(func(packet) fate { return fate{} })
		time.Sleep(2 * time.Second)
		acquire(client, time.Hour) // resubscribes, so the node would not skip a stale entry

		released := time.Now()
		require.NoError(t, holder.Release(t.Context()))
		require.NoError(t, <-next)
		assert.Less(t, time.Since(released), 10*farRoundTrip, "an unclaimed grant would last for a second")
	})
}
