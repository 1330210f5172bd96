package tests

import (
	"context"
	"errors"
	"net"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/redlocktest"
)

// A dialCase is a client that has not yet connected to its three embedded servers.
type dialCase struct {
	servers []*embedded.Node
	client  *redlock.Client
	hangs   atomic.Bool // dials to the first server hang

	mu      sync.Mutex
	changes map[string][]redlock.NodeState
}

func inDialCase(t *testing.T, configure func(i int, opt *redis.Options), test func(t *testing.T, c *dialCase)) {
	t.Helper()
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		c := &dialCase{servers: servers, changes: map[string][]redlock.NodeState{}}
		nodes := []*redis.Options{servers[0].Options(), servers[1].Options(), servers[2].Options()}
		nodes[0].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			if c.hangs.Load() {
				<-ctx.Done()
			}
			return servers[0].Dial(ctx)
		}
		for i := 0; i < len(nodes) && configure != nil; i++ {
			configure(i, nodes[i])
		}
		var err error
		c.client, err = redlock.New(nodes, &redlock.Options{Trace: &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.changes[h.Node] = append(c.changes[h.Node], h.State)
		}}})
		require.NoError(t, err)
		defer c.client.Close()
		test(t, c)
	})
}

// loseQuorumFor makes dials to the first server hang, and the second server refuse them for d.
func (c *dialCase) loseQuorumFor(d time.Duration) {
	c.hangs.Store(true)
	c.servers[0].Down()
	c.servers[1].Down()
	time.AfterFunc(d, c.servers[1].Up)
	synctest.Wait()
}

func (c *dialCase) changesOf(i int) []redlock.NodeState {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changes[c.servers[i].Addr()]
}

func TestCallsUseAQuorumAsSoonAsItIsBackBesideAHungDial(t *testing.T) {
	const retryWithin = 150 * time.Millisecond
	for name, call := range map[string]func(*redlock.Client, *redlock.Lock) error{
		"Connect": func(c *redlock.Client, _ *redlock.Lock) error { return c.Connect(ctx) },
		"Extend":  func(_ *redlock.Client, l *redlock.Lock) error { return l.Extend(ctx, time.Minute) },
		"Release": func(_ *redlock.Client, l *redlock.Lock) error { return l.Release(ctx) },
		"Acquire": func(c *redlock.Client, _ *redlock.Lock) error {
			_, err := c.Acquire(ctx, "other", time.Minute, redlock.WaitAtMost(4*time.Second))
			return err
		},
		"Look": func(c *redlock.Client, _ *redlock.Lock) error {
			_, err := c.Look(ctx, lockName)
			return err
		},
	} {
		for _, outage := range []time.Duration{200 * time.Millisecond, 3 * time.Second} {
			t.Run(name+" after "+outage.String(), func(t *testing.T) {
				inDialCase(t, nil, func(t *testing.T, c *dialCase) {
					lock := mustAcquire(t, c.client, time.Minute)
					require.NoError(t, lock.Extend(ctx, time.Minute))
					time.Sleep(time.Second) // lets the key reach every node
					c.loseQuorumFor(outage)
					assert.Less(t, durationOf(func() { assert.NoError(t, call(c.client, lock)) }), outage+retryWithin+nodeTimeout)
				})
			})
		}
	}
}

func TestDoKeepsItsLockThroughAShortOutageBesideAHungDial(t *testing.T) {
	inDialCase(t, nil, func(t *testing.T, c *dialCase) {
		require.NoError(t, c.client.Connect(ctx))
		synctest.Wait()
		require.NoError(t, c.client.Do(ctx, lockName, 6*time.Second, func(context.Context, *redlock.Lock) error {
			time.Sleep(1900 * time.Millisecond) // just before the first renewal
			c.loseQuorumFor(200 * time.Millisecond)
			time.Sleep(10 * time.Second)
			return nil
		}))
	})
}

