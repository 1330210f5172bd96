package tests

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

func TestAfterACallerGivesUpTheClientPrefersCallersWithTimeLeft(t *testing.T) {
	for patience, want := range map[time.Duration][]int{time.Second: {3, 2}, time.Minute: {1, 2, 3}} {
		withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
			holder := mustAcquire(t, c.client(t, nil), time.Minute)
			first, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()

			var all sync.WaitGroup
			client := c.client(t, nil)
			c.queue(first, t, &all, 1, client, 0)
			c.queue(t.Context(), t, &all, 2, client, 0)
			time.Sleep(900 * time.Millisecond)
			c.queue(t.Context(), t, &all, 3, client, 0)
			time.Sleep(100 * time.Millisecond)
			require.NoError(t, holder.Release(t.Context()))
			all.Wait()

			assert.Equal(t, want, c.order, "the first caller waits for %v", patience)
			c.assertNothingLeft(t)
		})
	}
}

func TestAHoldThatOutlastsTheDeadlineOfAcquireCountsAsGivingUp(t *testing.T) {
	for _, test := range []struct {
		name        string
		cancelEarly bool
		want        []int
	}{
		{name: "the deadline passes during the hold", want: []int{3, 2}},
		{name: "the context only limited the wait", cancelEarly: true, want: []int{2, 3}},
	} {
		t.Run(test.name, func(t *testing.T) {
			withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
				holder := mustAcquire(t, c.client(t, nil), time.Minute)
				time.AfterFunc(time.Second, func() { assert.NoError(t, holder.Release(t.Context())) })

				var all sync.WaitGroup
				client := c.client(t, nil)
				all.Go(func() {
					time.Sleep(100 * time.Millisecond)
					c.queue(t.Context(), t, &all, 2, client, 0)
					time.Sleep(time.Second)
					c.queue(t.Context(), t, &all, 3, client, 0)
				})

				ctx, cancel := context.WithTimeout(t.Context(), 1100*time.Millisecond)
				defer cancel()
				lock, err := client.Acquire(ctx, lockName, time.Minute)
				require.NoError(t, err)
				if test.cancelEarly {
					cancel()
				}

				time.Sleep(200 * time.Millisecond)
				require.NoError(t, lock.Release(t.Context()))
				all.Wait()
				assert.Equal(t, test.want, c.order)
			})
		})
	}
}

// The workers keep the client's wait list from ever becoming empty. In arrival order, a request waits
// for at most two of their holds, which is within its limit.
func TestOneCancelledRequestDoesNotStarveLaterRequests(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		load := newLockLoad(t, 45*time.Second)
		client := c.client(t, nil)
		for range 2 {
			load.startWorker(client, worker{hold: 850 * time.Millisecond}, &atomic.Int64{})
		}

		request, disconnect := context.WithCancel(t.Context())
		defer disconnect()
		err := client.Do(request, lockName, 10*time.Second, func(ctx context.Context, _ *redlock.Lock) error {
			disconnect()
			return ctx.Err()
		})
		require.ErrorIs(t, err, context.Canceled)

		time.Sleep(15 * time.Second) // more than five times that request's wait
		counts := load.startService(client, handler(1))
		load.running.Wait()

		assert.Equal(t, counts.requests.Load(), counts.served.Load())
	})
}

func TestOverloadDoesNotWasteTheTurnsOfAService(t *testing.T) {
	sampling.SkipIfReduced(t)
	for _, kind := range limitKinds {
		t.Run(string(kind), func(t *testing.T) {
			// servedAt counts from when the oldest requests are expiring, until new requests stop.
			servedAt := func(perSecond float64) (served float64) {
				withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
					load := newLockLoad(t, 8*time.Second)
					load.startWorkers(c.client)
					s := service{perSecond: perSecond, hold: 10 * time.Millisecond, limit: time.Second, limitedBy: kind}
					served = load.servedAfter(3*time.Second, load.startService(c.client(t, nil), s))
				})
				return served
			}

			moderate := servedAt(50)
			assert.Greater(t, moderate, 75.0, "at least four turns of about 20 requests")
			assert.GreaterOrEqual(t, servedAt(1000), 0.8*moderate)
		})
	}
}

func TestOverloadLeavesEachRequestTimeForItsWork(t *testing.T) {
	for _, kind := range limitKinds {
		for _, hold := range []time.Duration{100 * time.Millisecond, 700 * time.Millisecond} {
			withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
				const warmUp = 4 * time.Second
				load := newLockLoad(t, warmUp+30*hold)
				s := service{perSecond: 50, hold: hold, limit: time.Second, limitedBy: kind}
				served := load.servedAfter(warmUp, load.startService(c.client(t, nil), s))

				assert.GreaterOrEqual(t, served, 27.0, "%s: there is time for 30 holds of %v", kind, hold)
			})
		}
	}
}

// Only the caller that holds the first name waits for the second, so no caller can inherit its place.
func TestOverloadLeavesASetTimeToWaitForItsOtherNames(t *testing.T) {
	withQueueCase(t, 3, func(t *testing.T, c *queueCase) {
		load := newLockLoad(t, 30*time.Second)
		load.startWorkers(c.client)
		s := handler(20)
		s.limitedBy = bySet
		served := load.servedAfter(10*time.Second, load.startService(c.client(t, nil), s))

		assert.GreaterOrEqual(t, served, 19.0, "each client has about 21 turns")
	})
}
