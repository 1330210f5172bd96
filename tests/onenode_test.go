//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/embedded"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// withNetwork runs test in fake time, with count embedded servers behind a network.
func withNetwork(t *testing.T, count int, roundTrip time.Duration, test func(t *testing.T, n *network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(count)
		t.Cleanup(stop)
		test(t, newNetwork(t, servers, roundTrip, 0))
	})
}

// useEverything makes each kind of call once, and shuts the client down. It is idle for pause
// between the calls.
func useEverything(t *testing.T, client *redlock.Client, pause time.Duration) {
	t.Helper()
	const ttl = 30 * time.Second
	ctx := t.Context()
	done := func(call string, err error) {
		t.Helper()
		require.NoError(t, err, call)
		time.Sleep(pause)
	}
	done("Ping", client.Ping(ctx))
	done("RaiseFence", client.RaiseFence(ctx, lockName, 1))

	lock, err := client.TryAcquire(ctx, lockName, ttl)
	done("TryAcquire", err)
	done("Extend", lock.Extend(ctx, ttl))
	_, err = client.Leader(ctx, lockName)
	done("Leader", err)
	for _, err := range client.FollowLeader(ctx, lockName) {
		require.NoError(t, err, "FollowLeader")
		break
	}
	done("Release", lock.Release(ctx))

	lock, err = client.Acquire(ctx, lockName, ttl, redlock.SkipHeld(), redlock.WaitAtMost(time.Minute))
	done("Acquire", err)
	ticket, err := lock.Detach()
	require.NoError(t, err)
	lock, err = client.Resume(ctx, ticket, ttl)
	done("Resume", err)
	ticket, err = lock.Detach()
	require.NoError(t, err)
	done("ReleaseTicket", client.ReleaseTicket(ctx, ticket))

	set, err := client.TryAcquireAll(ctx, []string{"a", "b"}, ttl)
	done("TryAcquireAll", err)
	done("LockSet.Release", set.Release(ctx))

	job, err := once.New(client, "job", once.Day, nil)
	require.NoError(t, err)
	runs := 0
	for range 2 {
		done("once", job.Do(ctx, func(context.Context, once.Period, *redlock.Lock) error {
			runs++
			time.Sleep(2 * ttl)
			return nil
		}))
	}
	assert.Equal(t, 1, runs)
	done("Shutdown", client.Shutdown(ctx))
}

// healthyThroughout returns options whose trace fails the test if a request times out or fails. Many
// calls would hide that behind a retry.
func healthyThroughout(t *testing.T) *redlock.Options {
	return &redlock.Options{Fencing: true, Trace: &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
		assert.NoError(t, h.Err)
	}}}
}

func TestOneNodeWith70MillisecondsOfLatencyFailsNoCall(t *testing.T) {
	for _, pause := range []time.Duration{0, 6 * time.Second} {
		withNetwork(t, 1, 70*time.Millisecond, func(t *testing.T, n *network) {
			useEverything(t, n.client(t, healthyThroughout(t)), pause)
		})
	}
}

func TestAStallOfOneNodeAtAnyCommandFailsNoCall(t *testing.T) {
	for _, pause := range []time.Duration{0, 6 * time.Second} {
		for target, stalled := int64(1), true; stalled; target++ {
			t.Run(fmt.Sprintf("pause %v, command %d", pause, target), func(t *testing.T) {
				withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
					var commands atomic.Int64
					n.setFault(func(p packet) fate {
						if p.toServer && commands.Add(1) == target {
							n.servers[0].Hang()
							time.AfterFunc(300*time.Millisecond, n.servers[0].Resume)
						}
						return fate{}
					})
					stalled = false
					useEverything(t, n.client(t, healthyThroughout(t)), pause)
					stalled = commands.Load() >= target
				})
			})
		}
	}
}

func TestAWaiterOnOneSlowNodeIsWokenByTheRelease(t *testing.T) {
	const roundTrip = 70 * time.Millisecond
	withNetwork(t, 1, roundTrip, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.client(t, nil), time.Hour)
		waiter := n.client(t, healthyThroughout(t))
		time.AfterFunc(time.Minute, func() { assert.NoError(t, lock.Release(t.Context())) })
		var err error
		took := durationOf(func() { _, err = waiter.Acquire(t.Context(), lockName, time.Hour) })
		require.NoError(t, err)
		assert.Less(t, took, time.Minute+10*roundTrip)
	})
}

func TestShutdownDeletesALeftoverKeyOnOneSlowNode(t *testing.T) {
	withNetwork(t, 1, 70*time.Millisecond, func(t *testing.T, n *network) {
		client, server := n.client(t, nil), n.servers[0]
		lock := mustAcquire(t, client, 30*time.Second)
		server.Down()
		require.ErrorIs(t, lock.Release(t.Context()), redlock.ErrNoQuorum)
		server.Up()
		require.NoError(t, client.Shutdown(t.Context()))
		assert.Empty(t, server.Keys())
	})
}

