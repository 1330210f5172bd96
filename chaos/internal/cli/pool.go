package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

const (
	// startGap separates the starts of two scenarios. A scenario begins by starting its clients and
	// measuring the lock's speed, and simultaneous starts would distort that measurement.
	startGap = time.Second

	// progressInterval is how long a pool may leave the user without output.
	progressInterval = 15 * time.Second
)

// An executor runs a scenario, and writes the harness's notes to log.
type executor func(ctx context.Context, r *scenarioRun, log io.Writer) execution

// A pool runs scenarios in the background, several at a time. It holds back each scenario's output, so
// that the caller can report the scenarios in their order.
type pool struct {
	tasks   map[*scenarioRun]*task
	started time.Time
	ended   atomic.Int32 // the number of tasks that are done
	running sync.WaitGroup
}

type task struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the remaining fields may be read

	log bytes.Buffer
	execution
}

// startPool starts to execute the runs, at most limit at a time. The caller must call stop.
func startPool(ctx context.Context, runs []*scenarioRun, limit int, execute executor) *pool {
	p := &pool{tasks: map[*scenarioRun]*task{}, started: time.Now()}
	contexts := map[*scenarioRun]context.Context{}
	for _, r := range runs {
		t := &task{done: make(chan struct{})}
		contexts[r], t.cancel = context.WithCancel(ctx)
		p.tasks[r] = t
	}

	slots := make(chan struct{}, limit)
	p.running.Go(func() {
		for _, r := range startOrder(runs) {
			t := p.tasks[r]
			slots <- struct{}{}
			p.running.Go(func() {
				t.execution = execute(contexts[r], r, &t.log)
				p.ended.Add(1)
				close(t.done)
				<-slots
			})

			select {
			case <-time.After(startGap):
			case <-t.done:
			}
		}
	})
	return p
}

// startOrder keeps the first scenario first, because it finds a broken driver. The others follow from the
// longest to the shortest, so that no long scenario runs alone at the end.
func startOrder(runs []*scenarioRun) []*scenarioRun {
	order := slices.Clone(runs)
	slices.SortStableFunc(order[1:], func(a, b *scenarioRun) int { return cmp.Compare(b.usualLength(), a.usualLength()) })
	return order
}

// wait waits for a scenario, and prints its notes. Until then, it periodically prints the pool's progress.
func (p *pool) wait(r *scenarioRun, c console) execution {
	t := p.tasks[r]
	for progress := time.Tick(progressInterval); ; {
		select {
		case <-t.done:
			fmt.Fprint(c.out, &t.log)
			return t.execution
		case <-progress:
			elapsed := humanize.Length(time.Since(p.started).Round(time.Second))
			fmt.Fprintf(c.err, "  (after %s, %d of %d scenarios have finished)\n", elapsed, p.ended.Load(), len(p.tasks))
		}
	}
}

// cancel interrupts a scenario, or keeps it from starting.
func (p *pool) cancel(r *scenarioRun) { p.tasks[r].cancel() }

// stop interrupts the remaining scenarios, and waits until their nodes and clients have stopped. It
// may be called more than once.
func (p *pool) stop() {
	for _, t := range p.tasks {
		t.cancel()
	}
	p.running.Wait()
}

// hasResult reports whether a scenario ran to its end. The pool must have been stopped.
func (p *pool) hasResult(r *scenarioRun) bool { return p.tasks[r].err == nil }
