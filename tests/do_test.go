//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/redlocktest"
)

type runFunc = func(context.Context, *redlock.Lock) error

func nothing(context.Context, *redlock.Lock) error { return nil }

// toldByREADME is what the README's program does with the result of a job.
func toldByREADME(err error) string {
	switch {
	case redlock.Ran(err) && err == nil:
		return "done"
	case redlock.Ran(err):
		return "failed"
	case errors.Is(err, redlock.ErrHeld):
		return "skipped"
	default:
		return "not run"
	}
}

func TestTheErrorTellsWhetherTheFunctionRan(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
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
			assert.Equal(t, "failed", toldByREADME(err), name)
			for _, class := range caseClasses {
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

			assert.Equal(t, "done", toldByREADME(call(t.Context(), nothing)), name)
			err = call(t.Context(), func(context.Context, *redlock.Lock) error { return fmt.Errorf("job: %w", io.ErrUnexpectedEOF) })
			assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
			assert.Equal(t, "failed", toldByREADME(err), name)
		}
		assert.Equal(t, "skipped", toldByREADME(c.client.TryDo(t.Context(), "inner", time.Minute, nothing)))
		require.NoError(t, busy.Release(t.Context()))
	})
}

// A run whose lock was lost after a failed extension has run: that a quorum failed is
// the reason of the loss, not the failure to acquire.
func TestARunThatLostItsLockIsNoFailureToAcquire(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		err := c.client.TryDo(t.Context(), caseKey, 3*time.Second, func(ctx context.Context, lock *redlock.Lock) error {
			c.each((*redlocktest.Node).Down)
			<-ctx.Done()
			assert.ErrorIs(t, context.Cause(ctx), redlock.ErrNoQuorum, "the reason")
			return nil
		})
		assert.Equal(t, "failed", toldByREADME(err))
		requireClass(t, redlock.ErrLost, err)
		assert.NotContains(t, err.Error(), "not acquired")
		var run *redlock.RunError
		require.ErrorAs(t, err, &run)
		assert.NoError(t, run.Err)
		assert.ErrorIs(t, run.Lost, redlock.ErrNoQuorum)
	})
}

// The nodes are away for five seconds at the second at which the job starts.
// In an errgroup the error of one job is the cause for which the others' context ends. A
// job that waited for nodes meanwhile has neither run nor been skipped.
func TestTheErrorOfAnotherJobIsNotThatOfAWaiter(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		busy, err := c.contender("other").TryAcquire(t.Context(), "busy", time.Minute)
		require.NoError(t, err)
		others := map[string]error{
			"skipped": c.client.TryDo(t.Context(), "busy", time.Minute, nothing),
			"failed":  c.client.TryDo(t.Context(), "free", time.Minute, func(context.Context, *redlock.Lock) error { return io.ErrUnexpectedEOF }),
		}
		require.NoError(t, busy.Release(t.Context()))
		c.each((*redlocktest.Node).Down)
		for what, cause := range others {
			assert.Equal(t, what, toldByREADME(cause))
			ctx, cancel := context.WithCancelCause(t.Context())
			time.AfterFunc(time.Second, func() { cancel(cause) })
			err := c.client.Do(ctx, "waiting", time.Minute, nothing)
			assert.Equal(t, "not run", toldByREADME(err), "the other was %s", what)
			assert.ErrorIs(t, err, context.Canceled)
			assert.Equal(t, what == "failed", errors.Is(err, io.ErrUnexpectedEOF), "the cause, but for what it says of a lock")
		}
	})
}

