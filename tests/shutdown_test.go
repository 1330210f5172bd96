package tests

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Shutdown interrupts acquisitions in progress, and deletes their keys before it returns.
func TestShutdownDuringAnAcquisitionLeavesNothing(t *testing.T) {
	for _, slow := range []time.Duration{0, 5 * time.Millisecond, 30 * time.Millisecond} {
		for after := time.Duration(0); after < 2*slow+time.Millisecond; after += slow/3 + time.Microsecond {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				c.each(func(n *redlocktest.Node) { n.Slow(slow) })
				client := c.contender("stopped")
				ended := make(chan error)
				go func() {
					lock, err := client.Acquire(context.Background(), lockName, time.Hour, func(o *redlock.Options) { o.ReleaseOnShutdown = true })
					if err == nil {
						assert.NotNil(t, lock)
					}
					ended <- err
				}()
				time.Sleep(after)
				require.NoError(t, client.Shutdown(t.Context()))
				if err := <-ended; err != nil {
					requireClass(t, redlock.ErrClosed, err)
					assert.ErrorContains(t, err, lockName, "it names the lock")
				}
				c.each(func(n *redlocktest.Node) { n.Slow(0); assert.Zero(t, n.Len(), "after %v of %v", after, slow) })
			})
		}
	}
}

func TestShutdownInterruptsAWaiterWithErrClosed(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("holder", time.Hour, c.nodes...)
		ended := make(chan error)
		go func() {
			_, err := c.client.Acquire(context.Background(), lockName, time.Hour)
			ended <- err
		}()
		synctest.Wait()
		require.NoError(t, c.client.Shutdown(t.Context()))
		err := <-ended
		requireClass(t, redlock.ErrClosed, err)
		assert.ErrorContains(t, err, `acquire "`+lockName+`": interrupted by shutdown`)
		_, err = c.client.Acquire(context.Background(), lockName, time.Hour)
		requireClass(t, redlock.ErrClosed, err)
		assert.ErrorContains(t, err, lockName)
		err = c.client.Do(context.Background(), lockName, time.Hour, nothing)
		requireClass(t, redlock.ErrClosed, err)
		assert.False(t, redlock.Ran(err))
	})
}

func TestLocksOfAcquireAreReleasedOrNamedAtShutdown(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := c.contender("deployed")
		release := func(o *redlock.Options) { o.ReleaseOnShutdown = true }
		for i := range 3 {
			for name, options := range map[string][]redlock.CallOption{"left": nil, "released": {release}} {
				lock, err := client.Acquire(context.Background(), fmt.Sprint(name, i), time.Hour, options...)
				require.NoError(t, err)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			}
		}
		gone, err := client.TryAcquire(context.Background(), "gone", time.Hour)
		require.NoError(t, err)
		require.NoError(t, gone.Release(t.Context()))

		err = client.Shutdown(t.Context())
		var left *redlock.LeftError
		require.ErrorAs(t, err, &left)
		assert.Equal(t, []string{"left0", "left1", "left2"}, left.Names)
		requireClass(t, redlock.ErrLost, err)
		assert.ErrorContains(t, err, `"left0", "left1", "left2"`)
		for i := range 3 {
			assert.Zero(t, durationOf(func() {
				_, err := c.client.TryAcquire(t.Context(), fmt.Sprint("released", i), time.Hour)
				assert.NoError(t, err, "a second client gets in at once")
			}))
			_, err := c.client.TryAcquire(t.Context(), fmt.Sprint("left", i), time.Hour)
			requireClass(t, redlock.ErrHeld, err)
		}
	})
}

