package redlocktest_test

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/internal/testkit/untracked"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A watcher holds the value "a" under the key "k". It records the votes and reports that it receives.
type watcher struct {
	conn node.Node

	mu     sync.Mutex
	events []string // guarded by mu
}

func newWatcher(n *redlocktest.Node) *watcher {
	n.Set("k", "a", time.Minute)
	return &watcher{conn: n.Conn()}
}

func (w *watcher) Holder() tracking.Holder                 { return w }
func (w *watcher) Changed(int)                             { w.add("report") }
func (w *watcher) Answered(_ *node.Request, a node.Answer) { w.add(a.Vote.String()) }

func (w *watcher) add(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, event)
}

// after returns the events up to d from now that it has not returned before.
func (w *watcher) after(d time.Duration) []string {
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	events := w.events
	w.events = nil
	return events
}

func (w *watcher) track() {
	w.mu.Lock() // a report on this goroutine would deadlock
	defer w.mu.Unlock()
	w.conn.(tracking.Tracker).Track("k", "a", tracking.Watch{Holder: w})
}

func (w *watcher) send(op node.Op) {
	command := &node.Command{Op: op, Key: "k", Value: "a", TTL: 2 * time.Minute}
	w.conn.Send(&node.Request{Command: command, Timeout: time.Second, To: w})
}

func TestAHolderNoticesTheLossOfItsKeyAtOnce(t *testing.T) {
	conns := map[string]func(*redlocktest.Node) node.Node{
		"Conn": (*redlocktest.Node).Conn,
		"Node": func(n *redlocktest.Node) node.Node { return n },
	}
	losses := map[string]func(*redlocktest.Node, *clock.Skewed){
		"Forget":     func(n *redlocktest.Node, _ *clock.Skewed) { n.Forget() },
		"Delete":     func(n *redlocktest.Node, _ *clock.Skewed) { n.Delete("k") },
		"Set":        func(n *redlocktest.Node, _ *clock.Skewed) { n.Set("k", "other", 0) },
		"clock step": func(_ *redlocktest.Node, c *clock.Skewed) { c.Step(time.Hour) },
	}
	for connName, connect := range conns {
		for lossName, lose := range losses {
			t.Run(connName+"/"+lossName, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					nodeClock := clock.NewSkewed(clock.System())
					n := redlocktest.NewNode("n", nodeClock)
					lock := holdForASecond(t, connect(n))
					assert.Len(t, n.Commands(), 1, "the read is not recorded")

					lose(n, nodeClock)
					synctest.Wait()
					assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
				})
			})
		}
	}
}

func holdForASecond(t *testing.T, conns ...node.Node) *redlock.Lock {
	client, err := redlock.NewFrom(conns, nil)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })

	lock, err := client.TryAcquire(t.Context(), "k", time.Minute)
	require.NoError(t, err)
	time.Sleep(time.Second)
	return lock
}

func TestAnUntrackedConnReportsNothing(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		lock := holdForASecond(t, untracked.Conn(n))
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		n.Forget()
		time.Sleep(time.Second)
		assert.NoError(t, lock.Err())
	})
}

func TestAHolderRepairsOneFlushAfterAnotherAndLeavesNoWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		lock, err := redlocktest.NewClient(t, nodes, nil).TryAcquire(t.Context(), "k", time.Minute)
		require.NoError(t, err)
		for i := range 6 {
			time.Sleep(time.Second)
			nodes[i%3].Forget()
			synctest.Wait()
			require.Equal(t, 1, nodes[i%3].Len())
		}

		require.NoError(t, lock.Release(t.Context()))
		synctest.Wait()
		for _, n := range nodes {
			assert.Zero(t, redlocktest.Watches(n))
		}
	})
}

func TestAWatchReportsOnlyTheNextChangeByAnotherClient(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		w := newWatcher(n)
		w.track()
		w.track()
		w.send(node.OpExtend)
		ask(n, node.OpAcquire, "k", "rival")
		n.Set("another key", "b", 0)
		assert.Equal(t, []string{"yes"}, w.after(time.Second))

		ask(n, node.OpRelease, "k", "a")
		assert.Equal(t, []string{"report"}, w.after(0))
		n.Set("k", "a", 0)
		assert.Empty(t, w.after(time.Second))
	})
}

func TestAnExtensionStartsAWatchAndAReleaseEndsIt(t *testing.T) {
	for _, release := range []node.Op{node.OpRelease, node.OpMark} {
		bubble(t, func(t *testing.T, n *redlocktest.Node) {
			w := newWatcher(n)
			w.send(node.OpExtend)
			n.Set("k", "a", 0)
			assert.Equal(t, []string{"yes", "report"}, w.after(0))

			w.send(node.OpExtend)
			w.send(release)
			assert.Equal(t, []string{"yes", "yes"}, w.after(0))
			assert.Zero(t, redlocktest.Watches(n))
		})
	}
}

func TestAReadThatDoesNotFindTheValueIsReported(t *testing.T) {
	for name, fault := range map[string]func(*redlocktest.Node){
		"absent":  (*redlocktest.Node).Forget,
		"foreign": func(n *redlocktest.Node) { n.Set("k", "other", 0) },
		"expired": func(*redlocktest.Node) { time.Sleep(time.Hour) },
		"busy":    func(n *redlocktest.Node) { n.Answer(errors.New("BUSY")) },
	} {
		bubble(t, func(t *testing.T, n *redlocktest.Node) {
			w := newWatcher(n)
			fault(n)
			w.track()
			assert.Equal(t, []string{"report"}, w.after(0), name)
			assert.Zero(t, redlocktest.Watches(n), name)
		})
	}
}

func TestSlowDelaysAReport(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		w := newWatcher(n)
		w.track()
		n.Slow(20 * time.Millisecond)
		n.Delete("k")
		assert.Empty(t, w.after(19*time.Millisecond))
		assert.Equal(t, []string{"report"}, w.after(time.Millisecond))
	})
}

func TestAReportDoesNotOvertakeAnAnswer(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		w := newWatcher(n)
		n.Slow(20 * time.Millisecond)
		w.send(node.OpExtend)
		n.Slow(0)
		n.Delete("k")
		assert.Equal(t, []string{"yes", "report"}, w.after(20*time.Millisecond))
	})
}

func TestAHungNodeReadsAndReportsOnlyWhenItResumes(t *testing.T) {
	bubble(t, func(t *testing.T, n *redlocktest.Node) {
		early, late := newWatcher(n), newWatcher(n)
		early.track()
		n.Hang()
		late.track()
		n.Delete("k")
		assert.Empty(t, early.after(time.Second))
		assert.Empty(t, late.after(0))

		n.Resume()
		assert.Equal(t, []string{"report"}, early.after(0))
		assert.Equal(t, []string{"report"}, late.after(0))
	})
}

func TestWatchesAndReportsEndWithTheirConnection(t *testing.T) {
	for name, end := range map[string]func(*redlocktest.Node, node.Node){
		"Down":  func(n *redlocktest.Node, _ node.Node) { n.Down(); n.Up() },
		"Close": func(_ *redlocktest.Node, c node.Node) { c.Close() },
	} {
		bubble(t, func(t *testing.T, n *redlocktest.Node) {
			n.Slow(time.Millisecond)
			w := newWatcher(n)
			w.track()
			n.Set("k", "a", 0) // its report is in flight
			w.track()

			end(n, w.conn)
			assert.Empty(t, w.after(time.Second), name)
			assert.Zero(t, redlocktest.Watches(n), name)
		})
	}
}
