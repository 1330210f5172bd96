package tests

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/node"
)

// A contended lock costs as much as an uncontended one, plus one command on the queue node.
func TestAContendedLockCostsTwoCommandsPerNode(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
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
		time.Sleep(500 * time.Millisecond) // lets every client detect the contention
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
		c.assertNothingLeft(t)
	})
}

// In a long queue, each client waits for seconds between its turns. It must keep treating the lock
// as contended for that long.
func TestALongQueueCostsTwoCommandsPerNode(t *testing.T) {
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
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
		time.Sleep(6 * time.Second) // every client gets about two turns
		commands, grants := c.commands(), c.grants()
		time.Sleep(6 * time.Second)
		commands, grants = c.commands()-commands, c.grants()-grants
		assert.Greater(t, grants, 200)
		assert.Less(t, commands/float64(grants), 2.1+1.0/5)
		cancel()
		all.Wait()
	})
}

// During a hold of an hour, waiters poll only in case a notification was lost. Waiters further back
// in the queue poll less often.
func TestWaitersPollRarelyDuringALongHold(t *testing.T) {
	const seconds = 3600 / race.Stride
	withQueueCase(t, 5, func(t *testing.T, c *queueCase) {
		holder, err := c.client(t, nil).Acquire(t.Context(), lockName, 2*time.Hour)
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
		defer cancel()
		var all sync.WaitGroup
		for range 16 {
			client := c.client(t, nil)
			all.Go(func() {
				_, err := client.Acquire(ctx, lockName, time.Minute)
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
		c.assertNothingLeft(t)
	})
}

// A custom node may answer a poll immediately instead of blocking it until the key is free.
func TestANodeThatAnswersPollsAtOnceCausesNoBusyLoop(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		_, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		var asked atomic.Int64
		conns := make([]node.Node, len(c.nodes))
		for i, n := range c.nodes {
			conns[i] = instantQueueNode{n.Conn(), &asked, node.Answer{Vote: node.VoteQueued, Value: "a stranger"}}
		}
		client, err := redlock.NewFrom(conns, &redlock.Options{RetryMin: 20 * time.Millisecond})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.Acquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(10*time.Second))
		requireClass(t, redlock.ErrHeld, err)
		assert.Positive(t, asked.Load())
		assert.LessOrEqual(t, asked.Load(), int64(10*time.Second/(20*time.Millisecond)))
	})
}

// The queue node has lost the key of a lock that is still held, so it keeps granting the key to a
// waiter whose attempts fail.
func TestAWaiterBacksOffIfItsQueueNodeGrantsAHeldLock(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		holder, err := c.client(t, nil).Acquire(t.Context(), lockName, time.Hour)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		client := c.client(t, nil)
		c.queue(ctx, t, &all, 1, client, 0)
		lead := c.lead()
		c.nodes[lead].Delete(lockName)
		time.Sleep(time.Second)
		before := c.commands()
		time.Sleep(10 * time.Second)
		assert.Less(t, c.commands()-before, 600.0, "60 a second and node")
		cancel()
		all.Wait()
		require.NoError(t, holder.Release(t.Context()))
	})
}
