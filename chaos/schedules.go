package main

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/sim"
)

// A tally adds up the results of schedules.
type tally struct {
	mu       sync.Mutex
	runs     int
	sum      sim.Stats
	true     time.Duration
	seen     map[string]int
	verdicts map[check.Verdict]int
	worst    *sim.Result // the first that is not as promised; nil: none
}

func newTally() *tally {
	return &tally{seen: map[string]int{}, verdicts: map[check.Verdict]int{}}
}

func (t *tally) add(r sim.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.runs++
	t.sum.Add(r.Stats)
	t.true += r.True
	for fault, n := range r.Seen {
		t.seen[fault] += n
	}
	t.verdicts[r.Verdict]++
	if !r.Verdict.OK() && (t.worst == nil || rank(r.Verdict) > rank(t.worst.Verdict)) {
		t.worst = &r
	}
}

// rank orders verdicts by how bad they are.
func rank(v check.Verdict) int {
	return slices.Index([]check.Verdict{check.ProvedNothing, check.Unexpected, check.Violation}, v)
}

// schedule runs seeds first to first+count-1 of a plan in as many processes as
// there are cores, and adds their results.
func schedule(ctx context.Context, t *tally, backend, name string, nodes int, first uint64, count int) error {
	workers := min(runtime.GOMAXPROCS(0), count)
	g, ctx := errgroup.WithContext(ctx)
	for i := range workers {
		job := sim.Job{
			Wire: backend == "wire", Plan: name, Nodes: nodes, First: first + uint64(i), Stride: uint64(workers),
			Count: (count - i + workers - 1) / workers,
		}
		g.Go(func() error { return sim.Start(ctx, job, t.add) })
	}
	return g.Wait()
}

// runSchedules runs many schedules in simulated time.
func (s *settings) runSchedules(ctx context.Context) (int, error) {
	name := s.plan
	if name == "" {
		name = "random"
	}
	maker, _ := plan.Named(name)
	p := maker.Make(s.seed, s.nodes)
	if err := canSimulate(s.backend, &p); err != nil {
		return 0, err
	}
	t, start := newTally(), time.Now()
	stop := report.Progress(s.err, s.isTerminal(), func() report.Status {
		t.mu.Lock()
		defer t.mu.Unlock()
		faults := 0
		for _, n := range t.seen {
			faults += n
		}
		return report.Status{
			Done: t.runs, Total: s.schedules, Unit: "schedules",
			Grants: t.sum.Grants, Faults: faults, Overlaps: t.sum.Overlaps,
		}
	})
	err := schedule(ctx, t, s.backend, name, s.nodes, s.seed, s.schedules)
	stop()
	if err != nil {
		return 0, err
	}
	took := time.Since(start)
	fmt.Fprintf(s.out, "plan %s, %d nodes, seeds %d to %d\n\n", name, s.nodes, s.seed, s.seed+uint64(s.schedules)-1)
	for _, fault := range slices.Sorted(maps.Keys(t.seen)) {
		fmt.Fprintf(s.out, "%-18s %9d times seen to take effect\n", fault, t.seen[fault])
	}
	fmt.Fprintf(s.out, "\nschedules %d (%.0f/s), simulated hours %.1f, attempts %d, acquisitions %d, contended %d, grants %d\n",
		t.runs, float64(t.runs)/took.Seconds(), t.true.Hours(), t.sum.Attempts, t.sum.Calls, t.sum.Contended, t.sum.Grants)
	fmt.Fprintf(s.out, "overlaps %d, lost updates %d, stale writes %d\n", t.sum.Overlaps, t.sum.LostUpdates, t.sum.StaleWrites)
	fmt.Fprintf(s.out, "locks with a fence %d: wrong %d, too small without A5 %d, refused by the store %d, lost updates there %d\n",
		t.sum.Fenced, t.sum.Misnumbered, t.sum.Small, t.sum.Refused, t.sum.FencedLost)
	if p.RestartGuard > 0 {
		fmt.Fprintf(s.out, "data losses under a holder %d, timed recoveries from restarts %d, slowest %v after guard and drift\n",
			t.sum.LossesWhileHeld, t.sum.Resumptions, t.sum.SlowestResume.Round(time.Millisecond))
	}
	if p.MaxWait > 0 {
		for i, count := range t.sum.Counts() {
			fmt.Fprintf(s.out, "%s %d, ", history.MixLabels[i], count)
		}
		fmt.Fprintf(s.out, "longest wait after the healing %v\n", t.sum.LongestWait.Round(time.Millisecond))
	}
	fmt.Fprintln(s.out)
	return s.conclude(ctx, name, t)
}

// enoughSchedules is how many schedules show each kind of fault that they have, however short they are.
const enoughSchedules = 50

// proved returns the exit status of schedules that were all as promised: together they must have seen
// each kind of fault that acted and, if they transferred locks, each use of tickets and sets.
func (s *settings) proved(t *tally) int {
	status := exitAsPromised
	for _, fault := range slices.Sorted(maps.Keys(t.seen)) {
		if t.seen[fault] == 0 && t.runs >= enoughSchedules {
			fmt.Fprintf(s.out, "%s: %s was never seen to take effect\n", check.ProvedNothing, fault)
			status = exitProvedNothing
		}
	}
	for i, count := range t.sum.Counts() {
		if count == 0 && t.sum.Transfers > 0 && t.runs >= enoughSchedules {
			fmt.Fprintf(s.out, "%s: there were no %s\n", check.ProvedNothing, history.MixLabels[i])
			status = exitProvedNothing
		}
	}
	return status
}

// conclude prints the verdicts. For a violation it finds the smallest plan that shows it.
func (s *settings) conclude(ctx context.Context, name string, t *tally) (int, error) {
	for _, v := range slices.Sorted(maps.Keys(t.verdicts)) {
		fmt.Fprintf(s.out, "%d of %d schedules: %s\n", t.verdicts[v], t.runs, v)
	}
	if t.worst == nil {
		return s.proved(t), nil
	}
	w := t.worst
	fmt.Fprintf(s.out, "seed %d: %s: %s\nagain: go run ./chaos -backend %s -nodes %d -plan %s -seed %d\n",
		w.Seed, w.Verdict, w.Why, s.backend, s.nodes, name, w.Seed)
	if s.backend == "wire" {
		fmt.Fprintln(s.out, "the lock draws its pauses before new connections from no seed: it may take several runs")
	}
	if w.Verdict == check.Violation {
		maker, _ := plan.Named(name)
		p := maker.Make(w.Seed, s.nodes)
		path, err := shrink(ctx, s.backend, s.folder, &p, w)
		if err != nil {
			return 0, err
		}
		fmt.Fprintf(s.out, "shrunk: go run ./chaos -backend %s -replay %s\n", s.backend, path)
	}
	return exitOf(w.Verdict), nil
}
