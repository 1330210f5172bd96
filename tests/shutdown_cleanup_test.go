package tests

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A redialing node has no connection until a given time. Until then, requests time out unsent.
type redialing struct {
	node.Node
	until atomic.Pointer[time.Time]
}

func (n *redialing) drop(redial time.Duration) {
	until := time.Now().Add(redial)
	n.until.Store(&until)
}

func (n *redialing) Ready() bool { return !time.Now().Before(*n.until.Load()) }

func (n *redialing) Connect(ctx context.Context) error {
	if n.Ready() {
		return nil
	}
	select {
	case <-time.After(time.Until(*n.until.Load())):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *redialing) Send(r *node.Request) {
	if n.Ready() {
		n.Node.Send(r)
		return
	}
	time.AfterFunc(r.Timeout, func() { r.Withdraw(node.ErrTimeout) })
}

// disconnectedLock returns a held lock whose client needs the given times to reconnect.
func disconnectedLock(t *testing.T, redials ...time.Duration) (*redlock.Client, *redlock.Lock, []*redlocktest.Node) {
	nodes := redlocktest.Nodes(len(redials))
	conns := make([]node.Node, len(nodes))
	for i, n := range nodes {
		conn := &redialing{Node: n.Conn()}
		conn.drop(0)
		defer conn.drop(redials[i])
		conns[i] = conn
	}
	client, err := redlock.NewFrom(conns, nil)
	require.NoError(t, err)
	return client, mustAcquire(t, client, time.Hour), nodes
}

func TestShutdownDeletesKeysThatACancelledReleaseLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, lock, nodes := disconnectedLock(t, 300*time.Millisecond, 300*time.Millisecond, 500*time.Millisecond)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		requireClass(t, redlock.ErrNoQuorum, lock.Release(cancelled))
		assert.NoError(t, client.Shutdown(t.Context()))
		assert.Zero(t, keys(nodes))
	})
}

func TestShutdownWaitsForAReleaseThatIsReconnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, lock, nodes := disconnectedLock(t, 300*time.Millisecond, 300*time.Millisecond, 300*time.Millisecond)
		var release sync.WaitGroup
		release.Go(func() { assert.NoError(t, lock.Release(t.Context())) })
		synctest.Wait()
		assert.NoError(t, client.Shutdown(t.Context()))
		assert.Zero(t, keys(nodes))
		release.Wait()
	})
}

func TestShutdownReportsKeysThatStillBlockALock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, lock, nodes := disconnectedLock(t, 0, time.Hour, time.Hour)
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		err := client.Shutdown(t.Context())
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
		assert.ErrorContains(t, err, lockName)
		assert.Equal(t, 2, keys(nodes))
	})
}

func TestShutdownRetriesUntilTheLockIsFreeOrTimeIsUp(t *testing.T) {
	const connectTimeout = 5 * time.Second
	for name, tc := range map[string]struct {
		returning      int // how many of the three nodes come back after 3 s
		deadline, took time.Duration
		want           error
	}{
		"all nodes return":    {3, time.Hour, 3 * time.Second, nil},
		"a quorum returns":    {2, time.Hour, 3 * time.Second, nil},
		"a minority returns":  {1, time.Hour, connectTimeout, redlock.ErrNoQuorum},
		"the context is over": {3, time.Second, time.Second, context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Hour)
				synctest.Wait()
				c.each((*redlocktest.Node).Down)
				requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
				for _, n := range c.nodes[:tc.returning] {
					defer time.AfterFunc(3*time.Second, n.Up).Stop()
				}
				ctx, cancel := context.WithTimeout(t.Context(), tc.deadline)
				defer cancel()
				took := durationOf(func() { assert.ErrorIs(t, c.client.Shutdown(ctx), tc.want) })
				assert.GreaterOrEqual(t, took, tc.took)
				assert.LessOrEqual(t, took, tc.took+100*time.Millisecond)
				if tc.want == nil {
					assert.Zero(t, keys(c.nodes[:tc.returning]))
				}
			})
		})
	}
}

