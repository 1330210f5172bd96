package redisnode_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
)

// A group is a node whose Dialer behaves like that of a failover client.
type group struct {
	fixture
	replica *embedded.Node
	master  atomic.Pointer[embedded.Node] // nil while the Sentinels are unreachable
	stuck   atomic.Pointer[chan struct{}] // if set, a dial ignores its context until this is closed
	latency atomic.Int64                  // how long a lookup takes, as a time.Duration
	open    atomic.Int64                  // number of open connections
}

// A groupConn is a connection that knows its server's address.
type groupConn struct {
	net.Conn
	server *embedded.Node
	group  *group
}

func (c groupConn) RemoteAddr() net.Addr { return &net.UnixAddr{Name: c.server.Addr()} }

func (c groupConn) Close() error {
	c.group.open.Add(-1)
	return c.Conn.Close()
}

func (g *group) dial(context.Context, string, string) (net.Conn, error) {
	g.dials.Add(1)
	master := g.master.Load()
	if master == nil {
		return nil, errors.New("all sentinels are unreachable")
	}
	time.Sleep(time.Duration(g.latency.Load()))
	if stuck := g.stuck.Load(); stuck != nil {
		<-*stuck
	}
	conn, err := master.Dial(context.Background())
	if err != nil { // like a net.Dialer, the error has the address
		return nil, &net.OpError{Op: "dial", Addr: &net.UnixAddr{Name: master.Addr()}, Err: err}
	}
	g.open.Add(1)
	return groupConn{conn, master, g}, nil
}

func withGroup(t *testing.T, test func(t *testing.T, g *group)) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(2)
		t.Cleanup(stop)
		g := &group{replica: servers[1]}
		g.server = servers[0]
		g.master.Store(g.server)
		g.Node = newNode(t, &redis.Options{Addr: "FailoverClient", Dialer: g.dial})
		require.NoError(t, g.Connect(t.Context()))
		test(t, g)
	})
}

// use sends a command, and waits for any master check that the command has started.
func (g *group) use(t *testing.T) {
	t.Helper()
	requireVote(t, node.VoteAbsent, g.release("unused", "ours"))
	synctest.Wait()
}

func TestNodeLeavesAnOldMasterThatStillAcceptsWrites(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		waiter := queueBehindHolder(t, &g.fixture, "before")
		g.master.Store(g.replica)
		time.Sleep(time.Second)
		g.use(t)
		require.Len(t, waiter, 1, "the waiter stays on the old master")
		assert.Error(t, requireVote(t, node.VoteQueued, waiter).Err)
		assert.Zero(t, g.open.Load())
		requireVote(t, node.VoteYes, g.acquire("after", "ours"))
		assert.Equal(t, []string{"after"}, g.replica.Keys())
	})
}

func TestNodeLeavesAnOldMasterEvenIfTheNewMasterIsDown(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		g.master.Store(g.replica)
		g.replica.Down()
		time.Sleep(maxMasterAge)

		assert.ErrorIs(t, requireVote(t, node.VoteNotSent, g.acquire("job", "ours")).Err, syscall.ECONNREFUSED)
		assert.Empty(t, g.server.Keys())

		g.replica.Up()
		time.Sleep(time.Second)
		requireVote(t, node.VoteYes, g.acquire("job", "ours"))
		assert.Equal(t, []string{"job"}, g.replica.Keys())
	})
}

const (
	maxMasterAge = 2 * time.Second // after this idle time, a request waits for a check of the master
	masterWait   = 8 * nodeTimeout // the limit of that wait
)

func TestIdleNodeSendsNoRequestToAFormerMaster(t *testing.T) {
	for _, idle := range []time.Duration{maxMasterAge, pingAfter, ttl / 2} {
		for _, op := range []node.Op{node.OpExtend, node.OpRelease, node.OpLook} {
			withGroup(t, func(t *testing.T, g *group) {
				requireVote(t, node.VoteYes, g.acquire("job", "ours"))
				g.master.Store(g.replica)
				g.latency.Store(int64(nodeTimeout * 3 / 4)) // the check and the dial together exceed the timeout
				time.Sleep(idle)

				requireVote(t, node.VoteAbsent, g.send(node.Command{Op: op, Key: "job", Value: "ours", TTL: ttl}))
			})
		}
	}
}

func TestConnectWaitsForASlowSentinelAndTheNewMaster(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		g.master.Store(g.replica)
		g.latency.Store(int64(masterWait - time.Millisecond))
		time.Sleep(maxMasterAge)

		require.False(t, g.Ready())
		require.NoError(t, g.Connect(t.Context()))
		requireVote(t, node.VoteYes, g.acquire("job", "ours"))
		assert.Equal(t, []string{"job"}, g.replica.Keys())
	})
}

