//go:build go1.25

package tests

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/race"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Locks that were acquired together are due together. Their extensions must not
// all be sent at once: they would wait longer in queues than NodeTimeout.
func TestConcurrentRenewalsAreLimited(t *testing.T) {
	const locks, limit = 3000 / race.Stride, 512
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		held := make([]*redlock.Lock, locks)
		for i := range held {
			lock, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), 3*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			held[i] = lock
		}
		for _, n := range nodes {
			n.Slow(10 * ms)
		}
		time.Sleep(10 * time.Second)
		for _, lock := range held {
			require.NoError(t, lock.Err())
		}

		extensions, atOnce := 0, map[time.Time]int{}
		for _, c := range nodes[0].Commands() {
			if c.Op == node.OpExtend {
				extensions++
				atOnce[c.Arrived]++
			}
		}
		require.GreaterOrEqual(t, extensions, 8*locks)
		for at, n := range atOnce {
			require.LessOrEqual(t, n, limit, "at %v", at)
		}
	})
}

// Keep-alive that waits for its turn ends with the client.
func TestQueuedRenewalsEndWithTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		var held []*redlock.Lock
		for i := range 2000 {
			lock, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), 3*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			held = append(held, lock)
		}
		for _, n := range nodes {
			n.Slow(40 * ms)
		}
		time.Sleep(1010 * ms) // the first are under way
		require.NoError(t, client.Close())
		for _, lock := range held {
			require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		}
	}) // the bubble fails if anything is left running
}

// A deaf node never hears of the extensions of a crowd.
type extensionDropper struct{ node.Node }

func (n extensionDropper) Send(r *node.Request) {
	if r.Op != node.OpExtend || !strings.HasPrefix(r.Key, "crowd") {
		n.Node.Send(r)
	}
}

// The places that are kept free for urgent locks are free again after each of their extensions,
// however many others wait.
func TestSlotsForUrgentRenewalsStayReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []node.Node
		for _, n := range redlocktest.Nodes(3) {
			nodes = append(nodes, extensionDropper{n.Conn()})
		}
		client, err := redlock.NewFrom(nodes, &redlock.Options{NodeTimeout: 2 * time.Second})
		require.NoError(t, err)
		defer client.Close()
		const longLived, every = 900, 200 * time.Second
		for i := range longLived {
			lock, err := client.TryAcquire(t.Context(), fmt.Sprint("crowd ", i), 3*every)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: every}))
		}
		time.Sleep(every - time.Millisecond)
		short := mustAcquire(t, client, time.Second)
		require.NoError(t, short.KeepAlive(redlock.KeepAliveOptions{Every: 5 * time.Millisecond}))
		time.Sleep(1900 * time.Millisecond) // the crowd's first extensions are still under way
		require.NoError(t, short.Err())
	})
}

// Locks that have long to live, whose extensions are not answered, do not make one wait
// that has not.
func TestUrgentLocksDoNotWaitForOthers(t *testing.T) {
	withFixture(t, 3, &redlock.Options{NodeTimeout: 700 * time.Millisecond}, func(t *testing.T, c *fixture) {
		const longLived = 600
		for i := range longLived {
			lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("crowd ", i), 30*time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		}
		time.Sleep(10*time.Second - 390*time.Millisecond)
		short := c.held(1200 * time.Millisecond)
		require.NoError(t, short.KeepAlive(redlock.KeepAliveOptions{}))
		time.Sleep(385 * time.Millisecond) // the crowd is due in 5 ms, and the short one in 15
		c.each(func(n *redlocktest.Node) { n.DropReplies(1_000_000) })
		time.Sleep(10 * time.Millisecond)
		c.each(func(n *redlocktest.Node) { n.DropReplies(0) })
		require.Zero(t, c.extended(lockName))
		time.Sleep(1500 * time.Millisecond)
		require.NoError(t, short.Err(), "it was kept alive")
	})
}

// extended returns how many extensions of a key arrived at the first node.
func (c *fixture) extended(key string) (count int) {
	for _, r := range c.nodes[0].Commands() {
		if r.Op == node.OpExtend && r.Key == key {
			count++
		}
	}
	return count
}

// Twenty thousand extensions take longer than this lock has left, and it is the last to ask.
func TestTheLockThatExpiresFirstIsRenewedFirst(t *testing.T) {
	const locks = 20_000 / race.Stride
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		var last *redlock.Lock
		for i := range locks {
			ttl := time.Minute
			if i == locks-1 {
				ttl = 2200 * ms
			}
			lock, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), ttl)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 500 * ms}))
			last = lock
		}
		for _, n := range nodes {
			n.Slow(45 * ms)
		}
		time.Sleep(3 * time.Second)
		require.NoError(t, last.Err())
	})
}
