package redis_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

// batchSize is the documented number of names that a set acquires in one round trip.
const batchSize = 100

func TestOverlappingSetsAreExclusiveAndTheirFencesIncrease(t *testing.T) {
	const names, callers, turns = 5, 6, 20
	onEachLayer(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		opts := patient()
		opts.Fencing, opts.RetryMax = true, 100*time.Millisecond
		var clients []*redlock.Client
		for range 3 {
			clients = append(clients, newClient(t, options(masters), opts))
		}

		var holders [names]atomic.Int32
		var fences [names]atomic.Int64
		concurrently(callers, func(caller int) {
			random := rand.New(rand.NewPCG(1, uint64(caller)))
			for range turns {
				chosen := random.Perm(names)[:1+random.IntN(3)]
				var keys []string
				for _, i := range chosen {
					keys = append(keys, fmt.Sprint("job-", i))
				}
				work := func(_ context.Context, set *redlock.LockSet) error {
					for k, i := range chosen {
						assert.EqualValues(t, 1, holders[i].Add(1), "holders of %s", keys[k])
						defer holders[i].Add(-1)
						fence := set.Lock(keys[k]).Fence()
						assert.Less(t, fences[i].Swap(fence), fence, keys[k])
					}
					time.Sleep(time.Millisecond)
					return nil
				}
				if !assert.NoError(t, clients[caller%len(clients)].DoAll(t.Context(), keys, time.Hour, work, redlock.WaitAtMost(bound))) {
					return
				}
			}
		})

		for _, client := range clients {
			require.NoError(t, client.Shutdown(t.Context()))
		}
		for i := range names {
			for _, m := range masters {
				eventually(t, bound, "the key is deleted", func() bool { return get(m, fmt.Sprint("job-", i)) == "" })
			}
		}
	})
}

func jobNames(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("job-", i))
	}
	return names
}

func TestTheLargestSetIsHeldAndReleased(t *testing.T) {
	functional.run(t, func(t *testing.T, l layer) {
		masters, names := l.start(t, 3), jobNames(10_000/race.Stride)
		set, err := newClient(t, options(masters), patient()).TryAcquireAll(t.Context(), names, time.Hour)
		require.NoError(t, err)
		for _, m := range masters {
			eventually(t, bound, "every key is set", func() bool { return m.Do("DBSIZE") == int64(len(names)) })
		}
		require.NoError(t, set.Release(t.Context()))
		eventuallyClean(t, masters, bound)
	})
}

func TestALargeSetIsKeptAliveWhileANodeHangs(t *testing.T) {
	const batches, ttl, quorumRTT = 3, 10 * time.Second, 8 * time.Millisecond
	fakeTime.run(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		client := settledClient(t, withRTT(t, masters, quorumRTT/4, quorumRTT/2, quorumRTT), nil)
		masters[0].Hang()
		start := time.Now()
		require.NoError(t, client.TryDoAll(t.Context(), jobNames(batches*batchSize), ttl, func(context.Context, *redlock.LockSet) error {
			assert.Equal(t, batches*quorumRTT, time.Since(start))
			time.Sleep(ttl * 3 / 2)
			return nil
		}))
		masters[0].Resume()
		eventuallyClean(t, masters, ttl/2)
	})
}
