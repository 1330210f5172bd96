package tests

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// The runtime never shrinks its list of timers, so each case runs in a bubble, which has its
// own list. The owner is fixed because the default contains the host name.
func TestHeldLockCostsAtMostOneKiBAndNoGoroutine(t *testing.T) {
	const locks = 10_000
	for _, keptAlive := range []bool{false, true} {
		t.Run(fmt.Sprint("kept alive ", keptAlive), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := yesClient(t, 5, &redlock.Options{Owner: "worker-1:4711"})
				goroutines := runtime.NumGoroutine()
				var held []*redlock.Lock
				each := heapGrowth(func() {
					held = make([]*redlock.Lock, locks)
					for i := range held {
						lock, err := client.TryAcquire(ctx, fmt.Sprintf("settle:%06d", i), time.Hour)
						require.NoError(t, err)
						if keptAlive {
							require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
						}
						held[i] = lock
					}
				}) / locks
				t.Logf("%d bytes a lock", each)
				require.LessOrEqual(t, each, int64(1024))
				require.LessOrEqual(t, runtime.NumGoroutine(), goroutines+1)
				runtime.KeepAlive(held)
			})
		})
	}
}

// leastAllocated returns the fewest bytes that one of several calls of f allocates. The minimum excludes
// the allocations of other goroutines. Every call must succeed.
func leastAllocated(t *testing.T, calls int, f func() error) uint64 {
	t.Helper()
	var before, after runtime.MemStats
	least := uint64(math.MaxUint64)
	for range calls {
		runtime.ReadMemStats(&before)
		err := f()
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		least = min(least, after.TotalAlloc-before.TotalAlloc)
	}
	return least
}

func TestLookAllocatesNoMoreWhileTheClientHoldsManyLocks(t *testing.T) {
	client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{NodeTimeout: time.Minute})
	allocated := func() uint64 {
		return leastAllocated(t, 20, func() error {
			result, err := client.Look(ctx, lockName)
			if err == nil && !result.Holdings[0].Own {
				return errors.New("the holding is not marked as Own")
			}
			return err
		})
	}
	mustAcquire(t, client, time.Hour)
	alone := allocated()
	_, err := client.TryAcquireAll(ctx, numberedNames(1000), time.Hour)
	require.NoError(t, err)
	assert.Less(t, allocated(), alone*3/2)
}

// The test counts the library's own allocations for an acquisition and a release, without go-redis.
func TestPairOnFiveNodesAllocatesLittle(t *testing.T) {
	client := yesClient(t, 5, &redlock.Options{NodeTimeout: 30 * time.Second})
	each := testing.AllocsPerRun(1000, func() {
		lock, err := client.TryAcquire(ctx, "pair", time.Minute)
		require.NoError(t, err)
		require.NoError(t, lock.Release(ctx))
	})
	t.Logf("%v allocations", each)
	require.LessOrEqual(t, each, 40.0)
}

// This test fails if a change makes the state of an acquisition escape to the heap.
func TestPairOnOneNodeAllocatesFewBytes(t *testing.T) {
	client := yesClient(t, 1, &redlock.Options{Owner: "worker-1:4711"})
	least := leastAllocated(t, 100, func() error {
		lock, err := client.TryAcquire(t.Context(), "pair", time.Hour)
		if err != nil {
			return err
		}
		return lock.Release(t.Context())
	})
	t.Logf("%d bytes", least)
	assert.LessOrEqual(t, least, uint64(2800))
}

// BenchmarkPairWithoutNodes measures the library's own cost of an acquisition and a release, using
// nodes that answer immediately.
func BenchmarkPairWithoutNodes(b *testing.B) {
	client := yesClient(b, 5, nil)
	b.ReportAllocs()
	for b.Loop() {
		lock, err := client.TryAcquire(ctx, "pair", time.Minute)
		if err != nil {
			b.Fatal(err)
		}
		if err := lock.Release(ctx); err != nil {
			b.Fatal(err)
		}
	}
}
