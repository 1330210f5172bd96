package tests

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// keepsLock reports whether a lock on one node is kept alive although fault begins with its first renewal.
func keepsLock(t *testing.T, fault oneNodeFault, ttl time.Duration, opts redlock.Options) (kept bool) {
	withNetwork(t, 1, 10*time.Millisecond, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.client(t, &opts), ttl)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		n.beginAtOnce(fault)
		time.Sleep(2 * ttl)
		kept = lock.Err() == nil
	})
	return kept
}

func TestOneNodeSurvivesADeadConnectionWhereverTheShortTimeoutDoes(t *testing.T) {
	check := func(ttl time.Duration, opts redlock.Options) {
		t.Helper()
		short := opts
		short.NodeTimeout = nodeTimeout
		require.True(t, keepsLock(t, deadConnection, ttl, short), "with 50 ms, TTL %v, %+v", ttl, opts)
		assert.True(t, keepsLock(t, deadConnection, ttl, opts), "TTL %v, %+v", ttl, opts)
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

func TestOneNodeKeepsALockThroughAnOutageThatEndsShortlyBeforeTheLoss(t *testing.T) {
	for ttl := time.Second; ttl < time.Minute; ttl += ttl / 4 {
		left := ttl - driftOf(ttl) - min(ttl/10, time.Second) - ttl/3 // when the first renewal is due
		assert.True(t, keepsLock(t, stall(left-150*time.Millisecond), ttl, redlock.Options{}), "a stall, TTL %v", ttl)
		assert.True(t, keepsLock(t, partition(left-150*time.Millisecond), ttl, redlock.Options{}), "a partition, TTL %v", ttl)
	}
}

func TestOneNodeKeepsALockAlthoughEveryRenewalFindsADeadConnection(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 30 * time.Second} {
		withNetwork(t, 1, 10*time.Millisecond, func(t *testing.T, n *network) {
			lock := mustAcquire(t, n.client(t, &redlock.Options{Trace: &redlock.Trace{
				Extended: func(_ context.Context, info redlock.ExtendedInfo) {
					if info.Err == nil {
						n.beginAtOnce(deadConnection)
					}
				},
			}}), ttl)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			time.Sleep(10 * ttl)
			requireKeyOutlasts(t, n, lock)
		})
	}
}

func TestOneNodeIsUsedAgainSoonAfterALongPartition(t *testing.T) {
	for name, c := range map[string]struct {
		use    func(t *testing.T, n *network, client *redlock.Client, held *redlock.Lock)
		within time.Duration
	}{
		// The partition may swallow a delete in its last moment. That costs one timeout, as the manual says
		// of a connection that dies in use, and then a new dial.
		"cleanup": {within: oneNodeTimeout + 50*time.Millisecond, use: func(t *testing.T, n *network, _ *redlock.Client, held *redlock.Lock) {
			require.ErrorIs(t, held.Release(t.Context()), redlock.ErrNoQuorum)
			for n.servers[0].Len() > 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}},
		"a waiter, which also backs off": {within: 2500 * time.Millisecond, use: func(t *testing.T, _ *network, client *redlock.Client, _ *redlock.Lock) {
			_, err := client.Acquire(t.Context(), "other", time.Minute)
			require.NoError(t, err)
		}},
	} {
		for length := 3 * time.Second; length < 8*time.Second; length += 370 * time.Millisecond {
			withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
				client := n.client(t, nil)
				held := mustAcquire(t, client, time.Minute)
				n.beginAtOnce(partition(length))
				assert.Less(t, durationOf(func() { c.use(t, n, client, held) }), length+c.within, name)
			})
		}
	}
}

func TestALockThatASlowNodeGrantsCanBeKeptAlive(t *testing.T) {
	withNetwork(t, 1, 800*time.Millisecond, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.client(t, nil), 2*time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
		time.Sleep(time.Minute)
		requireKeyOutlasts(t, n, lock)
	})
}

// A forwardingNode is a wrapper that passes on nothing but the command and its timeout.
type forwardingNode struct{ node.Node }

func (f forwardingNode) Send(r *node.Request) {
	if r.Begin() {
		f.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	}
}

// wrappedClient returns a connected client whose only node is a forwardingNode.
func (n *network) wrappedClient(t *testing.T) *redlock.Client {
	server := n.servers[0].Options()
	server.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return n.dial(ctx, 0) }
	inner := redisnodetest.New(server)
	redisnode.SetPatient([]node.Node{inner}, true) // the client cannot reach a wrapped node
	require.NoError(t, inner.Connect(t.Context()))

	client, err := redlock.NewFrom([]node.Node{forwardingNode{inner}}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestAWrappedOnlyNodeReplacesADeadConnection(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.wrappedClient(t), time.Second)
		n.beginAtOnce(deadConnection)
		require.NoError(t, lock.Extend(t.Context(), time.Second))
	})
}

