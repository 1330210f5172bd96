package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestNothingRunsWithoutTheLock(t *testing.T) {
	for name, without := range map[string]struct {
		make func(c *fixture)
		want error
	}{
		"held":   {func(c *fixture) { occupy("holder", time.Hour, c.nodes...) }, redlock.ErrHeld},
		"down":   {func(c *fixture) { c.each((*redlocktest.Node).Down) }, redlock.ErrNoQuorum},
		"late":   {func(c *fixture) { c.each(func(n *redlocktest.Node) { n.Slow(time.Second) }) }, redlock.ErrNoQuorum},
		"closed": {func(c *fixture) { require.NoError(c.t, c.client.Close()) }, redlock.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, &redlock.Options{Attempts: 2}, func(t *testing.T, c *fixture) {
				without.make(c)
				requireClass(t, without.want, c.client.Do(t.Context(), lockName, time.Minute, mustNotRun))
				requireClass(t, without.want, c.client.TryDo(t.Context(), lockName, time.Minute, mustNotRun))
			})
		})
	}
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		requireClass(t, redlock.ErrInvalid, c.client.Do(t.Context(), lockName, time.Minute, nil))
		assert.Zero(t, c.commands())
	})
}

func TestDoReleasesHoweverItsFunctionEnds(t *testing.T) {
	failed := errors.New("failed")
	for name, end := range map[string]func() error{
		"nil":    func() error { return nil },
		"error":  func() error { return failed },
		"panic":  func() error { panic(failed) },
		"goexit": func() error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				var held *redlock.Lock
				var err error
				var panicked any
				var all sync.WaitGroup
				all.Go(func() {
					defer func() { panicked = recover() }()
					err = c.client.Do(t.Context(), lockName, time.Minute, func(ctx context.Context, lock *redlock.Lock) error {
						assert.NoError(t, ctx.Err())
						assert.Equal(t, 3, c.holding(lock))
						held = lock
						return end()
					})
				})
				all.Wait()
				assert.Equal(t, name == "error", errors.Is(err, failed))
				assert.Equal(t, name == "panic", panicked != nil)
				requireClass(t, redlock.ErrReleased, held.Err())
				c.clean(0)
			})
		})
	}
}

func TestDoReleasesThoughItsContextEnded(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		ctx, cancel := context.WithCancel(t.Context())
		err := c.client.Do(ctx, lockName, time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
			cancel()
			return ctx.Err()
		})
		requireClass(t, context.Canceled, err)
		require.ErrorIs(t, err, context.Canceled)
		c.clean(0)
	})
}

type runFunc = func(context.Context, *redlock.Lock) error

func TestTheErrorTellsWhetherTheFunctionRan(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		other := c.contender("other")
		busy, err := other.TryAcquire(t.Context(), "inner", time.Minute)
		require.NoError(t, err)
		nested := func(ctx context.Context, _ *redlock.Lock) error {
			return c.client.TryDo(ctx, "inner", time.Minute, nothing)
		}
		for name, call := range map[string]func(ctx context.Context, fn runFunc) error{
			"TryDo": func(ctx context.Context, fn runFunc) error {
				return c.client.TryDo(ctx, "outer", time.Minute, fn)
			},
			"Do": func(ctx context.Context, fn runFunc) error { return c.client.Do(ctx, "outer", time.Minute, fn) },
		} {
			err := call(t.Context(), nested)
			assert.Equal(t, "failed", jobStatus(err), name)
			for _, class := range errorClasses {
				assert.NotErrorIs(t, err, class, name)
			}
			var q *redlock.QuorumError
			assert.False(t, errors.As(err, &q), "%s: that is about another lock", name)
			var run *redlock.RunError
			require.ErrorAs(t, err, &run, name)
			assert.Equal(t, "outer", run.Name)
			assert.ErrorIs(t, run.Err, redlock.ErrHeld, "fn's own error has all")
			assert.NoError(t, run.Lost)
			assert.Contains(t, err.Error(), "held by other")

			assert.Equal(t, "done", jobStatus(call(t.Context(), nothing)), name)
			err = call(t.Context(), func(context.Context, *redlock.Lock) error { return fmt.Errorf("job: %w", io.ErrUnexpectedEOF) })
			assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
			assert.Equal(t, "failed", jobStatus(err), name)
		}
		assert.Equal(t, "skipped", jobStatus(c.client.TryDo(t.Context(), "inner", time.Minute, nothing)))
		require.NoError(t, busy.Release(t.Context()))
	})
}

