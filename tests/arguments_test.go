package tests

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// A lender provides arguments that are valid only until reuse is called, as fasthttp does.
type lender struct {
	t      *testing.T
	resets []func()
}

// reuse overwrites all arguments that l has provided.
func (l *lender) reuse() {
	for _, reset := range l.resets {
		reset()
	}
	l.resets = nil
}

func (l *lender) text(s string) string {
	b := []byte(s)
	l.resets = append(l.resets, func() { copy(b, bytes.Repeat([]byte("~"), len(b))) })
	return unsafe.String(unsafe.SliceData(b), len(b))
}

func (l *lender) list(all ...string) []string {
	for i, s := range all {
		all[i] = l.text(s)
	}
	l.resets = append(l.resets, func() { clear(all) })
	return all
}

// options returns call options that set the owner to "caller", and KeyPrefix to an equal string.
func (l *lender) options() []redlock.CallOption {
	call := []redlock.CallOption{func(o *redlock.Options) { o.Owner, o.KeyPrefix = l.text("caller"), l.text(o.KeyPrefix) }}
	l.resets = append(l.resets, func() { call[0] = redlock.HoldAtLeast(-1) })
	return call
}

// context returns a context that reuse cancels.
func (l *lender) context() context.Context {
	lent, cancel := context.WithCancel(l.t.Context())
	l.resets = append(l.resets, cancel)
	return lent
}

// useAndRelease reuses the arguments of an acquisition, and then holds its lock for several TTLs.
func (l *lender) useAndRelease(lock *redlock.Lock, err error) {
	l.reuse()
	require.NoError(l.t, err)
	assert.Equal(l.t, lockName, lock.Name())

	require.NoError(l.t, lock.Extend(l.context(), time.Minute))
	l.reuse()

	require.NoError(l.t, lock.KeepAlive(redlock.KeepAliveOptions{}))
	time.Sleep(2 * time.Minute)
	require.NoError(l.t, lock.Release(l.context()))
}

func (l *lender) releaseSet(set *redlock.LockSet, err error) {
	l.reuse()
	require.NoError(l.t, err)
	assert.Equal(l.t, []string{"another", lockName}, set.Names())
	require.NoError(l.t, set.Release(l.context()))
}

func (l *lender) checkRunError(err error) {
	l.reuse()
	var run *redlock.RunError
	require.ErrorAs(l.t, err, &run)
	assert.Equal(l.t, redlock.RunError{Name: lockName, Err: io.EOF}, *run)
}

func (l *lender) checkRefusal(want, err error) {
	l.reuse()
	require.ErrorIs(l.t, err, want)
	assert.Equal(l.t, lockName, quorumError(l.t, err).Name)
}

func returnEOF[H any](context.Context, H) error { return io.EOF }