func TestShutdownDeletesKeysOnANodeThatReturnsBesideAHungDial(t *testing.T) {
	inDialCase(t, nil, func(t *testing.T, c *dialCase) {
		require.NoError(t, c.client.Connect(ctx))
		synctest.Wait()
		lock := mustAcquire(t, c.client, time.Minute)
		synctest.Wait()
		c.loseQuorumFor(300 * time.Millisecond)
		ended, cancel := context.WithCancel(ctx)
		cancel()
		require.ErrorIs(t, lock.Release(ended), redlock.ErrNoQuorum)
		assert.Less(t, durationOf(func() { assert.NoError(t, c.client.Shutdown(ctx)) }), 2*time.Second)
		assert.Zero(t, c.servers[1].Len())
	})
}

func TestFailedConnectionsMarkNodesUntilTheyConnect(t *testing.T) {
	var failing atomic.Bool
	refuse := func(i int) error {
		time.Sleep(time.Duration(i) * time.Millisecond) // the last node fails after Connect has lost its quorum
		if failing.Load() {
			return errors.New("no entry")
		}
		return nil
	}
	for name, configure := range map[string]func(int, *redis.Options){
		"dial": func(i int, opt *redis.Options) {
			dial := opt.Dialer
			opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if err := refuse(i); err != nil {
					return nil, err
				}
				return dial(ctx, network, addr)
			}
		},
		"login": func(i int, opt *redis.Options) {
			opt.OnConnect = func(context.Context, *redis.Conn) error { return refuse(i) }
		},
	} {
		failing.Store(true)
		inDialCase(t, configure, func(t *testing.T, c *dialCase) {
			require.ErrorIs(t, c.client.Connect(ctx), redlock.ErrNoQuorum, name)
			for _, h := range c.client.Health() {
				assert.Equal(t, redlock.NodeDown, h.State, name)
				assert.ErrorContains(t, h.Err, "no entry", name)
			}
			failing.Store(false)
			time.Sleep(time.Second)
			require.NoError(t, c.client.Connect(ctx), name)
			time.Sleep(time.Second)
			for i, h := range c.client.Health() {
				assert.Equal(t, redlock.NodeUp, h.State, name)
				assert.Equal(t, []redlock.NodeState{redlock.NodeDown, redlock.NodeUp}, c.changesOf(i), name)
			}
		})
	}
}

func TestADialThatFailsAfterAQuorumHasConnectedMarksItsNode(t *testing.T) {
	inDialCase(t, nil, func(t *testing.T, c *dialCase) {
		c.hangs.Store(true)
		assert.Zero(t, durationOf(func() { require.NoError(t, c.client.Connect(ctx)) }))
		time.Sleep(5 * time.Second)
		assert.Equal(t, []redlock.NodeState{redlock.NodeDown}, c.changesOf(0))
		assert.Empty(t, c.changesOf(1))
	})
}

func TestTheWaitForConnectionsEndsWithTheContext(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Hang)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.Equal(t, time.Second, durationOf(func() {
			_, err := c.client.Acquire(ctx, lockName, time.Minute)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		}))
		assert.Zero(t, c.commands())
	})
}

func TestCallersThatWaitForConnectionsShareOneAttempt(t *testing.T) {
	slowDial := func(_ int, opt *redis.Options) {
		dial := opt.Dialer
		opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			time.Sleep(100 * time.Millisecond)
			return dial(ctx, network, addr)
		}
	}
	inDialCase(t, slowDial, func(t *testing.T, c *dialCase) {
		const callers = 200
		before := runtime.NumGoroutine()
		var wg sync.WaitGroup
		for i := range callers {
			wg.Go(func() {
				_, err := c.client.TryAcquire(t.Context(), strconv.Itoa(i), time.Minute)
				assert.NoError(t, err)
			})
		}
		synctest.Wait()
		assert.Less(t, runtime.NumGoroutine()-before, 2*callers)
		wg.Wait()
	})
}
