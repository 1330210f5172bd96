package redis_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

func TestKeepAliveHoldsThroughAnOutageShorterThanTheValidity(t *testing.T) {
	t.Parallel()
	onLayers(t, testShortOutage, fakeTime)
}

func TestSoakKeepAliveHoldsThroughAnOutageShorterThanTheValidity(t *testing.T) {
	soak.Only(t)
	onLayers(t, testShortOutage, realTime)
}

func testShortOutage(t *testing.T, l layer) {
	masters := l.start(t, 5)
	const ttl = 3 * time.Second
	var failed, extended atomic.Int64
	opts := l.quick()
	opts.Trace = &redlock.Trace{Extended: func(_ context.Context, i redlock.ExtendedInfo) {
		if i.Err != nil {
			failed.Add(1)
		} else {
			extended.Add(1)
		}
	}}
	client := connected(t, masters, opts)
	lock := acquire(l.timing, client, "job", ttl)
	ctx, cancel := lock.Context(context.Background())
	defer cancel()
	require.NoError(l.timing, lock.KeepAlive(redlock.KeepAliveOptions{Every: 300 * time.Millisecond}))
	eventually(l.timing, bound, "an extension", func() bool { return extended.Load() > 0 })

	for _, m := range masters {
		m.Hang()
	}
	outage := time.Now()
	eventually(l.timing, ttl, "an extension fails", func() bool { return failed.Load() > 0 })
	time.Sleep(time.Second - min(time.Since(outage), time.Second))
	require.NoError(l.timing, lock.Err())
	for _, m := range masters {
		m.Resume()
	}
	before := extended.Load()
	eventually(l.timing, ttl, "extensions again", func() bool { return extended.Load() > before+1 })
	require.NoError(l.timing, lock.Err())
	require.NoError(l.timing, ctx.Err())
	require.NoError(l.timing, lock.Release(context.Background()))
	eventuallyClean(t, masters, bound)
}

// The nodes are cut off the client, not stopped, so that what they hold can be
// seen when the holder learns of the loss.
func TestHolderLearnsOfTheLossBeforeTheKeysRunOut(t *testing.T) {
	t.Parallel()
	onLayers(t, testLossNotification, fakeTime)
}

func TestSoakHolderLearnsOfTheLossBeforeTheKeysRunOut(t *testing.T) {
	soak.Only(t)
	onLayers(t, testLossNotification, realTime)
}

func testLossNotification(t *testing.T, l layer) {
	for _, keepAlive := range []bool{false, true} {
		masters := l.start(t, 5)
		proxies, dialed := proxied(t, masters)
		opts := l.quick()
		client := newClient(t, dialed, opts)
		warm(t, client, "", masters...)
		const ttl = 2 * time.Second
		lock := acquire(l.timing, client, "job", ttl)
		ctx, cancel := lock.Context(context.Background())
		defer cancel()
		eventually(l.timing, ttl, "all nodes hold it", func() bool { return holders(masters, lock) == 5 })
		if keepAlive {
			require.NoError(l.timing, lock.KeepAlive(redlock.KeepAliveOptions{Every: 200 * time.Millisecond}))
			time.Sleep(ttl / 4)
		}
		for _, p := range proxies {
			p.Add(proxy.Fault{Kind: proxy.Blackhole})
		}
		select {
		case <-ctx.Done():
		case <-time.After(l.limit(ttl)):
			require.Fail(l.timing, "the context is alive after the TTL")
		}
		var margin time.Duration // reading the keys takes real time
		if l.fake {
			margin = ttl / 10 // the default StopMargin
		}
		for _, m := range masters {
			require.Greater(l.timing, pttl(m, "job"), margin, "TTL left on %v when the context ended", m)
		}
		l.within(0, "Done after the context has ended", func() { <-lock.Done() })
		require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		require.ErrorIs(t, context.Cause(ctx), redlock.ErrLost)
		require.ErrorIs(t, context.Cause(ctx), lock.Err())
		if keepAlive {
			require.ErrorIs(l.timing, lock.Err(), redlock.ErrNoQuorum, "the last failed extension is the reason")
		}
		require.ErrorIs(t, lock.Extend(context.Background(), ttl), redlock.ErrLost)

		for _, p := range proxies {
			p.Heal()
		}
		_ = lock.Release(context.Background()) // may still be in time to be confirmed
		eventuallyClean(l.timing, masters, l.limit(2*ttl))
	}
}

func holders(masters []master, lock *redlock.Lock) (n int) {
	for _, m := range masters {
		if v := get(m, lock.Name()); v != "" && v[:40] == lock.Token() {
			n++
		}
	}
	return n
}

func TestOutageLongerThanTheValidityLosesTheLock(t *testing.T) {
	t.Parallel()
	onLayers(t, testLongOutage, fakeTime)
}

func TestSoakOutageLongerThanTheValidityLosesTheLock(t *testing.T) {
	soak.Only(t)
	onLayers(t, testLongOutage, realTime)
}

