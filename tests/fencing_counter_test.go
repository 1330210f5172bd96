package tests

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Releases, rollbacks, cleanup and MinHold markers must leave the counters unchanged, so that no
// fencing token is issued twice.
func TestFencingCountersNeverDecrease(t *testing.T) {
	withFencing(t, 3, redlock.Options{MinHold: 30 * time.Second}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		require.NoError(t, lock.Release(t.Context()))
		value, _, _ := nodes[0].Get("job")
		require.True(t, strings.HasSuffix(value, node.MarkSuffix), value)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))
		time.Sleep(time.Minute)

		nodes[0].Down()
		nodes[1].DropReplies(1)
		_, err := client.TryAcquire(t.Context(), "job", time.Minute) // fails and needs cleanup
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		nodes[0].Up()
		time.Sleep(2 * time.Minute)
		require.Zero(t, keys(nodes))
		after := counters(nodes)
		require.Equal(t, lock.Fence(), after[0])
		require.Greater(t, after[1], lock.Fence())
		require.Equal(t, after[1], after[2])
		require.Greater(t, job(t, client).Fence(), after[1])
	})
}

// A node that has lost its counter, or was down during the acquisition, gets the lock's fencing
// token from the next extension or repair.
func TestExtensionsRaiseTheCountersToTheFence(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		nodes[2].Down()
		lock := job(t, client)
		nodes[2].Up()
		nodes[0].Forget()
		nodes[0].Set("job", valueOf(nodes[1]), time.Minute) // restores the key, but not the counter
		require.Equal(t, []int64{0, lock.Fence(), 0}, counters(nodes))
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		synctest.Wait()
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))
	})
}

func valueOf(n *redlocktest.Node) string {
	value, _, _ := n.Get("job")
	return value
}

// The counters of a quorum may be ahead of all other nodes. If a node of that quorum lost its
// counter before the other nodes had the token, the next lock could get a smaller token.
func TestAFenceAboveTheProposedValueIsSpreadToAllNodes(t *testing.T) {
	for rounds, apart := range []int64{0, 1} { // different counters need a second round
		withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
			ahead := time.Now().Add(time.Hour).UnixMicro()
			raise(nodes[0], ahead)
			raise(nodes[1], ahead+apart)
			nodes[2].Set("job", "another's", time.Minute) // this node issues no token
			lock := job(t, client)
			require.Greater(t, lock.Fence(), ahead+int64(rounds))
			synctest.Wait()
			require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))
		})
	}
}

// All counters are lost and the next client's clock is an hour behind. Only the protected store
// still has the highest token, which the application passes to RaiseFence.
func TestRaiseFenceRepairsLostCounters(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		had := job(t, client).Fence()
		for _, n := range nodes {
			n.Forget()
		}
		behind := clock.NewSkewed(nil)
		behind.StepWall(-time.Hour)
		late := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: behind})
		lock := job(t, late)
		require.Less(t, lock.Fence(), had)
		require.NoError(t, lock.Release(t.Context()))

		nodes[0].Hang() // RaiseFence needs only a quorum
		require.NoError(t, late.RaiseFence(t.Context(), "job", had))
		lock = job(t, late)
		require.Greater(t, lock.Fence(), had)
		require.NoError(t, lock.Release(t.Context()))

		nodes[1].Down()
		err := late.RaiseFence(t.Context(), "job", had)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.ErrorContains(t, err, `redlock: raise "job": no quorum of nodes`)
	})
}

func TestRaiseFenceChecksItsArguments(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		for _, fence := range []int64{-1, 0, redlock.MaxFence - 1<<40 + 1, redlock.MaxFence} {
			require.ErrorIs(t, client.RaiseFence(t.Context(), "job", fence), redlock.ErrInvalid, "%d", fence)
		}
		require.ErrorIs(t, client.RaiseFence(t.Context(), "", 1), redlock.ErrInvalid)
		require.ErrorIs(t, client.RaiseFence(t.Context(), fences, 1), redlock.ErrInvalid)
		require.ErrorIs(t, (*redlock.Client)(nil).RaiseFence(t.Context(), "job", 1), redlock.ErrInvalid)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, client.RaiseFence(cancelled, "job", 1), context.Canceled)
		require.Empty(t, nodes[0].Commands())
		require.NoError(t, client.RaiseFence(t.Context(), "job", redlock.MaxFence-1<<40))
		require.NoError(t, client.Close())
		require.ErrorIs(t, client.RaiseFence(t.Context(), "job", 1), redlock.ErrClosed)
	})
}

func TestTheKeyOfTheCountersIsRefusedAsALockName(t *testing.T) {
	withFencing(t, 3, redlock.Options{KeyPrefix: "locks:"}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		_, err := client.TryAcquire(t.Context(), fences, time.Minute)
		require.ErrorIs(t, err, redlock.ErrInvalid)
		_, err = client.Look(t.Context(), fences)
		require.ErrorIs(t, err, redlock.ErrInvalid)
		_, err = client.TryAcquire(t.Context(), "job", time.Minute, func(o *redlock.Options) { o.Fencing = false })
		require.ErrorIs(t, err, redlock.ErrInvalid)
		require.Empty(t, nodes[0].Commands())

		job(t, client)
		require.Equal(t, "locks:"+fences, nodes[0].Commands()[0].Fences)
	})
}