// holdUntilShutdown acquires count locks on a new client with ReleaseOnShutdown.
func holdUntilShutdown(t *testing.T, n *network, count int) (*redlock.Client, []*redlock.Lock) {
	client := n.client(t, &redlock.Options{ReleaseOnShutdown: true})
	locks := make([]*redlock.Lock, count)
	var acquiring sync.WaitGroup
	for i := range locks {
		acquiring.Go(func() {
			var err error
			locks[i], err = client.TryAcquire(t.Context(), fmt.Sprint("job", i), time.Hour)
			assert.NoError(t, err)
		})
	}
	acquiring.Wait()
	return client, locks
}

// Each release in progress has a goroutine.
func TestShutdownAfterASignalStillReleasesItsLocks(t *testing.T) {
	for _, count := range []int{1, 3} {
		withNetwork(t, count, 10*ms, func(t *testing.T, n *network) {
			client, locks := holdUntilShutdown(t, n, 3)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			require.NoError(t, client.Shutdown(ended))

			standby := n.client(t, nil)
			for _, lock := range locks {
				assert.NoError(t, standby.TryDo(t.Context(), lock.Name(), time.Minute, nothing))
			}
		})
	}
}

func TestShutdownAfterASignalGivesUpAfterASecond(t *testing.T) {
	for _, count := range []int{1, 3} {
		withNetwork(t, count, 10*ms, func(t *testing.T, n *network) {
			client, _ := holdUntilShutdown(t, n, 3)
			for _, server := range n.servers {
				server.Hang()
			}

			ended, cancel := context.WithCancel(t.Context())
			cancel()
			assert.Equal(t, time.Second, durationOf(func() { assert.ErrorIs(t, client.Shutdown(ended), context.Canceled) }))
		})
	}
}

func TestShutdownLimitsItsConcurrentReleases(t *testing.T) {
	withFixture(t, 3, &redlock.Options{ReleaseOnShutdown: true}, func(t *testing.T, c *fixture) {
		locks := make([]*redlock.Lock, 3000)
		for i := range locks {
			var err error
			locks[i], err = c.client.TryAcquire(t.Context(), fmt.Sprint("job", i), time.Hour)
			require.NoError(t, err)
		}
		c.each(func(n *redlocktest.Node) { n.Slow(ms) })

		done := make(chan error)
		go func() { done <- c.client.Shutdown(t.Context()) }()
		synctest.Wait()
		begun := slices.DeleteFunc(locks, func(l *redlock.Lock) bool { return l.Err() == nil })
		assert.Equal(t, 1024, len(begun))

		require.NoError(t, <-done)
		c.clean(0)
	})
}

func TestShutdownWaitsForAnOutageOnceHoweverManyLocksItReleases(t *testing.T) {
	for _, count := range []int{1, 3} {
		for name, fail := range map[string]func(*embedded.Node){"down": (*embedded.Node).Down, "hung": (*embedded.Node).Hang} {
			t.Run(fmt.Sprint(count, " ", name), func(t *testing.T) {
				timeShutdown := func(locks int) (took time.Duration) {
					withNetwork(t, count, ms, func(t *testing.T, n *network) {
						client, _ := holdUntilShutdown(t, n, locks)
						for _, server := range n.servers {
							fail(server)
							defer server.Resume()
						}
						took = durationOf(func() { require.ErrorIs(t, client.Shutdown(t.Context()), redlock.ErrNoQuorum) })
					})
					return took
				}
				few, many := timeShutdown(10), timeShutdown(sampling.Size(4000, 400))
				assert.Less(t, many, few+2*time.Second)
			})
		}
	}
}

// ReleaseOnShutdown must not release the lock of a Do whose function is still running.
func TestShutdownWaitsForARunAlsoWithReleaseOnShutdown(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := redlocktest.NewClient(t, c.nodes, &redlock.Options{ReleaseOnShutdown: true})
		ran := make(chan error, 1)
		go func() {
			ran <- client.Do(context.Background(), lockName, time.Hour, func(ctx context.Context, lock *redlock.Lock) error {
				<-ctx.Done()
				time.Sleep(time.Minute)
				return lock.Err()
			})
		}()
		synctest.Wait()
		assert.Equal(t, time.Minute, durationOf(func() { require.NoError(t, client.Shutdown(t.Context())) }))
		require.NoError(t, <-ran, "it is held to the end")
		c.clean(0)
	})
}

