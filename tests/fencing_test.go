package tests

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestAFenceIsTheTimeOfDayInMicrosecondsAndGrows(t *testing.T) {
	withFencing(t, 5, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		first := lock.Fence()
		require.Equal(t, time.Now().UnixMicro(), first)
		require.Equal(t, []int64{first, first, first, first, first}, counters(nodes))
		require.NoError(t, lock.Extend(t.Context(), 2*time.Minute))
		require.NoError(t, lock.Release(t.Context()))
		require.Equal(t, first, lock.Fence(), "the store is to refuse it")
		for _, n := range nodes {
			require.Len(t, n.Commands(), 3, "as without fencing")
		}

		second := job(t, client) // in the same microsecond
		require.Equal(t, first+1, second.Fence())
	})
}

func TestWithoutFencingNoCommandNamesACounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		lock := job(t, client)
		nodes[0].Forget()
		require.NoError(t, lock.Extend(t.Context(), time.Minute)) // also repairs nodes[0]
		require.NoError(t, lock.Release(t.Context()))
		require.Zero(t, lock.Fence())
		for _, c := range nodes[0].Commands() {
			require.Equal(t, node.Command{Op: c.Op, Key: "job", Value: c.Value, TTL: c.TTL, Pass: c.Pass}, c.Command)
		}
		require.Zero(t, (*redlock.Lock)(nil).Fence())
		require.Zero(t, new(redlock.Lock).Fence())
		require.ErrorIs(t, client.RaiseFence(t.Context(), "job", 1), redlock.ErrInvalid)
		require.NoError(t, client.Do(t.Context(), fences, time.Minute, func(context.Context, *redlock.Lock) error { return nil }))
	})
}

func TestARefusedAttemptLeavesTheCountersAndTheHolderUnchanged(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Owner: "other"})
		_, err := other.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))
		found, err := client.Look(t.Context(), "job")
		require.NoError(t, err)
		holder, ok := found.Holder()
		require.True(t, ok)
		require.Equal(t, lock.Token(), holder.Token)
	})
}

// A vanishingKeyNode deletes the foreign key right after it has refused an acquisition.
type vanishingKeyNode struct{ *redlocktest.Node }

func (n vanishingKeyNode) Send(r *node.Request) {
	if r.Begin() {
		n.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if r.Op == node.OpAcquire && a.Vote == node.VoteForeign {
				n.Delete(r.Key)
			}
			r.Answer(a)
		}))
	}
}

// The key that blocks an attempt may belong to another attempt that is about to fail. If that key
// is gone by the rollback, ErrHeld would make the caller skip a job that nobody runs.
func TestAKeyThatIsGoneAtTheRollbackIsNotReportedAsAHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []node.Node
		for _, n := range redlocktest.Nodes(3) {
			n.Set("job", strings.Repeat("5", 40)+"/about to fail", time.Minute)
			nodes = append(nodes, vanishingKeyNode{n})
		}
		client, err := redlock.NewFrom(nodes, &redlock.Options{Fencing: true})
		require.NoError(t, err)
		defer client.Close()
		job(t, client)
	})
}

func TestTheFenceAppearsInTracesStringsAndLogs(t *testing.T) {
	var acquired atomic.Int64
	trace := &redlock.Trace{AcquireDone: func(_ context.Context, i redlock.AcquireDoneInfo) { acquired.Store(i.Fence) }}
	withFencing(t, 3, redlock.Options{Trace: trace}, func(t *testing.T, client *redlock.Client, _ []*redlocktest.Node) {
		lock := job(t, client)
		require.Equal(t, lock.Fence(), acquired.Load())
		require.Contains(t, lock.String(), fmt.Sprintf(" fence %d ", lock.Fence()))
		var shown strings.Builder
		slog.New(slog.NewTextHandler(&shown, nil)).Info("work", "lock", lock)
		require.Contains(t, shown.String(), fmt.Sprintf("lock.fence=%d", lock.Fence()))
	})
}

func TestAServerThatIsOutOfMemoryCountsAsFailedWithFencing(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		full := errors.New("OOM command not allowed when used memory > 'maxmemory'")
		nodes[0].Answer(full)
		lock := job(t, client)
		require.NoError(t, lock.Release(t.Context()))
		nodes[1].Answer(full)
		_, err := client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.False(t, quorumError(t, err).Numbers)
	})
}

// A plainNode does not support fencing. It drops the fencing fields of every command.
type plainNode struct{ node.Node }

func (n plainNode) Send(r *node.Request) {
	c := node.Command{Op: r.Op, Key: r.Key, Value: r.Value, TTL: r.TTL}
	if r.Begin() {
		n.Node.Send(node.NewRequest(&c, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	}
}

func TestAYesWithoutAFencingTokenIsANodeFault(t *testing.T) {
	for plain := range 4 {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(3)
			mixed := make([]node.Node, len(nodes))
			for i, n := range nodes {
				if mixed[i] = n; i < plain {
					mixed[i] = plainNode{n}
				}
			}
			client, err := redlock.NewFrom(mixed, &redlock.Options{Fencing: true})
			require.NoError(t, err)
			defer client.Close()
			lock, err := client.Acquire(t.Context(), "job", time.Minute) // must fail instead of waiting
			if plain < 2 {
				require.NoError(t, err)
				require.NoError(t, lock.Extend(t.Context(), time.Minute))
				require.NoError(t, lock.Release(t.Context()))
			} else {
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				require.ErrorContains(t, err, "the node does not support Options.Fencing")
				require.Equal(t, redlock.NodeFaulty, client.Health()[0].State)
			}
			synctest.Wait()
			require.Zero(t, keys(nodes))
		})
	}
}
