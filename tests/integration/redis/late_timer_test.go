package redis_test

import (
	"context"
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

// catchUp fires the held timers, newest first. For the given number of callbacks, the clock stays
// late, so a timer that such a callback sets fires next. After that, new timers run normally.
func (c *lateClock) catchUp(first int) {
	for n := 1; ; n++ {
		c.mu.Lock()
		c.late = n <= first
		last := len(c.held) - 1
		if last < 0 {
			c.mu.Unlock()
			return
		}
		t := c.held[last]
		c.held = c.held[:last]
		c.mu.Unlock()
		t.f()
	}
}

// Both an attempt and its rollback time out while the process is paused. Whichever timer fires
// first, the client must still delete the key.
func TestRollbackDeletesTheKeyWhicheverOverdueTimerFiresFirst(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"in order", "in reverse"} {
		fakeTime.subtest(t, name, func(t *testing.T, l layer) {
			masters := l.start(t, 1)
			c := &lateClock{Clock: clock.System()}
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
			require.Equal(t, 1, c.pending(), "the attempt's timer is set")
			cancel()
			require.ErrorIs(t, <-ended, context.Canceled)
			synctest.Wait()
			require.Equal(t, 2, c.pending(), "the undo's timer is set too")
			if name == "in reverse" {
				// Fire the rollback's timer, and again if it resets itself. Then fire the attempt's
				// timer.
				c.catchUp(2)
			} else {
				c.mu.Lock()
				c.held[0], c.held[1] = c.held[1], c.held[0]
				c.mu.Unlock()
				c.catchUp(0)
			}
			masters[0].Resume()
			eventually(t, bound, "the SET arrives", func() bool { return sets.Load() == 1 })
			eventually(t, 2*time.Second, "and is undone", func() bool { return get(masters[0], "job") == "" })
		})
	}
}
