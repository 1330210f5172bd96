package recipe

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// An index is rebuilt by three hosts, with the function trigger of docs/patterns.md.
type index struct {
	t       *testing.T
	clients []*redlock.Client
	callers sync.WaitGroup

	changes atomic.Int64
	seen    atomic.Int64 // the number of changes at the start of the latest run
	runs    atomic.Int64
}

func newIndex(t *testing.T) *index {
	x, nodes := &index{t: t}, redlocktest.Nodes(3)
	for range 3 {
		x.clients = append(x.clients, redlocktest.NewClient(t, nodes, nil))
	}
	return x
}

// change makes a change on a random host after the delay, and triggers a run of the given length.
func (x *index) change(delay, length time.Duration) {
	x.callers.Go(func() {
		time.Sleep(delay)
		x.changes.Add(1)
		err := trigger(x.t.Context(), x.clients[rand.N(len(x.clients))], func(context.Context) error {
			x.runs.Add(1)
			x.seen.Store(x.changes.Load())
			time.Sleep(length)
			return nil
		})
		if err != nil {
			x.t.Error(err)
		}
	})
}

// finish waits for the callers, and checks that a run has started after the last change.
func (x *index) finish() {
	x.t.Helper()
	x.callers.Wait()
	if seen, changes := x.seen.Load(), x.changes.Load(); seen != changes {
		x.t.Fatalf("the last run saw %d of %d changes", seen, changes)
	}
}

func TestTriggersDuringARunCauseOneMoreRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 2 * time.Minute // longer than the TTL
		x := newIndex(t)
		x.change(0, length)
		for range 10 {
			x.change(time.Second, length)
			x.change(length-time.Second, length)
		}

		x.finish()
		if runs := x.runs.Load(); runs != 2 {
			t.Errorf("got %d runs, want 2", runs)
		}
	})
}

func TestARunStartsAfterEveryBurstOfTriggers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newIndex(t)
		for range 50 {
			for range 20 {
				x.change(rand.N(200*time.Millisecond), rand.N(100*time.Millisecond))
			}
			x.finish()
		}
	})
}