// The loss wraps ErrNoQuorum from the failed extension. The error of TryDo must not, because
// callers would conclude that the function never ran.
func TestARunThatLostItsLockIsNotReportedAsAFailedAcquisition(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		err := c.client.TryDo(t.Context(), lockName, 3*time.Second, func(ctx context.Context, lock *redlock.Lock) error {
			c.each((*redlocktest.Node).Down)
			<-ctx.Done()
			assert.ErrorIs(t, context.Cause(ctx), redlock.ErrNoQuorum, "the reason")
			return nil
		})
		assert.Equal(t, "failed", jobStatus(err))
		requireClass(t, redlock.ErrLost, err)
		assert.NotContains(t, err.Error(), "not acquired")
		var run *redlock.RunError
		require.ErrorAs(t, err, &run)
		assert.NoError(t, run.Err)
		assert.ErrorIs(t, run.Lost, redlock.ErrNoQuorum)
	})
}

// In an errgroup, the error of one job becomes the cancellation cause of the other jobs. A job that
// was still waiting for the nodes must be reported as not run, whatever that cause says.
func TestAWaiterDoesNotInheritTheOutcomeOfTheJobThatCancelledIt(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		busy, err := c.contender("other").TryAcquire(t.Context(), "busy", time.Minute)
		require.NoError(t, err)
		others := map[string]error{
			"skipped": c.client.TryDo(t.Context(), "busy", time.Minute, nothing),
			"failed":  c.client.TryDo(t.Context(), "free", time.Minute, func(context.Context, *redlock.Lock) error { return io.ErrUnexpectedEOF }),
		}
		require.NoError(t, busy.Release(t.Context()))
		c.each((*redlocktest.Node).Down)
		for what, cause := range others {
			assert.Equal(t, what, jobStatus(cause))
			ctx, cancel := context.WithCancelCause(t.Context())
			time.AfterFunc(time.Second, func() { cancel(cause) })
			err := c.client.Do(ctx, "waiting", time.Minute, nothing)
			assert.Equal(t, "not run", jobStatus(err), "the other was %s", what)
			assert.ErrorIs(t, err, context.Canceled)
			assert.Equal(t, what == "failed", errors.Is(err, io.ErrUnexpectedEOF), "the cause, but for what it says of a lock")
		}
	})
}

// errOwnLock has the classes of a Try call's error under the context of the same lock.
var errOwnLock = errors.Join(redlock.ErrInvalid, redlock.ErrHeld)

// Locks are not reentrant, so acquiring a lock under its own context would deadlock.
func TestALockIsRefusedUnderItsOwnContext(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		names := []string{"other", lockName}
		waiting := func(ctx context.Context) (errs []error) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, one := c.client.Acquire(ctx, lockName, time.Minute)
			_, all := c.client.AcquireAll(ctx, names, time.Minute)
			return []error{one, all, c.client.Do(ctx, lockName, time.Minute, nothing)}
		}
		trying := func(ctx context.Context) (errs []error) {
			_, one := c.client.TryAcquire(ctx, lockName, time.Minute)
			_, all := c.client.TryAcquireAll(ctx, names, time.Minute)
			return []error{one, all, c.client.TryDo(ctx, lockName, time.Minute, nothing)}
		}
		require.NoError(t, c.client.Do(context.Background(), lockName, time.Minute, func(ctx context.Context, lock *redlock.Lock) error {
			sent := c.commands()
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			for _, err := range waiting(child) {
				requireClass(t, redlock.ErrInvalid, err)
				assert.ErrorContains(t, err, lockName)
			}
			for _, err := range trying(child) {
				requireClass(t, errOwnLock, err)
				assert.ErrorContains(t, err, lockName)
				assert.Equal(t, "held", redlock.Outcome(err))
			}
			assert.Equal(t, sent, c.commands(), "nothing is sent")
			// Also refused inside another lock. Other clients and unrelated contexts get only ErrHeld.
			require.NoError(t, c.client.Do(ctx, "another", time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
				requireClass(t, errOwnLock, trying(ctx)[0])
				return nil
			}))
			_, err := c.contender("other").TryAcquire(ctx, lockName, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			_, err = c.client.TryAcquire(context.Background(), lockName, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			// After the release, the name can be acquired under that context again.
			require.NoError(t, lock.Release(ctx))
			next, err := c.client.TryAcquire(context.WithoutCancel(ctx), lockName, time.Minute)
			require.NoError(t, err)
			require.NoError(t, next.Release(ctx))
			return nil
		}))
		lock := c.held(time.Minute)
		ctx, cancel := lock.Context(context.Background())
		defer cancel()
		for _, err := range waiting(ctx) {
			requireClass(t, redlock.ErrInvalid, err)
		}
	})
}

