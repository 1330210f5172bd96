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

func TestLookAllocatesNoMoreWhileTheClientHoldsManyLocks(t *testing.T) {
	client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{NodeTimeout: time.Minute})
	allocated := func() uint64 {
		var before, after runtime.MemStats
		least := uint64(math.MaxUint64) // the minimum excludes other goroutines' allocations
		for range 20 {
			runtime.ReadMemStats(&before)
			result, err := client.Look(ctx, lockName)
			runtime.ReadMemStats(&after)
			require.NoError(t, err)
			require.True(t, result.Holdings[0].Own)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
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

// An acquisition's state stays on the stack only as long as the compiler can prove that nothing retains it.
func TestPairOnOneNodeAllocatesFewBytes(t *testing.T) {
	client := yesClient(t, 1, &redlock.Options{Owner: "worker-1:4711"})
	var before, after runtime.MemStats
	least := uint64(math.MaxUint64) // the minimum excludes other goroutines' allocations
	for range 100 {
		runtime.ReadMemStats(&before)
		lock, acquireErr := client.TryAcquire(t.Context(), "pair", time.Hour)
		releaseErr := lock.Release(t.Context())
		runtime.ReadMemStats(&after)
		require.NoError(t, errors.Join(acquireErr, releaseErr))
		least = min(least, after.TotalAlloc-before.TotalAlloc)
	}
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
