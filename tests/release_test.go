package tests

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestCallsOfAnExpiredHolderLeaveTheNextHolderAlone(t *testing.T) {
	for name, act := range map[string]func(t *testing.T, c *fixture, late *redlock.Lock){
		"release": func(t *testing.T, c *fixture, late *redlock.Lock) {
			requireClass(t, redlock.ErrLost, late.Release(t.Context()))
		},
		"release again and again": func(t *testing.T, c *fixture, late *redlock.Lock) {
			for range 3 {
				requireClass(t, redlock.ErrLost, late.Release(t.Context()))
			}
		},
		"extend": func(t *testing.T, c *fixture, late *redlock.Lock) {
			requireClass(t, redlock.ErrLost, late.Extend(t.Context(), time.Minute))
		},
		"keep alive": func(t *testing.T, c *fixture, late *redlock.Lock) {
			requireClass(t, redlock.ErrLost, late.KeepAlive(redlock.KeepAliveOptions{}))
		},
		"acquire": func(t *testing.T, c *fixture, _ *redlock.Lock) {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
		},
		"close": func(t *testing.T, c *fixture, _ *redlock.Lock) {
			require.NoError(t, c.client.Close())
		},
		"shutdown": func(t *testing.T, c *fixture, _ *redlock.Lock) {
			require.NoError(t, c.client.Shutdown(t.Context()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				late := c.held(200 * time.Millisecond)
				time.Sleep(300 * time.Millisecond)
				next := mustAcquire(t, c.contender("next"), 10*time.Second)
				act(t, c, late)
				time.Sleep(time.Second) // lets background work finish
				c.requireStillHeld(next, 9*time.Second)
			})
		})
	}
}

// requireStillHeld fails unless every node has the lock's key with the given remaining TTL, and
// another client cannot acquire the lock.
func (c *fixture) requireStillHeld(lock *redlock.Lock, left time.Duration) {
	c.t.Helper()
	synctest.Wait()
	require.NoError(c.t, lock.Err())
	require.Equal(c.t, len(c.nodes), c.holding(lock))
	c.each(func(n *redlocktest.Node) {
		_, ttl, _ := n.Get(lock.Name())
		assert.Equal(c.t, left, ttl)
	})
	_, err := c.contender("third").TryAcquire(c.t.Context(), lock.Name(), time.Second)
	requireClass(c.t, redlock.ErrHeld, err)
}

// Release is called in time, but the network delivers its deletes after the keys have expired.
func TestAReleaseThatArrivesLateLeavesTheNextHolderAlone(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(200 * time.Millisecond)
		c.each(func(n *redlocktest.Node) { n.DeliverLate(1, 500*time.Millisecond) })
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		c.clean(200 * time.Millisecond)
		next := mustAcquire(t, c.contender("next"), 10*time.Second)
		time.Sleep(2 * time.Second)
		c.requireStillHeld(next, 8*time.Second)
	})
}

func TestReleaseIgnoresThatTheContextEnded(t *testing.T) {
	for name, ended := range map[string]func(ctx context.Context) (context.Context, context.CancelFunc){
		"cancelled": func(ctx context.Context) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			return ctx, cancel
		},
		"deadline": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, -1)
		},
		"in the middle": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, 3*time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Minute)
				c.each(func(n *redlocktest.Node) { n.Slow(5 * time.Millisecond) })
				ctx, cancel := ended(t.Context())
				defer cancel()
				assert.Equal(t, 5*time.Millisecond, durationOf(func() {
					require.NoError(t, lock.Release(ctx))
				}))
				c.clean(0)
			})
		})
	}
}

