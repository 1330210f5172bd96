package redis_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

func TestThreeOfFiveGoneIsNoQuorumAtOnceAndSaysWhichThree(t *testing.T) {
	t.Parallel()
	onLayers(t, testMajorityGone, fakeTime)
}

func TestSoakThreeOfFiveGoneIsNoQuorumAtOnceAndSaysWhichThree(t *testing.T) {
	soak.Only(t)
	onLayers(t, testMajorityGone, realTime)
}

func testMajorityGone(t *testing.T, l layer) {
	masters := l.start(t, 5)
	client := connected(t, masters, l.quick())
	try := func(client *redlock.Client, limit time.Duration) error {
		t.Helper()
		var err error
		l.within(limit, "TryAcquire", func() {
			var lock *redlock.Lock
			lock, err = client.TryAcquire(context.Background(), "job", time.Minute)
			require.Nil(t, lock)
		})
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.NotErrorIs(t, err, redlock.ErrHeld)
		require.NotErrorIs(t, err, context.DeadlineExceeded)
		for _, m := range masters[:3] {
			n := result(t, err, m)
			assert.Error(l.timing, n.Err, "%v", err)
			assert.Contains(t, err.Error(), m.String())
		}
		return err
	}
	for _, m := range masters[:3] {
		m.Hang()
	}
	err := try(client, nodeTimeout)
	for _, m := range masters[:3] {
		assert.ErrorContains(l.timing, result(t, err, m).Err, "timeout")
	}
	// From now on connections are missing, and every attempt waits for them.
	connecting := l.quick().ConnectTimeout + nodeTimeout
	for range 3 {
		_ = try(client, connecting)
	}
	fresh := newClient(t, options(masters), l.quick())
	_ = try(fresh, connecting)
	_ = try(fresh, connecting)

	for _, m := range masters[:3] {
		m.Down() // killed
	}
	for range 3 {
		_ = try(client, nodeTimeout)
	}
	_ = try(newClient(t, options(masters), l.quick()), nodeTimeout)

	for _, m := range masters[:3] {
		m.Up()
	}
	for _, c := range []*redlock.Client{client, fresh} {
		eventually(t, bound, "a quorum is back", func() bool {
			lock, err := c.TryAcquire(context.Background(), "job", time.Minute)
			return err == nil && lock.Release(context.Background()) == nil
		})
	}
	eventuallyClean(t, masters, bound)
}

// timings are how long calls took.
type timings struct{ acquire, extend, release []time.Duration }

func (ts *timings) round(t require.TestingT, client *redlock.Client) {
	start := time.Now()
	lock := acquire(t, client, "job", time.Minute)
	acquired := time.Now()
	require.NoError(t, lock.Extend(context.Background(), time.Minute))
	extended := time.Now()
	require.NoError(t, lock.Release(context.Background()))
	ts.acquire = append(ts.acquire, acquired.Sub(start))
	ts.extend = append(ts.extend, extended.Sub(acquired))
	ts.release = append(ts.release, time.Since(extended))
}

func median[T time.Duration | float64](d []T) T {
	d = slices.Sorted(slices.Values(d))
	return d[len(d)/2]
}

func TestOneHungNodeCostsNothingAfterItsFirstTimeOut(t *testing.T) {
	t.Parallel()
	onLayers(t, testOneHungNode, fakeTime)
}

func TestSoakOneHungNodeCostsNothingAfterItsFirstTimeOut(t *testing.T) {
	soak.Only(t)
	onLayers(t, testOneHungNode, realTime)
}

