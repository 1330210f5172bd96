package contention

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	v1bca0070 "github.com/quorumlock/redlock/tests/integration/upgrade/testdata/1bca0070"
)

// A client of 1bca0070 expects at most nine grants in another client's turn. With a short RetryMax it
// polls often enough to see more, and moves to another queue node. Later releases allow more
// grants, so they cannot replace 1bca0070 in this test.
func TestAQuietReleasedClientIsServedBesideOverloadedReplicas(t *testing.T) {
	const (
		length = 30 * time.Second
		ttl    = 10 * time.Second
		limit  = 3 * time.Second // longer than a round of the four replicas' turns, which takes over 2 s
	)
	for _, retryMax := range []time.Duration{0, 20 * time.Millisecond, 100 * time.Millisecond, 400 * time.Millisecond} {
		t.Run(fmt.Sprint("RetryMax ", retryMax), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				options := startNodes(t, time.Millisecond, &atomic.Int64{})
				var holders atomic.Int32
				work := func() error {
					assert.EqualValues(t, 1, holders.Add(1), "overlapping holds")
					defer holders.Add(-1)
					time.Sleep(10 * time.Millisecond)
					return nil
				}

				var replicas sync.WaitGroup
				for range 4 {
					replica, err := redlock.New(options, nil)
					require.NoError(t, err)
					t.Cleanup(func() { assert.NoError(t, replica.Close()) })
					replicas.Go(func() {
						share := serve(length, 10*time.Millisecond, func() error {
							return replica.Do(t.Context(), "job", ttl, func(context.Context, *redlock.Lock) error { return work() }, redlock.WaitAtMost(limit))
						})
						t.Logf("a replica served %.1f%%", 100*share)
						assert.Greater(t, share, 0.15, "an equal part of the lock's capacity is 22%")
					})
				}

				quiet, err := v1bca0070.New(options, &v1bca0070.Options{RetryMax: retryMax, WaitLimit: limit})
				require.NoError(t, err)
				t.Cleanup(func() { assert.NoError(t, quiet.Close()) })
				share := serve(length, 250*time.Millisecond, func() error {
					return quiet.Do(t.Context(), "job", ttl, func(context.Context, *v1bca0070.Lock) error { return work() })
				})
				replicas.Wait()

				t.Logf("the quiet client served %.1f%%", 100*share)
				assert.GreaterOrEqual(t, share, 0.99)
			})
		})
	}
}

// serve starts a request at each interval, and returns the share of the requests that succeed.
func serve(length, interval time.Duration, request func() error) float64 {
	var served atomic.Int64
	var running sync.WaitGroup
	requests := int(length / interval)
	for range requests {
		running.Go(func() {
			if request() == nil {
				served.Add(1)
			}
		})
		time.Sleep(interval)
	}

	running.Wait()
	return float64(served.Load()) / float64(requests)
}
