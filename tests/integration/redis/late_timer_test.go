package redis_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A lateClock holds back its timers, as a busy machine or a suspended process does. The test later
// fires them in an order of its choice.
type lateClock struct {
	clock.Clock

	mu   sync.Mutex
	late bool         // guarded by mu
	held []*heldTimer // timers set while c.late was true, oldest first; guarded by mu
}

type heldTimer struct {
	clock *lateClock
	f     func()
	real  clock.Timer // nil while it is held; guarded by clock.mu
}

func (c *lateClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	t := &heldTimer{clock: c, f: f}
	t.Reset(d)
	return t
}

func (t *heldTimer) Reset(d time.Duration) bool {
	was := t.Stop()
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	if t.clock.late {
		t.clock.held = append(t.clock.held, t)
	} else {
		t.real = t.clock.Clock.AfterFunc(d, t.f)
	}
	return was
}

func (t *heldTimer) Stop() bool {
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	for i, h := range t.clock.held {
		if h == t {
			t.clock.held = append(t.clock.held[:i], t.clock.held[i+1:]...)
			return true
		}
	}
	if t.real == nil {
		return false
	}
	was := t.real.Stop()
	t.real = nil
	return was
}

func (c *lateClock) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.late = true
}

// pending returns how many timers are held.
func (c *lateClock) pending() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.held)
}

// catchUp lets new timers run normally, and returns the held timers, oldest first.
func (c *lateClock) catchUp() []*heldTimer {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.late = false
	return slices.Clone(c.held)
}

// fire runs the timer's function, unless it was stopped, and waits for the effects.
func (t *heldTimer) fire() {
	if t.Stop() {
		t.f()
	}
	synctest.Wait()
}

// Both an attempt and its rollback time out while the process is paused. Whichever timer fires
// first, the client must still delete the key.
func TestRollbackDeletesTheKeyWhicheverOverdueTimerFiresFirst(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"in order", "in reverse"} {
		fakeTime.subtest(t, name, func(t *testing.T, l layer) {
			masters := l.start(t, 1)
			skewed := clock.NewSkewed(nil)
			c := &lateClock{Clock: skewed}
			client := connected(t, masters, &redlock.Options{NodeTimeout: 5 * time.Second, ConnectTimeout: 5 * time.Second, Clock: c})
			var sets atomic.Int32
			masters[0].Embedded.Watch(func(c embedded.Change) {
				if c.Key == "job" && len(c.Command) > 0 && c.Command[0] == "set" {
					sets.Add(1)
				}
			})
			c.stop()
			masters[0].Hang()
			ctx, cancel := context.WithCancel(context.Background())
			ended := make(chan error, 1)
			go func() {
				_, err := client.TryAcquire(ctx, "job", time.Minute)
				ended <- err
			}()
			synctest.Wait()
			require.Equal(t, 1, c.pending(), "the client's shared timer is set")
			shared := c.held[0]
			skewed.Step(time.Second)
			cancel()
			require.ErrorIs(t, <-ended, context.Canceled)
			synctest.Wait()

			// At its deadline, each round sets its own timer, which ends the wait for a local delay.
			for _, untilDeadline := range []time.Duration{4 * time.Second, time.Second} {
				skewed.Step(untilDeadline)
				shared.fire()
			}
			timers := c.catchUp()
			require.Len(t, timers, 2, "the timers of the attempt and the rollback")
			if name == "in reverse" {
				slices.Reverse(timers)
			}
			for _, timer := range timers {
				timer.fire()
			}

			masters[0].Resume()
			eventually(t, bound, "the SET arrives", func() bool { return sets.Load() == 1 })
			eventually(t, 2*time.Second, "and is undone", func() bool { return get(masters[0], "job") == "" })
		})
	}
}