// callsWithLentArguments leave no lock held.
var callsWithLentArguments = map[string]func(l *lender, c *redlock.Client){
	"TryAcquire": func(l *lender, c *redlock.Client) {
		l.useAndRelease(c.TryAcquire(l.context(), l.text(lockName), time.Minute))
	},
	"Acquire": func(l *lender, c *redlock.Client) {
		l.useAndRelease(c.Acquire(l.context(), l.text(lockName), time.Minute, l.options()...))
	},
	"TryAcquireAll": func(l *lender, c *redlock.Client) {
		l.releaseSet(c.TryAcquireAll(l.context(), l.list(lockName, "another"), time.Minute))
	},
	"AcquireAll": func(l *lender, c *redlock.Client) {
		l.releaseSet(c.AcquireAll(l.context(), l.list(lockName, "another"), time.Minute, l.options()...))
	},
	"TryDo": func(l *lender, c *redlock.Client) {
		l.checkRunError(c.TryDo(l.context(), l.text(lockName), time.Minute, returnEOF))
	},
	"Do": func(l *lender, c *redlock.Client) {
		l.checkRunError(c.Do(l.context(), l.text(lockName), time.Minute, returnEOF, l.options()...))
	},
	"TryDoAll": func(l *lender, c *redlock.Client) {
		l.checkRunError(c.TryDoAll(l.context(), l.list(lockName, "another"), time.Minute, returnEOF))
	},
	"DoAll": func(l *lender, c *redlock.Client) {
		l.checkRunError(c.DoAll(l.context(), l.list(lockName, "another"), time.Minute, returnEOF))
	},
	"Lead": func(l *lender, c *redlock.Client) {
		l.checkRunError(c.Lead(l.context(), l.text(lockName), time.Minute, returnEOF))
	},
	"Resume": func(l *lender, c *redlock.Client) {
		lock, err := c.TryAcquire(l.context(), l.text(lockName), time.Minute, l.options()...)
		l.reuse()
		require.NoError(l.t, err)
		l.useAndRelease(c.Resume(l.context(), l.text(detach(l.t, lock)), time.Minute))
	},
	"ReleaseTicket": func(l *lender, c *redlock.Client) {
		ticket := detach(l.t, mustAcquire(l.t, c, time.Minute))
		require.NoError(l.t, c.ReleaseTicket(l.context(), l.text(ticket)))
	},
	"RaiseFence": func(l *lender, c *redlock.Client) {
		require.NoError(l.t, c.RaiseFence(l.context(), l.text(lockName), 1))
	},
	"Look": func(l *lender, c *redlock.Client) {
		result, err := c.Look(l.context(), l.text(lockName))
		l.reuse()
		require.NoError(l.t, err)
		assert.Equal(l.t, lockName, result.Name)
	},
	"FollowLeader": func(l *lender, c *redlock.Client) {
		lock := mustAcquire(l.t, c, time.Minute)
		leaders := c.FollowLeader(ctx, l.text(lockName), l.options()...)
		l.reuse()
		leaders(func(owner string, err error) bool {
			assert.NoError(l.t, err)
			assert.Equal(l.t, "client", owner)
			return false
		})
		require.NoError(l.t, lock.Release(ctx))
	},
	"held lock": func(l *lender, c *redlock.Client) {
		lock := mustAcquire(l.t, c, time.Minute)
		own, cancel := lock.Context(ctx)
		defer cancel()
		l.checkRefusal(redlock.ErrHeld, c.TryDo(own, l.text(lockName), time.Minute, mustNotRun))
		l.checkRefusal(redlock.ErrHeld, c.TryDo(l.context(), l.text(lockName), time.Minute, mustNotRun))
		l.checkRefusal(redlock.ErrHeld, c.Do(l.context(), l.text(lockName), time.Minute, mustNotRun, redlock.WaitAtMost(time.Second)))
		require.NoError(l.t, lock.Release(ctx))
	},
	"interrupted round": func(l *lender, c *redlock.Client) {
		brief := func() context.Context {
			ctx, cancel := context.WithTimeout(ctx, time.Microsecond)
			l.t.Cleanup(cancel)
			return ctx
		}
		l.checkRefusal(context.DeadlineExceeded, c.TryDo(brief(), l.text(lockName), time.Minute, mustNotRun))
		l.checkRefusal(context.DeadlineExceeded, c.RaiseFence(brief(), l.text(lockName), 1))
		_, err := c.Leader(brief(), l.text(lockName))
		l.checkRefusal(context.DeadlineExceeded, err)
	},
}

// withSlowNode runs test with a client whose third node gets each command late. It then checks that
// no reused byte has been sent, and returns the remaining keys, except for the fencing counters.
func withSlowNode(t *testing.T, prefix string, delay time.Duration, test func(*lender, *redlock.Client)) (left []string) {
	withOldServers(t, 3, func(t *testing.T, servers []*embedded.Node) {
		l, network := &lender{t: t}, newNetwork(t, servers, ms, 0)
		client := network.client(t, &redlock.Options{KeyPrefix: l.text(prefix), Owner: l.text("client"), Fencing: true})
		l.reuse()
		time.Sleep(time.Second) // all nodes connect
		network.setFault(func(p packet) fate {
			assert.False(t, p.contains("~~"), "%q", p.data)
			if p.server == 2 && p.toServer {
				return fate{delay: delay}
			}
			return fate{}
		})

		test(l, client)
		l.reuse()

		time.Sleep(10 * time.Second) // far less than the TTL
		require.NoError(t, client.Shutdown(ctx))
		for _, server := range servers {
			server.Delete(prefix + "redlock:fences")
			left = append(left, server.Keys()...)
		}
	})
	return left
}