func TestAnOutageIsWaitedOutAndAHolderIsNot(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.each((*redlocktest.Node).Down)
		time.AfterFunc(5*time.Second, func() { c.each((*redlocktest.Node).Up) })
		start := time.Now()
		const servers = 5
		results := make(chan string, servers)
		for i := range servers {
			client := c.contender(fmt.Sprint("server-", i))
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				results <- toldByREADME(client.Do(ctx, caseKey, 10*time.Second, func(context.Context, *redlock.Lock) error {
					time.Sleep(20 * time.Second)
					return nil
				}, redlock.SkipHeld()))
			}()
		}
		told := map[string]int{}
		for i := range servers {
			told[<-results]++
			if i == servers-2 { // all but the one that runs it
				assert.Less(t, time.Since(start), 8*time.Second, "they skip at once")
			}
		}
		assert.Equal(t, map[string]int{"done": 1, "skipped": servers - 1}, told)
	})
}

func TestWithSkipHeldTheEndOfTheContextIsTheOnlyEndOfAnOutage(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.each((*redlocktest.Node).Down)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		start := time.Now()
		_, err := c.client.Acquire(ctx, caseKey, time.Minute, redlock.SkipHeld())
		assert.Equal(t, 30*time.Second, time.Since(start))
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
	})
}

// What an attempt leaves that fails itself looks like a holder for a moment.
func TestATokenThatIsGoneAtTheSecondLookWasNoHolder(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		occupy("failing", time.Minute, c.nodes[:2]...)
		time.AfterFunc(caseTimeout/2, func() {
			for _, n := range c.nodes {
				n.Delete(caseKey)
			}
		})
		lock, err := c.client.Acquire(t.Context(), caseKey, time.Minute, redlock.SkipHeld())
		require.NoError(t, err, "somebody must run")
		require.NoError(t, lock.Release(t.Context()))

		occupy("holder", time.Minute, c.nodes[:2]...)
		took := caseTakes(func() { _, err = c.client.Acquire(t.Context(), caseKey, time.Minute, redlock.SkipHeld()) })
		requireClass(t, redlock.ErrHeld, err)
		assert.LessOrEqual(t, took, 3*caseTimeout/2+10*time.Millisecond)

		// Another holder at each look: each must stay.
		c.each(func(n *redlocktest.Node) { n.Delete(caseKey) })
		occupy("one", caseTimeout/2, c.nodes...)
		time.AfterFunc(3*caseTimeout/4, func() {
			for _, n := range c.nodes {
				n.Set(caseKey, "2222222222222222222222222222222222222222/two", time.Minute)
			}
		})
		took = caseTakes(func() { _, err = c.client.Acquire(t.Context(), caseKey, time.Minute, redlock.SkipHeld()) })
		assert.Equal(t, "two", requireQuorumError(t, redlock.ErrHeld, err).Holder())
		assert.Greater(t, took, 2*caseTimeout, "the second one is looked for again, too")
	})
}

// Without SkipHeld the servers that were not first take over from one that crashed.
func TestWaitingServersTakeOverFromOneThatCrashed(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		occupy("crashed", 10*time.Second, c.nodes...)
		start := time.Now()
		err := c.client.Do(t.Context(), caseKey, time.Minute, nothing, redlock.WaitAtMost(time.Minute))
		require.NoError(t, err)
		assert.Less(t, time.Since(start), 12*time.Second)
	})
}