func testOneHungNode(t *testing.T, l layer) {
	masters := l.start(t, 5)
	client := connected(t, masters, l.quick())
	rounds := 50
	if l.fake { // no noise to average out
		rounds = 3
	}
	var healthy, hung timings
	for range rounds {
		healthy.round(l.timing, client)
	}
	masters[4].Hang()
	defer masters[4].Resume()
	lock := acquire(l.timing, client, "first", time.Minute) // decided without it
	l.within(nodeTimeout, "release", func() { require.NoError(l.timing, lock.Release(context.Background())) })
	time.Sleep(nodeTimeout + 10*time.Millisecond) // its time is out
	for range rounds {
		hung.round(l.timing, client)
	}
	for _, c := range []struct {
		what          string
		healthy, hung []time.Duration
	}{
		{"acquire", healthy.acquire, hung.acquire},
		{"extend", healthy.extend, hung.extend},
		{"release", healthy.release, hung.release},
	} {
		before, after := median(c.healthy), median(c.hung)
		assert.LessOrEqual(l.timing, after, 2*before+2*time.Millisecond, "%s took %v, with a hung node %v", c.what, before, after)
		assert.LessOrEqual(l.timing, slices.Max(c.hung), l.limit(nodeTimeout), c.what)
	}
}

// Waiters for one name go through the lock one after another. What they get while
// a node hangs is measured beside what they get before and after.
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
		for range 2 { // it times out now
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

func TestReleaseDoesNotWaitForAHungNode(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		client, other := connected(t, masters, l.quick()), connected(t, masters, l.quick())
		lock := acquire(t, client, "job", time.Minute)
		eventually(t, bound, "the third node holds the key too", func() bool { return get(masters[2], "job") != "" })
		masters[2].Hang()
		l.within(nodeTimeout, "release", func() { require.NoError(t, lock.Release(context.Background())) })
		next := acquire(t, other, "job", time.Minute)
		for _, m := range masters[:2] {
			require.Equal(t, next.Token(), get(m, "job")[:40])
		}
		require.NoError(t, next.Release(context.Background()))
		masters[2].Resume()
		eventuallyClean(t, masters, bound)
	})
}

// The caller's go-redis options are plain: nothing in them bounds a command in
// less than 5 s.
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

func TestOneBadNodeIsNoObstacle(t *testing.T) {
	bad := map[string]func(t *testing.T, m master, o *redis.Options){
		"refused": func(_ *testing.T, m master, _ *redis.Options) { m.Down() },
		"unresolvable": func(_ *testing.T, _ master, o *redis.Options) {
			o.Dialer = func(context.Context, string, string) (net.Conn, error) {
				return nil, &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: o.Addr, IsNotFound: true}}
			}
		},
		"ends in the middle of a reply": func(t *testing.T, _ master, o *redis.Options) {
			addProxy(t, o).Add(proxy.Fault{Kind: proxy.EOFAfterApply, Commands: []string{"SET"}})
		},
		"slow to connect": func(_ *testing.T, _ master, o *redis.Options) {
			o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
		},
	}
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		for _, n := range []int{3, 5} {
			masters := l.start(t, n)
			for how, spoil := range bad {
				for i, m := range masters {
					opts := options(masters)
					spoil(t, m, opts[i])
					client := newClient(t, opts, &redlock.Options{NodeTimeout: l.timeout(nodeTimeout), ConnectTimeout: bound})
					what := fmt.Sprintf("%s: node %d of %d", how, i+1, n)
					l.within(500*time.Millisecond+nodeTimeout, what, func() {
						lock, err := client.TryAcquire(context.Background(), "job", time.Minute)
						require.NoError(t, err, what)
						require.NoError(t, lock.Extend(context.Background(), time.Minute), what)
						require.NoError(t, lock.Release(context.Background()), what)
					})
					l.within(nodeTimeout, what, func() {
						lock, err := client.TryAcquire(context.Background(), "again", time.Minute)
						require.NoError(t, err, what)
						require.NoError(t, lock.Release(context.Background()), what)
					})
					if how == "refused" {
						m.Up()
					}
					// What the bad node lost is cleaned up afterwards. Until then it may
					// cost the next client a vote, which has another bad node.
					eventuallyClean(t, masters, bound)
				}
			}
		}
	})
}