func testLongOutage(t *testing.T, l layer) {
	masters := l.start(t, 5)
	const ttl = 2 * time.Second
	client := connected(t, masters, l.quick())
	lock := acquire(l.timing, client, "job", ttl)
	ctx, cancel := lock.Context(context.Background())
	defer cancel()
	require.NoError(l.timing, lock.KeepAlive(redlock.KeepAliveOptions{}))
	for _, m := range masters {
		m.Hang()
	}
	l.within(ttl, "to learn of the loss", func() { <-ctx.Done() })
	require.ErrorIs(t, context.Cause(ctx), redlock.ErrLost)
	<-lock.Done()
	require.ErrorIs(t, lock.Err(), redlock.ErrLost)
	for _, m := range masters {
		m.Resume()
	}

	// The next lock of the name is kept alive as the first was.
	next, err := client.Acquire(context.Background(), "job", ttl)
	require.NoError(t, err)
	require.NoError(l.timing, next.KeepAlive(redlock.KeepAliveOptions{}))
	time.Sleep(3 * ttl / 2)
	require.NoError(l.timing, next.Err())
	require.ErrorIs(t, lock.Err(), redlock.ErrLost, "a lost handle stays lost")
	require.ErrorIs(t, lock.Release(context.Background()), redlock.ErrLost)
	require.NoError(l.timing, next.Err())
	require.NoError(l.timing, next.Release(context.Background()))
	eventuallyClean(l.timing, masters, l.limit(2*ttl))
}

// Locks are released at random moments of their keep-alive. MONITOR shows that
// nothing of a token is extended after its release, and that no key comes back.
func TestNothingIsExtendedAfterARelease(t *testing.T) {
	onLayers(t, testReleaseStopsKeepAlive, functional)
}

func TestSoakNothingIsExtendedAfterARelease(t *testing.T) {
	soak.Only(t)
	onLayers(t, testReleaseStopsKeepAlive, realTime)
}

func testReleaseStopsKeepAlive(t *testing.T, l layer) {
	masters := l.start(t, 3)
	var extended atomic.Int64
	opts := patient()
	opts.Trace = &redlock.Trace{Extended: func(_ context.Context, i redlock.ExtendedInfo) {
		if i.Err == nil {
			extended.Add(1)
		}
	}}
	client := connected(t, masters, opts)
	logs := monitor(t, masters)
	at := l.workload(100)
	each := 10
	if testing.Short() {
		each = 2
	}
	var wg sync.WaitGroup
	for i := range at {
		wg.Go(func() {
			// A successful extension is recorded by at least two nodes.
			for n := 0; n < each || 2*extended.Load() <= int64(at*each) && n < 20*each; n++ {
				ctx, cancel := context.WithCancel(context.Background())
				if n%10 == 9 { // in the middle of the acquisition
					time.AfterFunc(rand.N(time.Millisecond), cancel)
				}
				lock, err := client.TryAcquire(ctx, fmt.Sprint("job ", i, n/10), time.Minute)
				if err != nil {
					assert.ErrorIs(t, err, context.Canceled)
					cancel()
					continue
				}
				assert.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 10 * time.Millisecond}))
				time.Sleep(rand.N(40 * time.Millisecond))
				assert.NoError(t, lock.Release(context.Background()))
				cancel()
			}
		})
	}
	wg.Wait()
	eventuallyClean(t, masters, bound)
	time.Sleep(100 * time.Millisecond) // ten more extensions would be due
	total := 0
	for i, log := range logs {
		seen := replay(t, masters[i].String(), log.read(), false)
		total += seen.extensions
	}
	eventuallyClean(t, masters, 0)
	require.Greater(t, total, at*each, "too few extensions to prove anything")
}

func TestNothingIsLeftRunningOfManyLocks(t *testing.T) {
	onLayers(t, testManyLocksLeaveNothingRunning, fakeTime)
}

func TestSoakNothingIsLeftRunningOfManyLocks(t *testing.T) {
	soak.Only(t)
	onLayers(t, testManyLocksLeaveNothingRunning, realTime)
}

func testManyLocksLeaveNothingRunning(t *testing.T, l layer) {
	cycles := int64(3000)
	if l.fake {
		cycles = 150
	}
	if testing.Short() {
		cycles /= 10
	}
	masters := l.start(t, 5)
	opts := &redlock.Options{NodeTimeout: time.Second}
	before := l.goroutines()
	client, err := redlock.New(options(masters), opts)
	require.NoError(t, err)
	defer client.Close()
	warm(t, client, "", masters...)
	goroutines := l.goroutines()
	masters[4].Hang()

	var started, lost atomic.Int64
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			for n := started.Add(1); n <= cycles; n = started.Add(1) {
				name, ttl, forgotten := fmt.Sprint("job ", i), time.Minute, n%10 == 0
				if forgotten {
					name, ttl = fmt.Sprint("job ", i, " ", n), 500*time.Millisecond
				}
				lock, err := client.TryAcquire(context.Background(), name, ttl)
				if !assert.NoError(l.timing, err) {
					return
				}
				if forgotten { // by its holder
					<-lock.Done()
					lost.Add(1)
				} else {
					ctx, cancel := lock.Context(context.Background())
					assert.NoError(l.timing, lock.KeepAlive(redlock.KeepAliveOptions{Every: time.Millisecond}))
					time.Sleep(rand.N(2 * time.Millisecond))
					assert.NoError(l.timing, lock.Release(context.Background()))
					<-ctx.Done()
					cancel()
				}
			}
		})
	}
	wg.Wait()
	require.NotZero(l.timing, lost.Load())
	masters[4].Resume()
	l.goroutinesBack(goroutines, opts.NodeTimeout+time.Second)
	require.NoError(t, client.Close())
	l.goroutinesBack(before, opts.NodeTimeout+time.Second)
}
