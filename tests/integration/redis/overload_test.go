package redis_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// These tests stall their own process on purpose, so they do not use soak.Begin, which
// would report every failure as inconclusive.

// spin runs n CPU-bound goroutines on two processors until the test ends.
func spin(t *testing.T, n int) {
	previous := runtime.GOMAXPROCS(2)
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range n {
		wg.Go(func() {
			for !stop.Load() {
				continue
			}
		})
	}
	t.Cleanup(func() {
		stop.Store(true)
		wg.Wait()
		runtime.GOMAXPROCS(previous)
	})
}

// pairRate acquires and releases distinct locks for 3 s, and returns the number of successful
// acquire-release pairs per second.
func pairRate(ctx context.Context, client *redlock.Client, callers int) (float64, error) {
	var results errorCount
	start := time.Now()
	concurrently(callers, func(i int) {
		arrivals(i, 10*time.Millisecond)()
		for time.Since(start) < 3*time.Second {
			results.add(acquireAndRelease(ctx, client, i))
		}
	})
	return float64(results.total-results.failed) / time.Since(start).Seconds(), results.err()
}

func TestSoakBusyCPUFailsNoCall(t *testing.T) {
	soak.Only(t)
	for _, spinners := range []int{8, 16} {
		t.Run(fmt.Sprint("spinners=", spinners), func(t *testing.T) {
			onPlainAndTLS(t, 5, func(t *testing.T, masters []master, nodes []*redis.Options) {
				client := newClient(t, nodes, nil)
				warm(t, client, "", masters...)
				spin(t, spinners)
				_, err := pairRate(t.Context(), client, 4)
				assert.NoError(t, err)
			})
		})
	}
}

func TestSoakCPUBoundJobKeepsItsLock(t *testing.T) {
	soak.Only(t)
	length := time.Minute
	if testing.Short() {
		length = 15 * time.Second
	}
	onPlainAndTLS(t, 5, func(t *testing.T, masters []master, nodes []*redis.Options) {
		client := newClient(t, nodes, nil)
		warm(t, client, "", masters...)
		assert.NoError(t, client.Do(t.Context(), "job", 10*time.Second, func(ctx context.Context, _ *redlock.Lock) error {
			spin(t, 64)
			select {
			case <-time.After(length):
			case <-ctx.Done():
			}
			return context.Cause(ctx)
		}))
	})
}

func TestSoakOverloadKeepsThroughputAndFailsNoCall(t *testing.T) {
	soak.Only(t)
	onPlainAndTLS(t, 5, func(t *testing.T, masters []master, nodes []*redis.Options) {
		client := newClient(t, nodes, nil)
		warm(t, client, "", masters...)
		measure := func(callers int) float64 {
			rate, err := pairRate(t.Context(), client, callers)
			t.Logf("%d callers: %.0f pairs/s", callers, rate)
			assert.NoError(t, err, "%d callers", callers)
			return rate
		}
		// The median of three rounds tolerates a change in the machine's speed during one of them.
		shares := make([]float64, 3)
		for i := range shares {
			peak := max(measure(128), measure(1280))
			shares[i] = measure(5000) / peak
		}
		assert.GreaterOrEqual(t, median(shares), 0.8, "shares of peak throughput: %.2f", shares)
	})
}
