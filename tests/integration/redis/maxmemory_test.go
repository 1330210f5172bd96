package redis_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
)

func setMaxmemory(masters []master, bytes int) {
	for _, m := range masters {
		m.Do("CONFIG", "SET", "maxmemory", bytes)
	}
}

func TestReleaseWithMinHoldSucceedsAtMaxmemory(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 3, process.Config{})
	const minHold = 30 * time.Minute
	client := connected(t, masters, patient())
	lock, err := client.TryAcquire(t.Context(), "job", time.Hour, redlock.HoldAtLeast(minHold))
	require.NoError(t, err)
	eventually(t, bound, "all nodes hold the lock", func() bool { return holders(masters, lock) == 3 })
	value := get(masters[0], "job")

	setMaxmemory(masters, 1)
	require.NoError(t, lock.Release(t.Context()))
	for _, m := range masters {
		eventually(t, bound, "the node has the mark", func() bool { return get(m, "job") == value+node.MarkSuffix })
		require.Positive(t, pttl(m, "job"))
		require.LessOrEqual(t, pttl(m, "job"), minHold)
	}

	setMaxmemory(masters, 0)
	_, err = client.TryAcquire(t.Context(), "job", time.Hour)
	require.ErrorIs(t, err, redlock.ErrHeld)
}

// When a caller of the same client waits, Release sends OpSwap instead of OpRelease.
func TestReleaseToALocalWaiterSucceedsAtMaxmemory(t *testing.T) {
	t.Parallel()
	process.Need(t)
	for _, fencing := range []bool{false, true} {
		t.Run(fmt.Sprint("fencing=", fencing), func(t *testing.T) {
			masters := startServers(t, 3, process.Config{})
			var swapped atomic.Bool
			opts := patient()
			opts.Fencing = fencing
			opts.Trace = &redlock.Trace{Answered: func(i redlock.AnsweredInfo) {
				if i.Op == node.OpSwap {
					swapped.Store(true)
				}
			}}
			client := newClient(t, options(masters), opts)
			// No event signals that the second caller is waiting, so repeat until a release finds
			// it.
			eventually(t, bound, "a release is sent as a swap", func() bool {
				releaseBeforeWaiterAtMaxmemory(t, client, masters)
				return swapped.Load()
			})
		})
	}
}

func releaseBeforeWaiterAtMaxmemory(t *testing.T, client *redlock.Client, masters []master) {
	t.Helper()
	lock, err := client.Acquire(t.Context(), "job", time.Hour)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if next, err := client.Acquire(ctx, "job", time.Hour); err == nil {
			_ = next.Release(ctx)
		}
	}()
	defer func() {
		cancel()
		<-done
		setMaxmemory(masters, 0)
	}()
	setMaxmemory(masters, 1)
	require.NoError(t, lock.Release(t.Context()))
	eventually(t, bound, "no node holds the lock", func() bool { return holders(masters, lock) == 0 })
}
