package redis_test

import (
	"context"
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

// A reply is lost, or the connection ends in its place, after the server has
// carried out the SET. go-redis by itself would send it again, and report our own
// key as somebody else's.
func TestLostReplyIsNeverHeldByAnother(t *testing.T) {
	t.Parallel()
	onLayers(t, testLostReply, fakeTime, functional)
}

func TestSoakLostReplyIsNeverHeldByAnother(t *testing.T) {
	soak.Only(t)
	onLayers(t, testLostReply, realTime)
}

// dieAfterSet silences a connection once the server has executed the next SET. The reply is lost,
// and so is the script that would delete the key, which the client must then send again.
func dieAfterSet(p *proxy.Proxy) {
	p.Add(proxy.Fault{Kind: proxy.DropReply, Commands: []string{"SET"}, Count: 1})
	p.Add(proxy.Fault{Kind: proxy.DropRequest, Commands: []string{"EVAL", "EVALSHA"}, Count: 1})
}

func testLostReply(t *testing.T, l layer) {
	lose := map[string]func(p *proxy.Proxy){
		"swallowed": dieAfterSet,
		"broken off": func(p *proxy.Proxy) {
			p.Add(proxy.Fault{Kind: proxy.EOFAfterApply, Commands: []string{"SET"}, Count: 1})
		},
	}
	for what, lose := range lose {
		if what == "swallowed" && !l.timed {
			continue // needs a timeout
		}
		for _, c := range []struct{ nodes, lost int }{{1, 1}, {3, 1}, {3, 2}} {
			masters := l.start(t, c.nodes)
			proxies, dialed := proxied(t, masters)
			for _, o := range dialed {
				o.MaxRetries = 3
			}
			client := newClient(t, dialed, l.quick())
			warm(t, client, "", masters...)
			for _, p := range proxies[:c.lost] {
				lose(p)
			}
			l.within(nodeTimeout, what, func() {
				lock, err := client.TryAcquire(context.Background(), "job", time.Minute)
				if err != nil {
					require.Nil(t, lock)
					require.NotErrorIs(t, err, redlock.ErrHeld, "nobody else ever had it: %s, %+v", what, c)
					require.ErrorIs(t, err, redlock.ErrNoQuorum)
					return
				}
				require.NoError(l.timing, lock.Err())
				require.NoError(l.timing, lock.Release(context.Background()))
			})
			eventuallyClean(l.timing, masters, l.limit(nodeTimeout+time.Second))
		}
	}
}

func TestAcquireWithoutAnAnswerIsUndone(t *testing.T) {
	t.Parallel()
	onLayers(t, testUnansweredAcquire, fakeTime)
}

func TestSoakAcquireWithoutAnAnswerIsUndone(t *testing.T) {
	soak.Only(t)
	onLayers(t, testUnansweredAcquire, realTime)
}

func testUnansweredAcquire(t *testing.T, l layer) {
	masters := l.start(t, 3)
	proxies, dialed := proxied(t, masters)
	client := newClient(t, dialed, l.quick())
	warm(t, client, "", masters...)
	for _, p := range proxies[:2] {
		dieAfterSet(p)
	}
	ctx, cancel := context.WithCancel(context.Background())
	l.within(nodeTimeout, "TryAcquire", func() {
		lock, err := client.TryAcquire(ctx, "job", time.Minute)
		require.Nil(l.timing, lock) // after a stall the client repeats the round
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
	})
	cancel() // the undo is not the caller's
	eventuallyClean(l.timing, masters, l.limit(2*nodeTimeout))
	lock := acquire(l.timing, connected(t, masters, l.quick()), "job", time.Minute)
	require.NoError(l.timing, lock.Release(context.Background()))
}

func TestLateReleaseLeavesTheNextHolderAlone(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		a, b := connected(t, masters, patient()), connected(t, masters, patient())
		late, err := a.Acquire(context.Background(), "job", time.Second)
		require.NoError(t, err)
		next, err := b.Acquire(context.Background(), "job", time.Minute)
		require.NoError(t, err)
		before := holders(masters, next) // where the old key had just not expired, there is none
		require.GreaterOrEqual(t, before, 2)
		require.ErrorIs(t, late.Err(), redlock.ErrLost)
		require.ErrorIs(t, late.Release(context.Background()), redlock.ErrLost)
		require.NoError(t, next.Err())
		require.GreaterOrEqual(t, holders(masters, next), before)
		_, err = a.TryAcquire(context.Background(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.NoError(t, next.Release(context.Background()))
		eventuallyClean(t, masters, bound)
	})
}

func TestReleaseAfterTheEndIsOneRoundAndSaysLost(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		client := connected(t, masters, patient())
		for _, ttl := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond} {
			lock, err := client.Acquire(context.Background(), "job", ttl)
			require.NoError(t, err)
			<-lock.Done()
			eventually(t, bound, "it has ended", func() bool { return lock.Remaining() == 0 })
			eventuallyClean(t, masters, bound)
			l.within(nodeTimeout, "release", func() {
				err := lock.Release(context.Background())
				require.ErrorIs(t, err, redlock.ErrLost)
				require.NotErrorIs(t, err, redlock.ErrHeld)
				require.NotErrorIs(t, err, redlock.ErrNoQuorum)
			})
		}
	})
}