func TestASlowOnlyNodeGetsFewDials(t *testing.T) {
	// There is one dial within the timeout, and at most one per second after it.
	for name, c := range map[string]struct {
		fault oneNodeFault
		dials int64
	}{
		"latency":                          {fault: addedLatency(600 * time.Millisecond), dials: 1},
		"a stall":                          {fault: stall(1400 * time.Millisecond), dials: 1},
		"paused writes":                    {fault: pausedWrites(1400 * time.Millisecond), dials: 1},
		"a stall beyond the timeout":       {fault: stall(2400 * time.Millisecond), dials: 2},
		"writes paused beyond the timeout": {fault: pausedWrites(2900 * time.Millisecond), dials: 2},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
				client := n.client(t, &redlock.Options{Polling: true}) // a queue would need a connection of its own
				n.beginAtOnce(c.fault)

				var callers sync.WaitGroup
				for i := range 30 {
					callers.Go(func() {
						_, err := client.TryAcquire(t.Context(), fmt.Sprint(i), time.Minute)
						assert.NoError(t, err)
					})
					time.Sleep(130 * time.Millisecond)
				}
				callers.Wait()
				assert.Equal(t, 1+c.dials, n.dials.Load())
			})
		})
	}
}

func TestAHungOnlyNodeNeverHasMoreThanThreeConnectionsOfAClient(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		require.NoError(t, mustAcquire(t, client, 10*time.Second).KeepAlive(redlock.KeepAliveOptions{}))
		n.servers[0].Hang()

		var callers sync.WaitGroup
		for i := range 300 {
			callers.Go(func() {
				_, err := client.TryAcquire(t.Context(), fmt.Sprint(i), 2*time.Second)
				assert.ErrorIs(t, err, redlock.ErrNoQuorum)
			})
			time.Sleep(100 * time.Millisecond)
			synctest.Wait()
			require.LessOrEqual(t, n.dials.Load()-n.hangUps.Load(), int64(3))
		}
		callers.Wait()
		assert.LessOrEqual(t, n.dials.Load(), int64(45), "one per second, and a few before the lock is lost")
	})
}

func TestASlowPingKeepsTheOnlyWorkingConnection(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		time.Sleep(time.Minute)
		n.setFault(func(p packet) fate { return fate{delay: 400 * time.Millisecond, cut: p.conn > 1} })
		requireKeyOutlasts(t, n, mustAcquire(t, client, time.Minute))
	})
}

func TestACommandThatIsNotRepeatedWaitsForItsSlowConnection(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		ticket, err := mustAcquire(t, client, time.Minute).Detach()
		require.NoError(t, err)

		n.beginAt(2, slowConnection(300*time.Millisecond)) // the exchange follows the check
		_, err = client.Resume(t.Context(), ticket, time.Minute)
		require.NoError(t, err)

		n.beginAtOnce(slowConnection(900 * time.Millisecond))
		_, err = client.TryAcquire(t.Context(), "other", time.Minute, func(o *redlock.Options) { o.NodeTimeout = time.Second })
		require.NoError(t, err)
	})
}

func TestACallWithItsOwnTimeoutOutlastsPausedWritesOnAWrappedNode(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.wrappedClient(t)
		n.beginAtOnce(pausedWrites(1400 * time.Millisecond))
		_, err := client.TryAcquire(t.Context(), lockName, time.Minute, func(o *redlock.Options) { o.NodeTimeout = 2 * time.Second })
		require.NoError(t, err)
	})
}

func TestAHungWrappedNodeIsAnOutageAfterItsTimeout(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.wrappedClient(t)
		n.servers[0].Hang()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := client.Acquire(ctx, lockName, time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
	})
}

func TestADelayedSetDoesNotBringAReleasedKeyBack(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		n.beginAtOnce(slowConnection(700 * time.Millisecond))
		require.NoError(t, mustAcquire(t, client, time.Minute).Release(t.Context()))
		require.NoError(t, client.Shutdown(t.Context()))

		time.Sleep(time.Second)
		assert.Empty(t, n.servers[0].Keys())
	})
}

// A lingerConn reports the calls of SetLinger.
type lingerConn struct {
	net.Conn
	calls chan<- int
}

func (c lingerConn) SetLinger(seconds int) error {
	c.calls <- seconds
	return nil
}

func TestTheKernelDoesNotRetransmitOnAnOvertakenConnection(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		lingers := make(chan int, 10)
		server := n.servers[0].Options()
		server.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := n.dial(ctx, 0)
			return lingerConn{conn, lingers}, err
		}
		client, err := redlock.New([]*redis.Options{server}, nil)
		require.NoError(t, err)
		defer client.Close()

		n.beginAt(1, deadConnection)
		mustAcquire(t, client, time.Minute)
		require.Len(t, lingers, 1)
		assert.Zero(t, <-lingers)
	})
}

func TestShortStallsOpenNoConnection(t *testing.T) {
	withNetwork(t, 1, time.Millisecond, func(t *testing.T, n *network) {
		useLock(t, n, 3*time.Second, func(string) { n.beginAtOnce(stall(120 * time.Millisecond)) })
		assert.EqualValues(t, 1, n.dials.Load())
	})
}

func TestTheDialsThatAHungServerAcceptsDoNotPostponeATimeout(t *testing.T) {
	withNetwork(t, 1, 0, func(t *testing.T, n *network) {
		n.servers[0].Hang()
		server := redisnodetest.New(n.servers[0].Options())
		redisnode.SetPatient([]node.Node{server}, true)
		defer server.Close()

		answer := make(chan node.Answer, 1)
		server.Send(node.NewRequest(&node.Command{Op: node.OpLook, Key: lockName}, oneNodeTimeout, func(a node.Answer) { answer <- a }))
		assert.Equal(t, oneNodeTimeout, durationOf(func() { assert.ErrorIs(t, (<-answer).Err, node.ErrTimeout) }))
	})
}
