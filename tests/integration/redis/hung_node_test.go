package redis_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// This test compares the throughput of many waiters for one lock while a node hangs with the
// throughput before and after the hang.
func TestSoakManyWaitersLoseLittleToAHungNode(t *testing.T) {
	soak.Only(t)
	onLayers(t, testThroughputWithAHungNode, realTime)
}

func testThroughputWithAHungNode(t *testing.T, l layer) {
	masters := l.start(t, 5)
	opts := l.quick()
	opts.RetryMax = 50 * time.Millisecond
	client := connected(t, masters, opts)
	const window, enough = 250 * time.Millisecond, 0.8
	var healthy, hung float64
	for range 5 {
		before := throughput(l.timing, client, window)
		masters[4].Hang()
		for range 2 { // let requests to the hung node time out
			lock := acquire(l.timing, client, "first", time.Minute)
			require.NoError(l.timing, lock.Release(context.Background()))
		}
		time.Sleep(nodeTimeout)
		during := throughput(l.timing, client, window)
		masters[4].Resume()
		warm(t, client, "", masters...)
		after := throughput(l.timing, client, window)
		t.Logf("%d grants, with one hung %d, then %d", before, during, after)
		healthy += float64(before+after) / 2
		hung += float64(during)
	}
	assert.GreaterOrEqual(l.timing, hung, enough*healthy, "grants with a hung node, of those without")
}

// throughput returns how many grants 32 waiters for one name get.
func throughput(t require.TestingT, client *redlock.Client, window time.Duration) int64 {
	var grants atomic.Int64
	var wg sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), window)
	defer cancel()
	for range 32 {
		wg.Go(func() {
			for ctx.Err() == nil {
				lock, err := client.Acquire(ctx, "hot", time.Minute)
				if err != nil {
					if ctx.Err() == nil {
						t.Errorf("Acquire: %v", err)
					}
					return
				}
				grants.Add(1)
				time.Sleep(rand.N(2 * time.Millisecond))
				if err := lock.Release(context.Background()); err != nil {
					t.Errorf("Release: %v", err)
				}
			}
		})
	}
	wg.Wait()
	return grants.Load()
}

// The go-redis options are the defaults, so none of their timeouts is shorter than 5 s.
func TestContextAndNodeTimeoutBoundACommandWhateverTheOptions(t *testing.T) {
	t.Parallel()
	onLayers(t, testCommandTimeouts, fakeTime)
}

func TestSoakContextAndNodeTimeoutBoundACommandWhateverTheOptions(t *testing.T) {
	soak.Only(t)
	onLayers(t, testCommandTimeouts, realTime)
}

func testCommandTimeouts(t *testing.T, l layer) {
	masters := l.start(t, 5)
	plain := options(masters)
	for _, o := range plain {
		o.ContextTimeoutEnabled = false
		o.ReadTimeout, o.WriteTimeout, o.DialTimeout = 5*time.Second, 5*time.Second, 5*time.Second
		o.MaxRetries = 3
	}
	client := newClient(t, plain, &redlock.Options{NodeTimeout: nodeTimeout})
	warm(t, client, "", masters...)

	masters[0].Hang()
	var lock *redlock.Lock
	l.within(nodeTimeout, "acquire with one of five hung", func() { lock = acquire(l.timing, client, "one", time.Minute) })
	l.within(nodeTimeout, "extend", func() { require.NoError(l.timing, lock.Extend(context.Background(), time.Minute)) })
	l.within(nodeTimeout, "release", func() { require.NoError(l.timing, lock.Release(context.Background())) })

	for _, m := range masters[1:] {
		m.Hang()
	}
	cancelled := func() (err error) {
		why := errors.New("the user has left")
		l.within(30*time.Millisecond, "acquire that is cancelled", func() {
			ctx, cancel := context.WithCancelCause(context.Background())
			time.AfterFunc(30*time.Millisecond, func() { cancel(why) })
			_, err = client.TryAcquire(ctx, "job", time.Minute)
		})
		require.ErrorIs(l.timing, err, context.Canceled)
		require.ErrorIs(l.timing, err, why)
		return err
	}
	require.NotErrorIs(t, cancelled(), redlock.ErrNoQuorum, "no node has timed out yet")
	l.within(nodeTimeout, "acquire with all hung", func() {
		_, err := client.TryAcquire(context.Background(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.NotErrorIs(t, err, context.DeadlineExceeded)
	})
	l.within(3*nodeTimeout/2, "acquire with a deadline", func() {
		ctx, cancel := context.WithTimeout(context.Background(), 3*nodeTimeout/2)
		defer cancel()
		_, err := client.Acquire(ctx, "job", time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
	require.ErrorIs(l.timing, cancelled(), redlock.ErrNoQuorum, "cancelled while reconnecting in a known outage")
	for _, m := range masters {
		m.Resume()
	}
	eventuallyClean(t, masters, bound)
}
