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
)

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