func TestOneHungAndOneRefusedNodeSlowNobodyDown(t *testing.T) {
	onLayers(t, testHungAndRefusedNode, fakeTime)
}

func TestSoakOneHungAndOneRefusedNodeSlowNobodyDown(t *testing.T) {
	soak.Only(t)
	onLayers(t, testHungAndRefusedNode, realTime)
}

func testHungAndRefusedNode(t *testing.T, l layer) {
	masters := l.start(t, 5)
	client := connected(t, masters, l.quick())
	masters[2].Hang()
	defer masters[2].Resume()
	masters[3].Down()
	goroutines := l.goroutines()

	var mu sync.Mutex
	var took []time.Duration
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			for j := range 2 {
				start := time.Now()
				lock, err := client.TryAcquire(context.Background(), fmt.Sprint("job ", i, j), time.Minute)
				if !assert.NoError(l.timing, err) {
					return
				}
				assert.NoError(l.timing, lock.Extend(context.Background(), time.Minute))
				assert.NoError(l.timing, lock.Release(context.Background()))
				mu.Lock()
				took = append(took, time.Since(start))
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	require.Len(l.timing, took, 100)
	slices.Sort(took)
	assert.LessOrEqual(l.timing, took[len(took)*99/100-1], l.limit(2*nodeTimeout))
	l.goroutinesBack(goroutines+3, nodeTimeout+time.Second) // attempts to connect
}

func TestWithoutNodesThereIsNoQuorumAndAnEnd(t *testing.T) {
	t.Parallel()
	onLayers(t, testNoNodes, fakeTime)
}

func TestSoakWithoutNodesThereIsNoQuorumAndAnEnd(t *testing.T) {
	soak.Only(t)
	onLayers(t, testNoNodes, realTime)
}

func testNoNodes(t *testing.T, l layer) {
	masters := l.start(t, 3)
	opts := l.quick()
	client := connected(t, masters, opts)
	limited := *opts
	limited.Attempts, limited.RetryMax = 3, 20*time.Millisecond
	few := connected(t, masters, &limited)
	fresh := newClient(t, options(masters), opts)
	check := func(how string) {
		t.Helper()
		var wg sync.WaitGroup
		for who, c := range map[string]*redlock.Client{"connected": client, "fresh": fresh} {
			const limit = 500*time.Millisecond + 2*nodeTimeout
			wg.Go(func() {
				var err error
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()
				l.within(limit, how, func() { _, err = c.Acquire(ctx, "job", time.Minute) })
				assert.ErrorIs(l.timing, err, redlock.ErrNoQuorum, "%s, %s", how, who)
				assert.ErrorIs(t, err, context.DeadlineExceeded, "%s, %s", how, who)
				assert.NotErrorIs(t, err, redlock.ErrHeld, "%s, %s", how, who)
				var e *redlock.QuorumError
				if !assert.ErrorAs(l.timing, err, &e) {
					return
				}
				failed := 0
				for _, n := range e.Nodes {
					if n.Err != nil {
						failed++
					}
				}
				assert.GreaterOrEqual(l.timing, failed, 2, "so many rule out a quorum: %s, %s: %v", how, who, err)
			})
		}
		wg.Wait()
		l.within(3*(limited.ConnectTimeout+nodeTimeout+limited.RetryMax), how, func() {
			_, err := few.Acquire(context.Background(), "job", time.Minute)
			require.ErrorIs(t, err, redlock.ErrNoQuorum, how)
			require.NotErrorIs(t, err, redlock.ErrHeld, how)
			assert.Equal(t, 3, strings.Count(fmt.Sprintf("%+v", err), "\n"), "a line for each node: %+v", err)
			assert.NotContains(t, err.Error(), "\n")
		})
	}
	for _, m := range masters {
		m.Hang()
	}
	check("hung")
	masters[0].Down()
	masters[1].Down()
	check("two refused, one hung")
	masters[2].Down()
	check("refused")
}