func TestArgumentsCanBeReusedOnceACallHasReturned(t *testing.T) {
	t.Parallel()
	for name, call := range callsWithLentArguments {
		for _, prefix := range []string{"", "app:"} {
			for _, delay := range []time.Duration{nodeTimeout / 5, 2 * nodeTimeout} {
				t.Run(fmt.Sprintf("%s/prefix=%s/delay=%v", name, prefix, delay), func(t *testing.T) {
					assert.Empty(t, withSlowNode(t, prefix, delay, call))
				})
			}
		}
	}
}

func TestArgumentsOfAJobCanBeReused(t *testing.T) {
	left := withSlowNode(t, "", 2*nodeTimeout, func(l *lender, c *redlock.Client) {
		job, err := once.New(c, l.text(lockName), once.Day, nil)
		l.reuse()
		require.NoError(l.t, err)

		id, ran := job.PeriodAt(time.Now()).ID, ""
		l.checkRunError(job.DoFor(l.context(), l.text(id), func(_ context.Context, p once.Period, _ *redlock.Lock) error {
			ran = p.ID
			return io.EOF
		}, l.options()...))
		assert.Equal(l.t, id, ran)

		require.NoError(l.t, job.Skip(l.context(), l.text(id), l.text("holiday")))
		l.reuse()
		history, err := job.History(l.context(), 1)
		require.NoError(l.t, err)
		assert.Equal(l.t, "holiday", history[0].Reason)
	})
	assert.NotContains(t, left, lockName)
}

func TestArgumentsOfConstructorsCanBeReused(t *testing.T) {
	l := &lender{t: t}
	client, err := redlock.Open(l.list("unix:///nonexistent/redis.sock"), nil) // Open does not dial
	require.NoError(t, err)
	defer client.Close()
	fingerprint := client.Fingerprint()
	custom := node.Func(l.text("custom"), nil)
	fake := redlocktest.NewNode(l.text("fake"), nil)
	fake.Set(l.text("key"), l.text("value"), 0)
	l.reuse()

	assert.Contains(t, client.String(), "/nonexistent/redis.sock")
	assert.Equal(t, fingerprint, client.Fingerprint())
	assert.Equal(t, "custom", custom.String())
	assert.Equal(t, "fake", fake.String())
	value, _, _ := fake.Get("key")
	assert.Equal(t, "value", value)
}

func TestArgumentsAreNotSharedWithTraceEvents(t *testing.T) {
	var names []string
	var cancel context.CancelFunc // ends the call between the acquisition and the function
	trace := &redlock.Trace{
		AcquireStart: func(_ context.Context, i redlock.AcquireStartInfo) { names = append(names, i.Name) },
		Attempt:      func(_ context.Context, i redlock.AttemptInfo) { names = append(names, i.Name) },
		AcquireDone:  func(context.Context, redlock.AcquireDoneInfo) { cancel() },
		Ended:        func(_ context.Context, i redlock.EndedInfo) { names = append(names, i.Name) },
	}
	withFixture(t, 3, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
		l := &lender{t: t}
		var work context.Context
		work, cancel = context.WithCancel(ctx)
		defer cancel()
		l.checkRefusal(context.Canceled, c.client.Do(work, l.text(lockName), time.Minute, mustNotRun))
		assert.Equal(t, []string{lockName, lockName, lockName}, names)
	})
}

// A watchedContext calls onValue for each lookup of a value.
type watchedContext struct {
	context.Context
	onValue func()
}

func (c *watchedContext) Value(key any) any {
	c.onValue()
	return c.Context.Value(key)
}

// fasthttp resets the values of its context when the handler returns.
func TestNoLookupInTheContextOutlastsAWaitLimit(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.held(time.Hour)
		limit := time.Now().Add(time.Second)
		var delayed, returned atomic.Bool
		watched := &watchedContext{t.Context(), func() {
			if !time.Now().Before(limit) && !delayed.Swap(true) {
				time.Sleep(time.Second) // lets the call return, unless this is its own goroutine
			}
			assert.False(t, returned.Load())
		}}

		_, err := c.client.Acquire(watched, lockName, time.Minute, redlock.WaitAtMost(time.Second))
		returned.Store(true)
		assert.ErrorIs(t, err, redlock.ErrHeld)
		time.Sleep(time.Minute)
	})
}