func TestReleaseUnderAnEndedContextDeletesTheKeys(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		masters := l.start(t, 3)
		client := connected(t, masters, patient())
		ended, end := context.WithCancel(context.Background())
		defer end()
		expired, cancel := context.WithDeadline(context.Background(), time.Now().Add(-time.Second))
		defer cancel()
		for _, ctx := range []context.Context{ended, expired} {
			lock := acquire(t, client, "job", time.Minute)
			end()
			l.within(nodeTimeout, "release", func() { require.NoError(t, lock.Release(ctx)) })
			eventuallyClean(l.timing, masters, l.limit(nodeTimeout))
		}
	})
}

func TestExtendAndReleaseOfAnExpiredLockSayLost(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		for _, resp := range []int{2, 3} {
			masters := l.start(t, 3)
			opts := options(masters)
			for _, o := range opts {
				o.Protocol = resp
			}
			client := newClient(t, opts, patient())
			warm(t, client, "", masters...)

			// By the clock.
			lock, err := client.Acquire(context.Background(), "job", 200*time.Millisecond)
			require.NoError(t, err)
			eventually(t, bound, "it has ended", func() bool { return lock.Remaining() == 0 })
			require.ErrorIs(t, lock.Extend(context.Background(), time.Minute), redlock.ErrLost)
			require.ErrorIs(t, lock.Release(context.Background()), redlock.ErrLost)
			eventuallyClean(t, masters, bound)

			// By the nodes: they have no such key, while the handle does not know.
			for _, change := range []func(m master){forget, func(m master) { set(m, "job", stranger, time.Minute) }} {
				for _, call := range []func(l *redlock.Lock) error{
					func(l *redlock.Lock) error { return l.Extend(context.Background(), time.Minute) },
					func(l *redlock.Lock) error { return l.Release(context.Background()) },
				} {
					lock := acquire(t, client, "job", time.Minute)
					eventually(t, bound, "all nodes hold it", func() bool { return holders(masters, lock) == 3 })
					for _, m := range masters {
						change(m)
					}
					require.ErrorIs(t, call(lock), redlock.ErrLost, "RESP%d", resp)
					require.Error(t, lock.Err())
					for _, m := range masters {
						require.Contains(t, []string{"", stranger}, get(m, "job"))
						forget(m)
					}
				}
			}
		}
	})
}

// The application's connections are all taken, and nobody waits for them: the
// lock has its own.
func TestTheCallersPoolDoesNotMatter(t *testing.T) {
	t.Parallel()
	onLayers(t, testExhaustedCallerPool, functional)
}

func TestSoakTheCallersPoolDoesNotMatter(t *testing.T) {
	soak.Only(t)
	onLayers(t, testExhaustedCallerPool, realTime)
}

func testExhaustedCallerPool(t *testing.T, l layer) {
	masters := l.start(t, 3)
	opts := make([]*redis.Options, len(masters))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for i, m := range masters {
		o := m.Options()
		o.PoolSize, o.MaxActiveConns, o.MinIdleConns = 1, 1, 1
		o.PoolTimeout = time.Hour
		app := redis.NewClient(o)
		defer app.Close()
		go app.BLPop(ctx, 0, "never")
		eventually(t, bound, "the only connection is taken", func() bool {
			return app.PoolStats().TotalConns == 1 && app.PoolStats().IdleConns == 0
		})
		opts[i] = app.Options()
	}
	client := newClient(t, opts, l.quick())
	var late atomic.Int64
	for range 20 {
		took := l.within(2*nodeTimeout, "acquire and release", func() {
			lock := acquire(l.timing, client, "job", time.Minute)
			require.NoError(l.timing, lock.Release(context.Background()))
		})
		if took > l.timeout(nodeTimeout) {
			late.Add(1)
		}
	}
	assert.Less(l.timing, late.Load(), int64(10))
}