func TestOnlyOneReleaseSucceeds(t *testing.T) {
	for _, slow := range []time.Duration{0, 5 * time.Millisecond} {
		for _, callers := range []int{2, 50} {
			t.Run(fmt.Sprint(slow, callers), func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					lock := c.held(time.Minute)
					c.each(func(n *redlocktest.Node) { n.Slow(slow) })
					results := make([]error, callers)
					var all sync.WaitGroup
					for i := range results {
						all.Go(func() { results[i] = lock.Release(t.Context()) })
					}
					assert.Equal(t, slow, durationOf(all.Wait))
					succeeded := 0
					for _, err := range results {
						if err == nil {
							succeeded++
							continue
						}
						requireClass(t, redlock.ErrReleased, err)
					}
					assert.Equal(t, 1, succeeded)

					next := mustAcquire(t, c.contender("next"), 10*time.Second)
					requireClass(t, redlock.ErrReleased, lock.Release(t.Context()))
					requireClass(t, redlock.ErrReleased, lock.Extend(t.Context(), time.Minute))
					requireClass(t, redlock.ErrReleased, lock.KeepAlive(redlock.KeepAliveOptions{}))
					requireClass(t, redlock.ErrReleased, lock.Err())
					assert.Equal(t, 3, c.sent(node.OpRelease), "one for each node")
					synctest.Wait()
					assert.Equal(t, 3, c.holding(next))
				})
			})
		}
	}
}

func TestAReleaseThatWasNotConfirmedCanBeRepeated(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Minute)
		c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		require.NoError(t, lock.Release(t.Context()), "the lost reply was to our own delete")
		requireClass(t, redlock.ErrReleased, lock.Release(t.Context()))
		c.clean(0)
	})
}

func TestAReleaseDoesNotWaitForHungNodes(t *testing.T) {
	for _, count := range []int{3, 5} {
		for hung := range count + 1 {
			t.Run(fmt.Sprint(hung, " of ", count), func(t *testing.T) {
				withFixture(t, count, nil, func(t *testing.T, c *fixture) {
					lock := c.held(time.Minute)
					c.each(func(n *redlocktest.Node) { n.Slow(2 * time.Millisecond) })
					for _, n := range c.nodes[:hung] {
						n.Hang()
					}
					start := time.Now()
					err := lock.Release(t.Context())
					if took := time.Since(start); hung <= count/2 {
						require.NoError(t, err)
						assert.Equal(t, 2*time.Millisecond, took)
						mustAcquire(t, c.contender("next"), time.Minute)
						return
					}
					assert.Equal(t, nodeTimeout, time.Since(start))
					q := requireQuorumError(t, redlock.ErrNoQuorum, err)
					assert.GreaterOrEqual(t, timedOut(q), count-count/2)
					for i, n := range q.Nodes {
						assert.Equal(t, i >= hung, n.Vote == node.VoteYes, "%v", n)
					}
					time.Sleep(10 * time.Second)
					c.each((*redlocktest.Node).Resume)
					c.clean(time.Second)
				})
			})
		}
	}
}

// A disconnectedNode stores extensions in n.kept instead of sending them. While n.away is true, the
// node is not ready and its dials hang.
type disconnectedNode struct {
	*redlocktest.Node
	away *atomic.Bool
	kept []*node.Request
}

func (n *disconnectedNode) Ready() bool { return !n.away.Load() }

func (n *disconnectedNode) Connect(ctx context.Context) error {
	if n.away.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (n *disconnectedNode) Send(r *node.Request) {
	if r.Op == node.OpExtend {
		n.kept = append(n.kept, r)
		return
	}
	n.Node.Send(r)
}

// Release must withdraw unsent extensions before it waits for connections. Otherwise they could be
// sent ahead of the delete when the connections return.
func TestAnExtensionThatWaitsForItsConnectionIsWithdrawnByTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var away atomic.Bool
		nodes := make([]*disconnectedNode, 3)
		conns := make([]node.Node, 3)
		for i, n := range redlocktest.Nodes(3) {
			nodes[i] = &disconnectedNode{Node: n, away: &away}
			conns[i] = nodes[i]
		}
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		lock := mustAcquire(t, client, time.Second)
		var all sync.WaitGroup
		all.Go(func() { assert.Error(t, lock.Extend(t.Context(), time.Minute)) })
		synctest.Wait()
		away.Store(true)
		all.Go(func() { assert.NoError(t, lock.Release(t.Context())) })
		synctest.Wait()
		for _, n := range nodes {
			require.Len(t, n.kept, 1)
			n.Node.Send(n.kept[0])
		}
		synctest.Wait()
		for _, n := range nodes {
			assert.Zero(t, n.Count(node.OpExtend))
		}
		all.Wait()
	})
}

