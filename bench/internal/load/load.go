// Package load runs a function repeatedly in many goroutines and measures its latency,
// CPU time and allocations.
package load

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/quorumlock/redlock/internal/wait"
)

// A Load describes the work to repeat, its concurrency and its duration.
type Load struct {
	Goroutines int
	WarmUp     time.Duration // unmeasured time to connect, load scripts and detect faulty nodes
	For        time.Duration // how long new iterations are started after the warm-up
	Steps      int           // number of separately timed steps in an iteration
	Names      string        // prefix of every Worker.Name

	// Jitter is the upper bound of a random, untimed delay before each iteration. Without it,
	// workers that receive their replies together stay in lockstep.
	Jitter time.Duration

	// Work runs one iteration and calls Lap after each step. If Work returns an error, the
	// iteration counts as failed, but the steps that it completed are still timed.
	Work func(ctx context.Context, w *Worker) error
}

// A Worker holds the state of one goroutine of a Load.
type Worker struct {
	Name  string // a lock name that is unique to the current iteration
	Index int    // from 0 to Goroutines-1

	names     []byte
	iteration int64
	last      time.Time
	step      int
	times     [][]time.Duration // latencies by step; the last element holds whole iterations
	measuring bool

	failed []int // indexes of the measured iterations that failed, ascending
}

// Lap records the latency of the current step and starts the next step.
func (w *Worker) Lap() {
	now := time.Now()
	if w.measuring {
		w.times[w.step] = append(w.times[w.step], now.Sub(w.last))
	}
	w.last = now
	w.step++
}

// Skip advances to the next step without recording a latency.
func (w *Worker) Skip() { w.step++ }

// A Result describes the iterations that started after the warm-up. Every worker contributes at
// least one iteration, and Took lasts until the last iteration has finished, so that slow
// iterations are not missed.
type Result struct {
	Iterations int
	Failed     int // number of iterations that returned an error
	Error      error
	Took       time.Duration
	CPU        time.Duration // CPU time of this process
	Allocs     uint64
	Steps      []*hdrhistogram.Histogram // latency of each step, in nanoseconds
	Whole      *hdrhistogram.Histogram   // latency of whole iterations, in nanoseconds

	Succeeded    *hdrhistogram.Histogram // like Whole, but without failed iterations
	WarmUpFailed int                     // failures during the warm-up; not included in Failed
}

// maxLatency is the highest value that a histogram can hold.
const maxLatency = 5 * time.Minute

// preallocated limits the samples per step that all workers together allocate in
// advance, so that the harness does not dominate the heap of a large load.
const preallocated = 128 << 10

// Run runs the load. It returns an error only if ctx is done; the first error from Work after the
// warm-up is in Result.Error.
func Run(ctx context.Context, l Load) (Result, error) {
	var measuring, stopping atomic.Bool
	var failed, warmUpFailed, iterations atomic.Int64
	var firstError atomic.Pointer[error]
	workers := make([]*Worker, l.Goroutines)
	start := make(chan struct{})
	var all sync.WaitGroup
	for i := range workers {
		w := &Worker{Index: i, names: append([]byte(l.Names), strconv.Itoa(i)+"-"...), times: make([][]time.Duration, l.Steps+1)}
		for s := range w.times {
			w.times[s] = make([]time.Duration, 0, min(1024, preallocated/l.Goroutines))
		}
		workers[i] = w
		all.Go(func() {
			<-start
			measured := false // run until at least one iteration has been measured
			for ctx.Err() == nil && (!stopping.Load() || !measured) {
				if l.Jitter > 0 {
					_ = wait.For(ctx, rand.N(l.Jitter))
				}
				w.measuring = measuring.Load()
				err := w.do(ctx, l.Work)
				if !w.measuring {
					if err != nil {
						warmUpFailed.Add(1)
					}
					continue
				}
				measured = true
				iterations.Add(1)
				if err != nil {
					failed.Add(1)
					firstError.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	before := now()
	measuring.Store(l.WarmUp == 0)
	close(start)
	if l.WarmUp != 0 {
		_ = wait.For(ctx, l.WarmUp)
		before = now()
		measuring.Store(true)
	}
	_ = wait.For(ctx, l.For)
	stopping.Store(true)
	all.Wait()
	after := now()

	r := Result{
		Iterations: int(iterations.Load()), Failed: int(failed.Load()), WarmUpFailed: int(warmUpFailed.Load()),
		Took: after.at.Sub(before.at), CPU: after.cpu - before.cpu, Allocs: after.allocs - before.allocs,
	}
	if err := firstError.Load(); err != nil {
		r.Error = *err
	}
	r.collect(workers, l.Steps)
	return r, ctx.Err()
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(int64(time.Microsecond), int64(maxLatency), 3)
}

// collect builds the histograms from the workers' samples.
func (r *Result) collect(workers []*Worker, steps int) {
	for s := range steps + 1 {
		h := newHistogram()
		for _, w := range workers {
			for _, d := range w.times[s] {
				_ = h.RecordValue(int64(min(d, maxLatency))) // fails only above maxLatency
			}
		}
		r.Steps = append(r.Steps, h)
	}
	r.Whole, r.Steps = r.Steps[steps], r.Steps[:steps]
	r.Succeeded = newHistogram()
	for _, w := range workers {
		for iteration, d := range w.times[steps] {
			if _, failed := slices.BinarySearch(w.failed, iteration); !failed {
				_ = r.Succeeded.RecordValue(int64(min(d, maxLatency))) // fails only above maxLatency
			}
		}
	}
}

func (w *Worker) do(ctx context.Context, work func(context.Context, *Worker) error) error {
	w.iteration++
	w.Name = string(strconv.AppendInt(w.names[:len(w.names):len(w.names)], w.iteration, 10))
	w.step, w.last = 0, time.Now()
	began := w.last
	err := work(ctx, w)
	if w.measuring {
		whole := len(w.times) - 1
		if err != nil {
			w.failed = append(w.failed, len(w.times[whole]))
		}
		w.times[whole] = append(w.times[whole], time.Since(began))
	}
	return err
}

// A snapshot holds the cumulative CPU time and allocations of this process at one time.
type snapshot struct {
	at     time.Time
	cpu    time.Duration
	allocs uint64
}

func now() snapshot {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return snapshot{time.Now(), ProcessTime(), m.Mallocs}
}