func TestTheWaitLimitDoesNotBoundTheWork(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		require.NoError(t, c.client.Do(t.Context(), caseKey, time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
			time.Sleep(time.Hour)
			return ctx.Err()
		}, redlock.WaitAtMost(5*time.Second)), "the job lives on")

		occupy("holder", time.Hour, c.nodes...)
		for name, acquire := range map[string]func(limit redlock.CallOption) error{
			"Acquire": func(limit redlock.CallOption) error {
				_, err := c.client.Acquire(t.Context(), caseKey, time.Minute, limit)
				return err
			},
			"Do": func(limit redlock.CallOption) error {
				return c.client.Do(t.Context(), caseKey, time.Minute, nothing, limit)
			},
		} {
			var err error
			took := caseTakes(func() { err = acquire(redlock.WaitAtMost(5 * time.Second)) })
			assert.Equal(t, 5*time.Second, took, name)
			assert.Equal(t, 5*time.Second, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit, name)
			assert.NotErrorIs(t, err, context.DeadlineExceeded, "%s: the caller has no deadline", name)
			assert.Contains(t, err.Error(), "wait limit of 5s")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.client.Acquire(ctx, caseKey, time.Minute, redlock.WaitAtMost(5*time.Second))
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorIs(t, err, redlock.ErrHeld)
		c.each(func(n *redlocktest.Node) { n.Delete(caseKey) })

		c.each((*redlocktest.Node).Hang)
		took := caseTakes(func() {
			_, err = c.client.TryAcquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(20*time.Millisecond))
		})
		assert.Equal(t, 20*time.Millisecond, took)
		requireClass(t, redlock.ErrNoQuorum, err)
		c.each((*redlocktest.Node).Resume)
		c.clean(time.Second)

		_, err = c.client.TryAcquire(t.Context(), caseKey, time.Minute, redlock.WaitAtMost(-1))
		requireClass(t, redlock.ErrInvalid, err)
	})
}

// One program has a short lock and a long one, one that it waits for and one that it
// does not, over one set of connections.
func TestSettingsAreThoseOfTheCall(t *testing.T) {
	inFieldCase(t, 3, &redlock.Options{Owner: "all"}, func(t *testing.T, c *fieldCase) {
		short, err := c.client.TryAcquire(t.Context(), "short", 200*time.Millisecond, func(o *redlock.Options) {
			o.NodeTimeout, o.StopMargin, o.Owner = 5*time.Millisecond, 10*time.Millisecond, "short"
		})
		require.NoError(t, err)
		value, _, _ := c.nodes[0].Get("short")
		assert.Equal(t, short.Token()+"/short", value)
		assert.Less(t, time.Until(time.Now().Add(short.Remaining())), 200*time.Millisecond)
		long, err := c.client.Acquire(t.Context(), "long", time.Hour)
		require.NoError(t, err)
		value, _, _ = c.nodes[0].Get("long")
		assert.Equal(t, long.Token()+"/all", value)

		c.each((*redlocktest.Node).Hang)
		assert.Equal(t, 5*time.Millisecond, caseTakes(func() { requireClass(t, redlock.ErrNoQuorum, short.Extend(t.Context(), time.Second)) }))
		assert.Equal(t, caseTimeout, caseTakes(func() { requireClass(t, redlock.ErrNoQuorum, long.Extend(t.Context(), time.Hour)) }))
		c.each((*redlocktest.Node).Resume)

		before := c.commands()
		for field, change := range map[string]redlock.CallOption{
			"ConnectTimeout": func(o *redlock.Options) { o.ConnectTimeout = time.Minute },
			"TCPKeepAlive":   func(o *redlock.Options) { o.TCPKeepAlive = time.Minute },
			"KeyPrefix":      func(o *redlock.Options) { o.KeyPrefix = "other:" },
			"Clock":          func(o *redlock.Options) { o.Clock = clock.System() },
			"Trace":          func(o *redlock.Options) { o.Trace = &redlock.Trace{} },
			"NodeTimeout":    func(o *redlock.Options) { o.NodeTimeout = time.Microsecond },
			"Owner":          func(o *redlock.Options) { o.Owner = "\n" },
		} {
			_, err := c.client.TryAcquire(t.Context(), "refused", time.Minute, change)
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, field)
		}
		assert.Equal(t, before, c.commands(), "nothing is sent")
	})
}

