//go:build go1.25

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

// Releases, undos and searches leave the counters alone, and so does the mark of MinHold:
// what was given once is never given again.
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
		_, err := client.TryAcquire(t.Context(), "job", time.Minute) // undone, and searched for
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

// A node that has forgotten its counters, or was away when the lock was acquired, learns
// the fence from the next extension, or when it is given the key back.
func TestExtensionsRaiseTheCountersToTheFence(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		nodes[2].Down()
		lock := job(t, client)
		nodes[2].Up()
		nodes[0].Forget()
		nodes[0].Set("job", valueOf(nodes[1]), time.Minute) // only the counter is gone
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

// A quorum may have counted further than all others. If one of its nodes forgot the fence before
// the others learnt it, the next lock could have a smaller one.
func TestAFenceAboveTheProposedValueIsSpreadToAllNodes(t *testing.T) {
	for rounds, apart := range []int64{0, 1} { // unlike numbers need a second round
		withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
			ahead := time.Now().Add(time.Hour).UnixMicro()
			raise(nodes[0], ahead)
			raise(nodes[1], ahead+apart)
			nodes[2].Set("job", "another's", time.Minute) // it gives no number
			lock := job(t, client)
			require.Greater(t, lock.Fence(), ahead+int64(rounds))
			synctest.Wait()
			require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))
		})
	}
}

// All that remembers the fence is gone, and the clock of the next client is a day behind:
// only the store knows, and tells.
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

		nodes[0].Hang() // a quorum is enough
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
