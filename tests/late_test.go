//go:build go1.25

package tests

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/race"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// lateYes is a node that carries out the first extension at once and answers it late.
// Later extensions are lost.
type lateYes struct {
	*redlocktest.Node
	extensions atomic.Int32
}

func (n *lateYes) Send(r *node.Request) {
	if r.Op != node.OpExtend {
		n.Node.Send(r)
		return
	}
	if r.Begin() && n.extensions.Add(1) == 1 {
		n.Node.Send(node.NewRequest(r.Command, time.Hour, func(a node.Answer) {
			time.AfterFunc(75*ms, func() { r.Answer(a) })
		}))
	}
}

// A node that has extended a key for a second has not extended it for a minute.
func TestALateYesCountsForItsOwnExtensionOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client, err := redlock.NewFrom([]node.Node{nodes[0], &lateYes{Node: nodes[1]}, &lateYes{Node: nodes[2]}}, nil)
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		lock, err := client.TryAcquire(ctx, "late", time.Second)
		require.NoError(t, err)
		require.ErrorIs(t, lock.Extend(ctx, time.Second), redlock.ErrNoQuorum)
		require.ErrorIs(t, lock.Extend(ctx, time.Minute), redlock.ErrNoQuorum)
		require.Less(t, lock.Remaining(), time.Second)
	})
}

// slowToSend is a node that takes a while to be sent a request, after it has got it.
type slowToSend struct{ node.Node }

func (n slowToSend) Send(r *node.Request) {
	n.Node.Send(r)
	time.Sleep(10 * ms)
}

// The first key may run out a TTL after the first request was sent.
func TestALockCountsFromBeforeItsFirstRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client, err := redlock.NewFrom([]node.Node{slowToSend{nodes[0]}, slowToSend{nodes[1]}, slowToSend{nodes[2]}}, nil)
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		lock, err := client.TryAcquire(ctx, "slow", time.Second)
		require.NoError(t, err)
		_, left, ok := nodes[0].Get("slow")
		require.True(t, ok)
		require.Less(t, lock.Remaining(), left)
		require.NoError(t, lock.Extend(ctx, time.Second))
		_, left, _ = nodes[0].Get("slow")
		require.Less(t, lock.Remaining(), left)
	})
}

// While a node is silent the search for a key learns nothing: the SET may arrive, and begin
// its TTL, after the node has answered again.
func TestASetThatArrivesAfterALongSilenceIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log orphanLog
		client, nodes := log.withOneNodeLeft(t)
		nodes[2].DeliverLate(1, 14*time.Second)
		_, err := client.TryAcquire(ctx, "late", 10*time.Second)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		nodes[2].Hang()
		time.Sleep(11 * time.Second)
		nodes[2].Resume()
		time.Sleep(5 * time.Second)
		require.Equal(t, 1, log.count(redlock.OrphanDeleted))
		require.Zero(t, keys(nodes))
	})
}

// A closing clock closes the client when it is read for the n-th time.
type closingClock struct {
	clock.Clock
	client *redlock.Client
	n      atomic.Int32
}

func (c *closingClock) Now() time.Duration {
	if c.n.Add(-1) == 0 {
		c.client.Close()
	}
	return c.Clock.Now()
}

// Close may come at any moment of an acquisition, also when a quorum has just agreed.
func TestNoLockOutlivesAClientThatIsClosedMeanwhile(t *testing.T) {
	acquired := 0
	for n := int32(1); acquired == 0; n++ {
		synctest.Test(t, func(t *testing.T) {
			c := &closingClock{Clock: clock.System()}
			var err error
			c.client, err = redlock.NewFrom([]node.Node{redlocktest.NewNode("node", nil)}, &redlock.Options{Clock: c})
			require.NoError(t, err)
			require.NoError(t, c.client.Connect(ctx))
			c.n.Store(n)
			lock, err := c.client.TryAcquire(ctx, "job", time.Second)
			switch {
			case c.n.Load() > 0: // it was not read so often
				acquired++
				require.NoError(t, err)
				require.NoError(t, c.client.Close())
			case err != nil:
				require.ErrorIs(t, err, redlock.ErrClosed)
				return
			}
			require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		})
	}
}

// Twenty thousand extensions take longer than this lock has left, and it is the last to ask.
func TestOfManyExtensionsThatOfTheNextLockToBeLostComesFirst(t *testing.T) {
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