func TestHowLongAHungNodeMayTake(t *testing.T) {
	setTo := func(d time.Duration) redlock.CallOption { return func(o *redlock.Options) { o.NodeTimeout = d } }
	for name, c := range map[string]struct {
		nodes int
		opts  redlock.Options
		call  redlock.CallOption
		ttl   time.Duration
		want  time.Duration
	}{
		"a long TTL":             {nodes: 1, ttl: time.Hour, want: 3 * time.Second},
		"a short TTL":            {nodes: 1, ttl: time.Second, want: 900*time.Millisecond - driftOf(time.Second)},
		"a short ConnectTimeout": {nodes: 1, opts: redlock.Options{ConnectTimeout: nodeTimeout}, ttl: time.Hour, want: 3 * time.Second},
		"another call option":    {nodes: 1, call: redlock.HoldAtLeast(time.Second), ttl: time.Hour, want: 3 * time.Second},
		"two nodes":              {nodes: 2, ttl: time.Hour, want: nodeTimeout},
		"set for the client":     {nodes: 1, opts: redlock.Options{NodeTimeout: nodeTimeout}, ttl: time.Hour, want: nodeTimeout},
		"set for the call":       {nodes: 1, call: setTo(nodeTimeout), ttl: time.Hour, want: nodeTimeout},
		"set to a long time":     {nodes: 1, call: setTo(2 * time.Second), ttl: 4 * time.Second, want: 2 * time.Second},
		"doubled for the call":   {nodes: 1, call: func(o *redlock.Options) { o.NodeTimeout *= 2 }, ttl: time.Hour, want: 2 * nodeTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, c.nodes, 0, func(t *testing.T, n *network) {
				client := n.client(t, &c.opts)
				n.servers[0].Hang()
				var err error
				took := durationOf(func() { _, err = client.TryAcquire(t.Context(), lockName, c.ttl, c.call) })
				assert.ErrorIs(t, err, redlock.ErrNoQuorum)
				assert.Equal(t, c.want, took)
			})
		})
	}
}

func TestTestClientsKeepTheShortTimeoutWithOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(1)
		client := redlocktest.NewClient(t, nodes, nil)
		lock := mustAcquire(t, client, time.Hour)
		nodes[0].Hang()
		assert.Equal(t, nodeTimeout, durationOf(func() { _ = lock.Extend(t.Context(), time.Hour) }))
	})
}

func TestARefusedConnectionToOneNodeFailsAtOnce(t *testing.T) {
	withNetwork(t, 1, 0, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		n.servers[0].Down()
		synctest.Wait()
		var err error
		took := durationOf(func() { _, err = client.TryAcquire(t.Context(), lockName, time.Hour) })
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
		assert.Less(t, took, nodeTimeout)
	})
}

func TestSkipHeldOnOneNodeKeepsItsShortDelay(t *testing.T) {
	withNetwork(t, 1, 0, func(t *testing.T, n *network) {
		mustAcquire(t, n.client(t, nil), time.Hour)
		rival := n.client(t, nil)
		var err error
		took := durationOf(func() { _, err = rival.Acquire(t.Context(), lockName, time.Hour, redlock.SkipHeld()) })
		assert.ErrorIs(t, err, redlock.ErrHeld)
		assert.LessOrEqual(t, took, nodeTimeout*3/2)
	})
}

func TestAHolderLearnsOnTimeThatItsOnlyNodeHangs(t *testing.T) {
	const ttl = 30 * time.Second
	withNetwork(t, 1, 0, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		err := client.Do(t.Context(), lockName, ttl, func(ctx context.Context, _ *redlock.Lock) error {
			n.servers[0].Hang()
			assert.Equal(t, ttl-driftOf(ttl)-time.Second, durationOf(func() { <-ctx.Done() }))
			return nil
		})
		assert.ErrorIs(t, err, redlock.ErrLost)
	})
}

// A muteConn discards what is written to it once isDead is set, as a NAT without an entry does.
type muteConn struct {
	net.Conn
	isDead *atomic.Bool
}

func (c muteConn) Write(b []byte) (int, error) {
	if c.isDead.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// survivesDeadConnection reports whether a lock on one node is kept alive although its connection
// silently dies after the acquisition.
func survivesDeadConnection(t *testing.T, ttl time.Duration, opts redlock.Options) (survives bool) {
	withNetwork(t, 1, 10*time.Millisecond, func(t *testing.T, n *network) {
		var latest atomic.Pointer[atomic.Bool]
		server := n.servers[0].Options()
		server.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := n.dial(ctx, 0)
			isDead := new(atomic.Bool)
			latest.Store(isDead)
			return muteConn{conn, isDead}, err
		}
		client, err := redlock.New([]*redis.Options{server}, &opts)
		require.NoError(t, err)
		defer client.Close()
		lock := mustAcquire(t, client, ttl)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		latest.Load().Store(true)
		time.Sleep(ttl)
		survives = lock.Err() == nil
	})
	return survives
}

func TestOneNodeSurvivesADeadConnectionWhereverTheShortTimeoutDoes(t *testing.T) {
	check := func(ttl time.Duration, opts redlock.Options) {
		t.Helper()
		short := opts
		short.NodeTimeout = nodeTimeout
		require.True(t, survivesDeadConnection(t, ttl, short), "with 50 ms, TTL %v, %+v", ttl, opts)
		assert.True(t, survivesDeadConnection(t, ttl, opts), "TTL %v, %+v", ttl, opts)
	}
	for ttl := 1300 * time.Millisecond; ttl < time.Minute; ttl += ttl / 4 {
		check(ttl, redlock.Options{})
	}
	// These locks have little time left when their renewal is due, although their TTL is long.
	const ttl = 10 * time.Second
	for left := 750 * time.Millisecond; left < 3*time.Second; left += 250 * time.Millisecond {
		check(ttl, redlock.Options{StopMargin: ttl - driftOf(ttl) - 2*left})
		every := redlock.KeepAliveOptions{Every: ttl - driftOf(ttl) - time.Second - left}
		check(ttl, redlock.Options{KeepAlive: every})
		check(ttl, redlock.Options{KeepAlive: every, TCPKeepAlive: time.Hour}) // the connection never counts as idle
	}
}
