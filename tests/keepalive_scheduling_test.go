package tests

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Locks that were acquired together are due for renewal together. If all their extensions were sent
// at once, they would queue for longer than NodeTimeout.
func TestConcurrentRenewalsAreLimited(t *testing.T) {
	const limit = 512
	locks := sampling.Load(3000)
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
		time.Sleep(1010 * ms) // the first renewals are in flight
		require.NoError(t, client.Close())
		for _, lock := range held {
			require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		}
	}) // synctest fails the test if a goroutine is left
}

// An extensionDropper drops the extensions of all keys that start with "crowd".
type extensionDropper struct{ node.Node }

func (n extensionDropper) Send(r *node.Request) {
	if r.Op != node.OpExtend || !strings.HasPrefix(r.Key, "crowd") {
		n.Node.Send(r)
	}
}

// Some renewal slots are reserved for locks that are about to expire. When an urgent renewal
// finishes, its slot must not go to one of the many ordinary renewals that are waiting.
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
		time.Sleep(1900 * time.Millisecond) // the long-lived locks' renewals are still in flight
		require.NoError(t, short.Err())
	})
}

// Unanswered renewals of long-lived locks must not delay the renewal of a lock that is about to
// expire.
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
		time.Sleep(385 * time.Millisecond) // the long-lived locks are due in 5 ms, the short one in 15 ms
		c.each(func(n *redlocktest.Node) { n.DropReplies(1_000_000) })
		time.Sleep(10 * time.Millisecond)
		c.each(func(n *redlocktest.Node) { n.DropReplies(0) })
		require.Empty(t, c.extensionTimes(time.Now()))
		time.Sleep(1500 * time.Millisecond)
		require.NoError(t, short.Err(), "it was kept alive")
	})
}

// The last lock has a short TTL, and would expire if it had to wait for the renewals of all other
// locks.
func TestTheLockThatExpiresFirstIsRenewedFirst(t *testing.T) {
	sampling.SkipIfReduced(t)
	locks := sampling.Load(20_000)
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
