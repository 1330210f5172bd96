package tests

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

var errShift = errors.New("the shift is over")

// contextEnds are the ways in which a caller's context ends after some time.
var contextEnds = map[string]struct {
	end  func(ctx context.Context, after time.Duration) (context.Context, context.CancelFunc)
	errs []error
}{
	"cancelled": {func(ctx context.Context, after time.Duration) (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(ctx)
		time.AfterFunc(after, cancel)
		return ctx, cancel
	}, []error{context.Canceled}},
	"cancelled with a cause": {func(ctx context.Context, after time.Duration) (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancelCause(ctx)
		time.AfterFunc(after, func() { cancel(errShift) })
		return ctx, func() { cancel(nil) }
	}, []error{context.Canceled, errShift}},
	"deadline": {context.WithTimeout, []error{context.DeadlineExceeded}},
	"deadline with a cause": {func(ctx context.Context, after time.Duration) (context.Context, context.CancelFunc) {
		return context.WithTimeoutCause(ctx, after, errShift)
	}, []error{context.DeadlineExceeded, errShift}},
}

func TestAcquireWrapsTheContextErrorAndTheLastAttemptsError(t *testing.T) {
	const after = 100 * time.Millisecond
	for name, phase := range map[string]struct {
		make  func(c *fixture)
		class error // nil if no attempt has a result before the context ends
	}{
		"between attempts, held":      {func(c *fixture) { occupy("holder", time.Hour, c.nodes...) }, redlock.ErrHeld},
		"between attempts, no quorum": {func(c *fixture) { c.nodes[0].Down(); c.nodes[1].Down() }, redlock.ErrNoQuorum},
		"in the middle of the first attempt": {func(c *fixture) {
			c.each(func(n *redlocktest.Node) { n.Slow(150 * time.Millisecond) })
		}, nil},
		"in the middle of the rollback": {func(c *fixture) {
			occupy("holder", time.Hour, c.nodes[:1]...)
			c.each(func(n *redlocktest.Node) { n.Slow(60 * time.Millisecond) })
			c.nodes[2].Down()
		}, nil},
	} {
		for how, ends := range contextEnds {
			t.Run(name+", "+how, func(t *testing.T) {
				opts := &redlock.Options{NodeTimeout: 200 * time.Millisecond, RetryMin: 5 * time.Second}
				withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
					require.NoError(t, mustAcquire(t, c.client, time.Minute).Release(t.Context()))
					phase.make(c)
					ctx, cancel := ends.end(t.Context(), after)
					defer cancel()
					var err error
					assert.Equal(t, after, durationOf(func() {
						_, err = c.client.Acquire(ctx, lockName, time.Minute)
					}))
					for _, want := range ends.errs {
						assert.ErrorIs(t, err, want)
					}
					if phase.class != nil {
						requireClass(t, phase.class, err)
					} else {
						requireClass(t, context.Canceled, err) // wraps none of the library's errors
					}
					time.Sleep(time.Second) // the rollback reaches the slow nodes
					c.each(func(n *redlocktest.Node) {
						value, _, ok := n.Get(lockName)
						assert.True(t, !ok || strings.HasSuffix(value, "/holder"), "the attempt has left %q", value)
					})
				})
			})
		}
	}
}

func TestAnEndedContextSendsNothing(t *testing.T) {
	for how, ends := range contextEnds {
		t.Run(how, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(time.Minute)
				ctx, cancel := ends.end(t.Context(), time.Millisecond)
				defer cancel()
				<-ctx.Done()
				before := c.commands()
				calls := map[string]func() error{
					"Acquire":    func() error { _, err := c.client.Acquire(ctx, "another", time.Minute); return err },
					"TryAcquire": func() error { _, err := c.client.TryAcquire(ctx, "another", time.Minute); return err },
					"Do":         func() error { return c.client.Do(ctx, "another", time.Minute, mustNotRun) },
					"TryDo":      func() error { return c.client.TryDo(ctx, "another", time.Minute, mustNotRun) },
					"Extend":     func() error { return lock.Extend(ctx, time.Hour) },
				}
				for call, do := range calls {
					err := do()
					for _, want := range ends.errs {
						assert.ErrorIs(t, err, want, call)
					}
					requireClass(t, context.Canceled, err) // wraps none of the library's errors
				}
				assert.Equal(t, before, c.commands())
				assert.NoError(t, lock.Err())
			})
		})
	}
}

func TestAcquireNamesTheHolderWhenItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		holder := redlocktest.NewClient(t, nodes, &redlock.Options{Owner: "holder"})
		_, err := holder.TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)

		client := redlocktest.NewClient(t, nodes, nil)
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err = client.Acquire(limited, "job", time.Minute)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.NotErrorIs(t, err, redlock.ErrNoQuorum)
		require.Equal(t, "holder", quorumError(t, err).Holder())
	})
}