func TestDoDoesNotCallTheFunctionWithAnEndedLock(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		// The context pauses Do in its first Value call after the acquisition, until the lock has
		// expired.
		ctx := &pausingContext{Context: context.Background(), stop: func() { time.Sleep(time.Hour) }}
		c.each((*redlocktest.Node).Hang)
		c.each((*redlocktest.Node).Resume)
		ctx.after = func() bool { return c.sent(node.OpAcquire) == 3 }
		err := c.client.Do(ctx, lockName, 300*time.Millisecond, func(context.Context, *redlock.Lock) error {
			assert.Fail(t, "it has no lock")
			return nil
		}, func(o *redlock.Options) { o.KeepAlive.MaxCount = 1 })
		require.Error(t, err)
		assert.False(t, redlock.Ran(err))
		assert.ErrorIs(t, err, redlock.ErrLost)
	})
}

type pausingContext struct {
	context.Context
	after func() bool
	stop  func()
	once  bool
}

func (c *pausingContext) Value(key any) any {
	if c.after() && !c.once {
		c.once = true
		c.stop()
	}
	return c.Context.Value(key)
}

func TestAfterALossDoReturnsSoonAndWithBothErrors(t *testing.T) {
	own := errors.New("the work was broken off")
	for name, lose := range map[string]func(n *redlocktest.Node){
		"forgot": (*redlocktest.Node).Forget,
		"down":   (*redlocktest.Node).Down,
		"hung":   (*redlocktest.Node).Hang,
	} {
		for _, want := range []error{nil, own} {
			t.Run(name, func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					var returned time.Time
					err := c.client.Do(t.Context(), lockName, 3*time.Second, func(ctx context.Context, lock *redlock.Lock) error {
						c.each(lose)
						<-ctx.Done()
						assert.ErrorIs(t, context.Cause(ctx), redlock.ErrLost)
						assert.Positive(t, lock.Remaining()+1, "it learns of it in time")
						returned = time.Now()
						return want
					})
					assert.LessOrEqual(t, time.Since(returned), nodeTimeout)
					require.ErrorIs(t, err, redlock.ErrLost)
					assert.Equal(t, want != nil, errors.Is(err, own))
				})
			})
		}
	}
}

func TestARunReportsALossThatOnlyItsReleaseReveals(t *testing.T) {
	flush := func(c *fixture, l *redlock.Lock) { c.each(func(n *redlocktest.Node) { n.Delete(l.Name()) }) }
	for name, test := range map[string]struct {
		job  func(*fixture, *redlock.Lock)
		lost bool
	}{
		"flushed":                {lost: true, job: flush},
		"flushed, then released": {lost: true, job: func(c *fixture, l *redlock.Lock) { flush(c, l); _ = l.Release(ctx) }},
		"released, then flushed": {job: func(c *fixture, l *redlock.Lock) { _ = l.Release(ctx); flush(c, l) }},
		"detached, then flushed": {job: func(c *fixture, l *redlock.Lock) { _, _ = l.Detach(); flush(c, l) }},
		"minority flushed":       {job: func(c *fixture, _ *redlock.Lock) { c.nodes[0].Forget() }},
		"unconfirmed":            {job: func(c *fixture, _ *redlock.Lock) { c.each((*redlocktest.Node).Down) }},
		"released without a reply": {job: func(c *fixture, l *redlock.Lock) {
			c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
			requireClass(c.t, redlock.ErrNoQuorum, l.Release(ctx))
		}},
	} {
		for _, method := range []string{"Do", "TryDo", "DoAll", "TryDoAll"} {
			for _, result := range []error{nil, io.EOF} {
				withUntrackedFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					one := func(_ context.Context, l *redlock.Lock) error {
						time.Sleep(8 * time.Second)
						test.job(c, l)
						return result
					}
					all := func(ctx context.Context, s *redlock.LockSet) error { return one(ctx, s.Lock("b")) }
					var err error
					switch names := []string{"a", "b"}; method {
					case "Do":
						err = c.client.Do(ctx, "a", 30*time.Second, one)
					case "TryDo":
						err = c.client.TryDo(ctx, "a", 30*time.Second, one)
					case "DoAll":
						err = c.client.DoAll(ctx, names, 30*time.Second, all)
					case "TryDoAll":
						err = c.client.TryDoAll(ctx, names, 30*time.Second, all)
					}
					assert.True(t, redlock.Ran(err), "%s, %s: %v", method, name, err)
					assert.Equal(t, test.lost, errors.Is(err, redlock.ErrLost), "%s, %s: %v", method, name, err)
					assert.Equal(t, result != nil, errors.Is(err, io.EOF), "%s, %s: %v", method, name, err)
					assert.Equal(t, !test.lost && result == nil, err == nil, "%s, %s: %v", method, name, err)
				})
			}
		}
	}
}

func TestALossDoesNotHideThePanicOfARun(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		assert.PanicsWithValue(t, "job", func() {
			_ = c.client.Do(ctx, lockName, time.Minute, func(context.Context, *redlock.Lock) error {
				c.nodes[0].Forget()
				c.nodes[1].Forget()
				panic("job")
			})
		})
		c.clean(0)
	})
}