// The same lock again under its own context would wait for itself.
func TestALockIsRefusedUnderItsOwnContext(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		again := func(ctx context.Context) (errs []error) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, tried := c.client.TryAcquire(ctx, caseKey, time.Minute)
			_, acquired := c.client.Acquire(ctx, caseKey, time.Minute)
			return []error{
				tried, acquired, c.client.Do(ctx, caseKey, time.Minute, nothing), c.client.TryDo(ctx, caseKey, time.Minute, nothing),
			}
		}
		require.NoError(t, c.client.Do(context.Background(), caseKey, time.Minute, func(ctx context.Context, lock *redlock.Lock) error {
			sent := c.commands()
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			for _, err := range again(child) {
				requireClass(t, redlock.ErrInvalid, err)
				assert.ErrorContains(t, err, caseKey)
			}
			assert.Equal(t, sent, c.commands(), "nothing is sent")
			// Another lock in between, another client, and no such context.
			require.NoError(t, c.client.Do(ctx, "another", time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
				requireClass(t, redlock.ErrInvalid, again(ctx)[0])
				return nil
			}))
			_, err := c.contender("other").TryAcquire(ctx, caseKey, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			_, err = c.client.TryAcquire(context.Background(), caseKey, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			// Once it is given up it may be had again.
			require.NoError(t, lock.Release(ctx))
			next, err := c.client.TryAcquire(context.WithoutCancel(ctx), caseKey, time.Minute)
			require.NoError(t, err)
			require.NoError(t, next.Release(ctx))
			return nil
		}))
		lock := c.held(time.Minute)
		ctx, cancel := lock.Context(context.Background())
		defer cancel()
		for _, err := range again(ctx) {
			requireClass(t, redlock.ErrInvalid, err)
		}
	})
}

// A process cannot take over a lock by its value. It waits for the name, and the one
// before releases it when the other has said that it waits: in between nobody else may
// come if both order themselves by the store, as they must anyway.
func TestALockIsHandedOverByItsReleaseNotByItsValue(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		first := c.held(time.Minute)
		next := c.contender("next")
		got := make(chan *redlock.Lock)
		go func() {
			lock, err := next.Acquire(t.Context(), caseKey, time.Minute)
			assert.NoError(t, err)
			got <- lock
		}()
		time.Sleep(30 * time.Second) // the first one's work, while the other waits
		require.NoError(t, first.Release(t.Context()))
		second := <-got
		require.NotNil(t, second)
		require.NoError(t, second.Err())
		requireClass(t, redlock.ErrReleased, first.Err())
		require.NoError(t, second.Release(t.Context()))
	})
}

func TestARunReportsALossThatOnlyItsReleaseReveals(t *testing.T) {
	flush := func(c *fieldCase, l *redlock.Lock) { c.each(func(n *redlocktest.Node) { n.Delete(l.Name()) }) }
	for name, test := range map[string]struct {
		job  func(*fieldCase, *redlock.Lock)
		lost bool
	}{
		"flushed":                {lost: true, job: flush},
		"flushed, then released": {lost: true, job: func(c *fieldCase, l *redlock.Lock) { flush(c, l); _ = l.Release(ctx) }},
		"released, then flushed": {job: func(c *fieldCase, l *redlock.Lock) { _ = l.Release(ctx); flush(c, l) }},
		"detached, then flushed": {job: func(c *fieldCase, l *redlock.Lock) { _, _ = l.Detach(); flush(c, l) }},
		"minority flushed":       {job: func(c *fieldCase, _ *redlock.Lock) { c.nodes[0].Forget() }},
		"unconfirmed":            {job: func(c *fieldCase, _ *redlock.Lock) { c.each((*redlocktest.Node).Down) }},
		"released without a reply": {job: func(c *fieldCase, l *redlock.Lock) {
			c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
			requireClass(c.t, redlock.ErrNoQuorum, l.Release(ctx))
		}},
	} {
		for _, method := range []string{"Do", "TryDo", "DoAll", "TryDoAll"} {
			for _, result := range []error{nil, io.EOF} {
				inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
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
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		assert.PanicsWithValue(t, "job", func() {
			_ = c.client.Do(ctx, caseKey, time.Minute, func(context.Context, *redlock.Lock) error {
				c.nodes[0].Forget()
				c.nodes[1].Forget()
				panic("job")
			})
		})
		c.clean(0)
	})
}