func TestTheContextOfAcquireDoesNotBoundTheLock(t *testing.T) {
	for how, ends := range contextEnds {
		t.Run(how, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				const ttl = 3 * time.Second
				ctx, cancel := ends.end(t.Context(), time.Second)
				var locks []*redlock.Lock
				for _, name := range []string{"a", "b"} {
					lock, err := c.client.TryAcquire(ctx, name, ttl)
					require.NoError(t, err)
					locks = append(locks, lock)
					lock, err = c.client.Acquire(ctx, "waited for "+name, ttl)
					require.NoError(t, err)
					locks = append(locks, lock)
				}
				for _, lock := range locks {
					require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
				}
				cancel()
				time.Sleep(5 * ttl)
				for _, lock := range locks {
					assert.NoError(t, lock.Err())
					assert.Equal(t, 3, c.holding(lock))
					assertDone(t, false, lock.Done())
					require.NoError(t, lock.Release(ctx))
				}
				c.clean(0)
			})
		})
	}
}

func TestALockContextEndsWithItsParentOrWithTheLock(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		parent, cancelParent := context.WithCancel(t.Context())
		child, cancel := lock.Context(parent)
		defer cancel()
		other, cancelOther := lock.Context(t.Context())
		defer cancelOther()
		cancelParent()
		<-child.Done()
		assert.Equal(t, context.Canceled, context.Cause(child))
		assert.NoError(t, lock.Err())
		assert.NoError(t, other.Err())

		time.Sleep(900 * ms) // the lock is lost, but its keys have not expired, so no node reports anything

		// Err would end the lock itself, so check the context first.
		requireClass(t, redlock.ErrLost, context.Cause(other))
		assert.Equal(t, lock.Err(), context.Cause(other))
	})
}

func TestCancellingOneContextOfALockLeavesTheOthersAttached(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		earlier, cancelEarlier := lock.Context(t.Context())
		defer cancelEarlier()
		_, cancel := lock.Context(t.Context())
		later, cancelLater := lock.Context(t.Context())
		defer cancelLater()
		cancel()
		for _, other := range []context.Context{earlier, later} {
			require.NoError(t, other.Err())
		}
		time.Sleep(time.Second)
		for _, other := range []context.Context{earlier, later} {
			requireClass(t, redlock.ErrLost, context.Cause(other))
		}
	})
}

// A reentrantContext calls methods of the lock from its Value, Done and Err methods.
type reentrantContext struct {
	context.Context
	lock *atomic.Pointer[redlock.Lock]
	done chan struct{}
}

func (c reentrantContext) look() {
	if l := c.lock.Load(); l != nil {
		_, _, _ = l.Err(), l.Remaining(), l.Done()
	}
}

func (c reentrantContext) Value(key any) any     { c.look(); return c.Context.Value(key) }
func (c reentrantContext) Done() <-chan struct{} { c.look(); return c.done }
func (c reentrantContext) Err() error {
	c.look()
	select {
	case <-c.done:
		return context.Canceled
	default:
		return nil
	}
}

// A caller's custom context may call methods of the lock while the lock ends, so the lock must not
// hold its mutex when it uses the context.
func TestAParentContextThatCallsTheLockCausesNoDeadlock(t *testing.T) {
	for name, end := range map[string]func(client *redlock.Client, lock *redlock.Lock){
		"released": func(_ *redlock.Client, lock *redlock.Lock) { _ = lock.Release(context.Background()) },
		"run out":  func(_ *redlock.Client, lock *redlock.Lock) { time.Sleep(lock.Remaining()); _ = lock.Err() },
		"closed":   func(client *redlock.Client, _ *redlock.Lock) { _ = client.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				client := redlocktest.New(t, 3)
				lock := mustAcquire(t, client, 300*time.Millisecond)
				var shared atomic.Pointer[redlock.Lock]
				shared.Store(lock)
				parent := reentrantContext{context.Background(), &shared, make(chan struct{})}
				ctx, cancel := lock.Context(parent)
				told, ended := make(chan struct{}), make(chan struct{})
				context.AfterFunc(ctx, func() { _ = lock.Err(); close(told) })
				go func() { defer close(ended); end(client, lock) }()
				for _, event := range []chan struct{}{ended, told} {
					select {
					case <-event:
					case <-time.After(20 * time.Second):
						panic("it hangs") // t.Fatal would hang in the test's cleanup
					}
				}
				cancel()
				close(parent.done)
			})
		})
	}
}