func TestShutdownUnderTheContextOfARunIsRefused(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := c.contender("mistaken")
		require.NoError(t, client.Do(context.Background(), lockName, time.Hour, func(ctx context.Context, _ *redlock.Lock) error {
			assert.Zero(t, durationOf(func() {
				err := client.Shutdown(ctx)
				requireClass(t, redlock.ErrInvalid, err)
				assert.ErrorContains(t, err, lockName)
			}))
			return nil
		}))
		lock, err := client.TryAcquire(context.Background(), lockName, time.Hour)
		require.NoError(t, err, "it did nothing")
		ctx, cancel := lock.Context(context.Background())
		defer cancel()
		assert.ErrorIs(t, client.Shutdown(ctx), redlock.ErrLost, "no function waits for it there")
	})
}

func TestShutdownThatRunsOutOfTimeSaysWhatIsLeft(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		client := c.contender("slow")
		ended := make(chan error)
		go func() {
			ended <- client.Do(context.Background(), lockName, time.Hour, func(context.Context, *redlock.Lock) error {
				time.Sleep(time.Minute)
				return nil
			})
		}()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := client.Shutdown(ctx)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		var left *redlock.LeftError
		require.ErrorAs(t, err, &left)
		assert.Equal(t, []string{lockName}, left.Names)
		err = <-ended
		assert.ErrorIs(t, err, redlock.ErrLost)
		assert.ErrorIs(t, err, redlock.ErrClosed)
		assert.True(t, redlock.Ran(err))
	})
}

// Shutdown is called just after Do has acquired its lock, and before the function starts.
func TestDoReturnsErrClosedIfShutdownInterruptsItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var client *redlock.Client
		var once sync.Once
		var down sync.WaitGroup
		client = redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{
			ReleaseOnShutdown: true,
			Trace: &redlock.Trace{AcquireDone: func(context.Context, redlock.AcquireDoneInfo) {
				once.Do(func() { // simulates a goroutine that is descheduled here
					down.Go(func() { _ = client.Shutdown(ctx) })
					time.Sleep(time.Millisecond)
				})
			}},
		})
		err := client.TryDo(ctx, lockName, 10*time.Second, nothing)
		down.Wait()
		assert.False(t, redlock.Ran(err))
		assert.ErrorIs(t, err, redlock.ErrClosed)
	})
}

// A closingClock closes the client when it is read for the n-th time.
type closingClock struct {
	clock.Clock
	client *redlock.Client
	n      atomic.Int32
}

func (c *closingClock) Now() time.Duration {
	if c.n.Add(-1) == 0 {
		c.client.Close()
	}
	return c.Clock.Now()
}

// Close may come at any moment of an acquisition, also when a quorum has just agreed.
func TestNoLockOutlivesAClientThatIsClosedMeanwhile(t *testing.T) {
	acquired := 0
	for n := int32(1); acquired == 0; n++ {
		synctest.Test(t, func(t *testing.T) {
			c := &closingClock{Clock: clock.System()}
			var err error
			c.client, err = redlock.NewFrom([]node.Node{redlocktest.NewNode("node", nil)}, &redlock.Options{Clock: c})
			require.NoError(t, err)
			require.NoError(t, c.client.Connect(ctx))
			c.n.Store(n)
			lock, err := c.client.TryAcquire(ctx, "job", time.Second)
			switch {
			case c.n.Load() > 0: // the acquisition finished before the n-th reading
				acquired++
				require.NoError(t, err)
				require.NoError(t, c.client.Close())
			case err != nil:
				require.ErrorIs(t, err, redlock.ErrClosed)
				return
			}
			require.ErrorIs(t, lock.Err(), redlock.ErrLost)
		})
	}
}