func TestWaiterLeavesAFormerMasterBetweenItsPolls(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		waiter := queueBehindHolder(t, &g.fixture, "job")
		g.master.Store(g.replica)
		time.Sleep(maxMasterAge)
		synctest.Wait()

		require.Len(t, waiter, 1, "the waiter stays on the old master")
		assert.Error(t, requireVote(t, node.VoteQueued, waiter).Err)
	})
}

// delay returns how long a command takes.
func (g *group) delay(t *testing.T) time.Duration {
	t.Helper()
	start := time.Now()
	g.use(t)
	return time.Since(start)
}

func TestNodeInSteadyUseNeverWaitsForASentinel(t *testing.T) {
	for _, latency := range []time.Duration{masterWait / 2, 3 * time.Second, 2 * connectTimeout} {
		withGroup(t, func(t *testing.T, g *group) {
			g.latency.Store(int64(latency))
			for range 100 {
				time.Sleep(300 * time.Millisecond)
				assert.Zero(t, g.delay(t), "with a latency of %v", latency)
			}

			g.latency.Store(0)
			time.Sleep(latency) // lets the last dial return
		})
	}
}

func TestHungSentinelsDelayOnlyTheFirstRequest(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		stuck := make(chan struct{})
		g.stuck.Store(&stuck)
		for _, want := range []time.Duration{masterWait, 0, 0} {
			time.Sleep(time.Minute)
			assert.Equal(t, want, g.delay(t))
		}

		// Once the Sentinels are back, an idle node checks first again.
		close(stuck)
		time.Sleep(time.Minute)
		g.master.Store(g.replica)
		time.Sleep(maxMasterAge)
		requireVote(t, node.VoteYes, g.acquire("job", "ours"))
		assert.Equal(t, []string{"job"}, g.replica.Keys())
	})
}

func TestUnreachableSentinelsDelayNoRequest(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		g.master.Store(nil)
		time.Sleep(time.Minute)
		assert.Zero(t, g.delay(t))
	})
}

func TestSubscriptionMovesWithTheConnectionForCommands(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		queueBehindHolder(t, &g.fixture, "before")
		g.Hang()
		g.master.Store(g.replica)
		requireVote(t, node.VoteUnknown, g.acquire("lost", "ours"))
		time.Sleep(maxSilence + nodeTimeout)
		g.use(t)

		waiter := queueBehindHolder(t, &g.fixture, "after")
		holder, _ := g.replica.Get("after")
		passed := requireVote(t, node.VoteYes, g.send(node.Command{Op: node.OpRelease, Key: "after", Value: holder, Pass: true}))
		assert.True(t, passed.Passed)
		requireVote(t, node.VoteYes, waiter)
	})
}

func TestMasterIsCheckedOncePerSecondOfUse(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			g.use(t)
		}
		time.Sleep(time.Hour)
		assert.EqualValues(t, 1+3, g.dials.Load())
		assert.EqualValues(t, 1, g.open.Load())
	})
}

func TestPlainNodeIsNeverCheckedByDialing(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		time.Sleep(time.Second)
		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
		synctest.Wait()
		assert.EqualValues(t, 1, f.dials.Load())
	})
}

func TestNodeKeepsItsMasterWhileTheSentinelsAreUnreachable(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		g.master.Store(nil)
		for range 3 {
			time.Sleep(time.Second)
			g.use(t)
		}
		assert.EqualValues(t, 1+3, g.dials.Load())
	})
}

func TestDialThatIgnoresItsContextDoesNotDisableTheQueue(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		stuck := make(chan struct{})
		g.stuck.Store(&stuck)
		requireVote(t, node.VoteNotSent, g.send(node.Command{Op: node.OpQueue, Key: "job", Value: "waiter", TTL: ttl, Wait: node.MaxWait}))
		g.stuck.Store(nil)
		time.Sleep(connectTimeout)
		queueBehindHolder(t, &g.fixture, "job")

		close(stuck)
		synctest.Wait()
		assert.EqualValues(t, 2, g.open.Load(), "the late connection is closed")
	})
}

// go-redis replaces a hung Sentinel only in a dial that outlasts its timeouts and retries.
func TestOneDialOutlastsTheConnectTimeoutUntilTheNodeIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const replacesAfter = 45 * time.Second
		f := newFixture(t)
		var replaced atomic.Bool
		var running atomic.Int64
		opt := &redis.Options{Addr: "FailoverClient", Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
			running.Add(1)
			defer running.Add(-1)
			if !replaced.Load() {
				select {
				case <-time.After(replacesAfter):
					replaced.Store(true)
				case <-ctx.Done():
				}
			}
			return f.server.Dial(ctx)
		}}
		n, start := newNode(t, opt), time.Now()
		for n.Connect(t.Context()) != nil {
			require.Less(t, time.Since(start), replacesAfter+time.Second)
			require.LessOrEqual(t, running.Load(), int64(10), "dials pile up")
		}

		replaced.Store(false)
		n = newNode(t, opt)
		require.Error(t, n.Connect(t.Context()))
		require.NoError(t, n.Close())
		synctest.Wait()
		assert.Zero(t, running.Load())
	})
}