// Node 0 fails before the acquisition, so it never has the key. Node 1 fails with the key, which
// would block the lock if node 1 returned alone.
func TestShutdownDoesNotCountAFailedNodeAsFree(t *testing.T) {
	const connectTimeout, outage = 5 * time.Second, 2500 * time.Millisecond
	for name, tc := range map[string]struct {
		returning   int // the node that comes back
		after, took time.Duration
		keysLeft    int
		want        error
	}{
		"the node with the key returns":         {returning: 1, after: outage, took: outage},
		"the other node returns":                {returning: 0, after: outage, took: outage, keysLeft: 1},
		"the other node has returned unnoticed": {returning: 0, keysLeft: 1},
		"no node returns in time":               {returning: 1, after: time.Minute, took: connectTimeout, keysLeft: 1, want: redlock.ErrNoQuorum},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				c.nodes[0].Down()
				lock := c.held(time.Hour)
				synctest.Wait()
				c.nodes[1].Down()
				require.NoError(t, lock.Release(t.Context()), "a quorum is known not to have the key")
				synctest.Wait()
				defer time.AfterFunc(tc.after, c.nodes[tc.returning].Up).Stop()
				synctest.Wait()

				took := durationOf(func() { assert.ErrorIs(t, c.client.Shutdown(t.Context()), tc.want) })
				assert.InDelta(t, tc.took, took, float64(100*time.Millisecond))
				assert.Equal(t, tc.keysLeft, keys(c.nodes))
			})
		})
	}
}

func TestShutdownDoesNotRetryForADeadMinority(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		synctest.Wait()
		c.nodes[0].Down()
		c.nodes[1].Down()
		require.NoError(t, lock.Release(t.Context()))
		assert.Zero(t, durationOf(func() { assert.NoError(t, c.client.Shutdown(t.Context())) }))
	})
}

func TestShutdownGivesAnUnreachableMinorityOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, lock, _ := disconnectedLock(t, 0, 0, time.Hour)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, time.Second, durationOf(func() { assert.NoError(t, client.Shutdown(t.Context())) }))
	})
}

// The Ended hook runs after a lock has stopped being held and before its deletes are sent.
func TestShutdownWaitsForAReleaseThatHasSentNothingYet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan struct{})
		trace := &redlock.Trace{Ended: func(context.Context, redlock.EndedInfo) {
			close(ended)
			time.Sleep(time.Millisecond)
		}}
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: trace})
		go mustAcquire(t, client, time.Hour).Release(t.Context()) //nolint:errcheck // the test checks the keys instead
		<-ended
		assert.NoError(t, client.Shutdown(t.Context()))
		assert.Zero(t, keys(nodes))
	})
}

func TestShutdownDeletesKeysThatAFailedExtensionProlonged(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(10 * time.Second)
		c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
		requireClass(t, redlock.ErrNoQuorum, lock.Extend(t.Context(), time.Hour))
		<-lock.Done()
		margin := lock.Remaining()
		assert.Equal(t, margin, durationOf(func() { assert.NoError(t, c.client.Shutdown(t.Context())) }))
		assert.Zero(t, keys(c.nodes))
	})
}

func TestShutdownAtAnyMomentLeavesNoKeyUnreported(t *testing.T) {
	for yields := range 1000 {
		nodes := redlocktest.Nodes(3)
		opts := &redlock.Options{NodeTimeout: time.Minute, ReleaseOnShutdown: yields < 500}
		client := redlocktest.NewClient(t, nodes, opts)
		var loop sync.WaitGroup
		loop.Go(func() {
			for {
				lock, err := client.TryAcquire(ctx, lockName, time.Hour)
				if err != nil || lock.Release(ctx) != nil {
					return
				}
				runtime.Gosched() // the nodes answer at once, so on one CPU nothing else yields
			}
		})
		for range yields % 50 {
			runtime.Gosched()
		}
		err := client.Shutdown(ctx)
		loop.Wait()
		if err == nil || opts.ReleaseOnShutdown {
			require.NoError(t, err)
			require.Zero(t, keys(nodes))
		} else {
			require.Equal(t, &redlock.LeftError{Names: []string{lockName}}, err)
		}
	}
}
