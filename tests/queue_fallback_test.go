package tests

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
)

// One client cannot reach the preferred queue node, and queues on the next node instead.
func TestAWaiterOnTheSecondQueueNodeIsNotifiedToo(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		holder, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Minute)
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
		time.Sleep(100 * oneWay)
		require.Empty(t, c.nodes[lead].Waiting(lockName))
		released := time.Now()
		require.NoError(t, holder.Release(t.Context()))
		all.Wait()
		assert.Equal(t, []int{2}, c.order)
		assert.Less(t, time.Since(released), 20*oneWay)
	})
}

// The queue node has the key of a crashed client, while the holder has a quorum without that node.
// The waiter must notice when the other nodes become free.
func TestAWaiterLeavesAQueueNodeThatHasAStaleKey(t *testing.T) {
	for retryMax, limit := range map[time.Duration]time.Duration{time.Second: 1500 * time.Millisecond, 0: 5 * time.Second} {
		withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
			occupy("holder", time.Hour, c.nodes...)
			var all sync.WaitGroup
			client := c.client(t, &redlock.Options{RetryMax: retryMax})
			c.queue(t.Context(), t, &all, 1, client, 0)
			lead := c.lead()
			c.nodes[lead].Set(lockName, "dead", time.Hour)
			time.Sleep(5 * time.Minute)
			for i, n := range c.nodes {
				if i != lead {
					n.Delete(lockName)
				}
			}
			all.Wait()
			assert.Less(t, c.longest, 5*time.Minute+limit, "RetryMax %v", retryMax)
		})
	}
}

func TestAWaiterDoesNotQueueBehindEachAbandonedKeyOfAFreeLock(t *testing.T) {
	for other := 1; other < 5; other++ {
		withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
			occupy("holder", time.Hour, c.nodes...)
			var all sync.WaitGroup
			c.queue(t.Context(), t, &all, 1, c.client(t, &redlock.Options{RetryMax: 4 * time.Second}), 0)
			lead := c.lead()
			for i, n := range c.nodes {
				if i != lead && i != (lead+other)%5 {
					n.Delete(lockName)
				}
			}
			all.Wait()
			assert.Zero(t, c.nodes[(lead+other)%5].Count(node.OpQueue))
			assert.Less(t, c.longest, 2*time.Second+50*oneWay, "one poll")
		})
	}
}

// A queuelessNode rejects node.OpQueue and node.OpSwap as unknown commands.
type queuelessNode struct{ node.Node }

func (p queuelessNode) Send(r *node.Request) {
	if r.Op == node.OpQueue || r.Op == node.OpSwap {
		r.Answer(node.Answer{Vote: node.VoteError, Err: errors.New("ERR unknown command")})
		return
	}
	p.Node.Send(r)
}

func TestANodeThatCannotQueueStillGetsTheKeyInHandoffs(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		conns := []node.Node{queuelessNode{c.nodes[0].Conn()}, c.nodes[1].Conn(), c.nodes[2].Conn()}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		var all sync.WaitGroup
		var had atomic.Int32
		const callers = 8
		for range callers {
			all.Go(func() {
				lock, err := client.Acquire(t.Context(), lockName, time.Minute)
				if !assert.NoError(t, err) {
					return
				}
				time.Sleep(10 * oneWay)
				if value, _, _ := c.nodes[0].Get(lockName); strings.HasPrefix(value, lock.Token()) {
					had.Add(1)
				}
				assert.NoError(t, lock.Release(t.Context()))
			})
		}
		all.Wait()
		assert.GreaterOrEqual(t, int(had.Load()), callers-1, "it refuses one, which shows what it is")
		c.assertNothingLeft(t)
	})
}

func TestANodeThatCannotQueueIsAskedOnceAMinute(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		_, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Hour)
		require.NoError(t, err)
		var asked atomic.Int64
		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = instantQueueNode{n.Conn(), &asked, node.Answer{Vote: node.VoteError, Err: node.ErrUnsupported}}
		}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		_, err = client.Acquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(10*time.Minute-time.Second))
		requireClass(t, redlock.ErrHeld, err)
		assert.Positive(t, asked.Load())
		assert.LessOrEqual(t, asked.Load(), int64(10*len(c.nodes)))
		for _, health := range client.Health() {
			assert.Equal(t, redlock.NodeUp, health.State, health)
			assert.Zero(t, health.Since, "the state must never have changed")
		}
	})
}

func TestOneTransientErrorDoesNotKeepAWaiterOutOfTheQueue(t *testing.T) {
	for _, tc := range []struct{ command, reply string }{
		{command: "subscribe", reply: "BUSY Redis is busy running a script"},
		{command: "evalsha", reply: "READONLY You can't write against a read only replica"},
		{command: "evalsha", reply: "NOREPLICAS Not enough good replicas to write"},
	} {
		withOldServers(t, 1, func(t *testing.T, servers []*embedded.Node) {
			load := newLockLoad(t, 20*time.Second)
			defer load.running.Wait()
			load.startWorkers(newNetwork(t, servers, ms, 0).client)

			var rejected atomic.Bool
			network := newNetwork(t, servers, ms, 0)
			network.setFault(func(p packet) fate {
				if p.toServer && p.contains("redlock:wake:") && p.contains(tc.command) && !rejected.Swap(true) {
					return fate{reply: tc.reply}
				}
				return fate{}
			})

			assert.NoError(t, load.hold(t.Context(), network.client(t, nil), ms, redlock.WaitAtMost(5*time.Second)), tc.reply)
			assert.True(t, rejected.Load(), tc.reply)
		})
	}
}