// A release may be queued behind an earlier request to a node. An extension that starts
// concurrently must not replace the queued release.
func TestExtensionNeverReplacesTheReleaseThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fixture{t: t, nodes: redlocktest.Nodes(3)}
		moment := &triggerClock{Clock: clock.System()}
		c.client = redlocktest.NewClient(t, c.nodes, &redlock.Options{Clock: moment})
		lock := c.held(time.Hour)
		released := false
		for reading := 1; !released; reading++ { // call Release at each of Extend's clock readings in turn
			c.nodes[2].Slow(20 * time.Millisecond) // keeps the reply to the SET in flight
			lock := mustAcquireName(t, c.client, fmt.Sprint("job ", reading))
			done := false
			moment.at(reading, func() {
				done = true
				assert.NoError(t, lock.Release(context.Background()))
			})
			_ = lock.Extend(t.Context(), time.Hour)
			moment.at(0, nil)
			released = !done
			if released {
				require.Greater(t, reading, 3)
				require.NoError(t, lock.Release(t.Context()))
			}
			c.nodes[2].Slow(0)
			time.Sleep(200 * time.Millisecond)
			assert.Zero(t, c.holding(lock), "released at reading %d", reading)
		}
		require.NoError(t, lock.Release(t.Context()))
	})
}

func mustAcquireName(t *testing.T, client *redlock.Client, name string) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(t.Context(), name, time.Hour)
	require.NoError(t, err)
	return lock
}

// A triggerClock calls a function during one chosen call of Now. See triggerClock.at.
type triggerClock struct {
	clock.Clock
	mu   sync.Mutex
	left int
	do   func()
}

func (c *triggerClock) at(reading int, do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.do = reading, do
}

func (c *triggerClock) Now() time.Duration {
	c.mu.Lock()
	c.left--
	do := c.do
	now := c.left == 0 && do != nil
	c.mu.Unlock()
	if now {
		do()
	}
	return c.Clock.Now()
}

// nodes[2] was a suspect and never got the SET, so it counts as free without a reply.
func TestReleaseNeedsNoReplyFromANodeThatNeverGotTheLock(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		makeRecoveredSuspect(t, c)
		asked := len(c.nodes[2].Commands())
		lock := c.held(time.Hour)
		require.Len(t, c.nodes[2].Commands(), asked, "it was to be left out")
		c.nodes[0].Down()
		c.nodes[1].Slow(2 * time.Millisecond)
		took := durationOf(func() { require.NoError(t, lock.Release(t.Context())) })
		assert.Equal(t, 2*time.Millisecond, took)
	})
}

// nodes[2] was down during the acquisition, so it is known not to have the key. Release must still
// wait for the slower nodes[1], which has the key.
func TestReleaseWaitsForTheNodeThatHasTheLock(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[2].Down()
		lock := c.held(time.Hour)
		c.nodes[2].Up()
		c.nodes[0].Down()
		c.nodes[1].Slow(2 * time.Millisecond)
		took := durationOf(func() { require.NoError(t, lock.Release(t.Context())) })
		assert.Equal(t, 2*time.Millisecond, took)
	})
}

// A process cannot take over a lock by its value. Without a ticket, the successor waits for the
// name, and gets the lock when the holder releases it.
func TestALockIsHandedOverByItsReleaseNotByItsValue(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		first := c.held(time.Minute)
		next := c.contender("next")
		got := make(chan *redlock.Lock)
		go func() {
			lock, err := next.Acquire(t.Context(), lockName, time.Minute)
			assert.NoError(t, err)
			got <- lock
		}()
		time.Sleep(30 * time.Second) // the holder works while the successor waits
		require.NoError(t, first.Release(t.Context()))
		second := <-got
		require.NotNil(t, second)
		require.NoError(t, second.Err())
		requireClass(t, redlock.ErrReleased, first.Err())
		require.NoError(t, second.Release(t.Context()))
	})
}
