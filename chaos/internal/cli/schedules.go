package cli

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
	"github.com/quorumlock/redlock/chaos/internal/table"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/sim"
	"github.com/quorumlock/redlock/chaos/words"
)

// A tally adds up the results of schedules.
type tally struct {
	mu       sync.Mutex
	runs     int
	sum      sim.Stats
	true     time.Duration
	seen     map[string]int
	verdicts map[check.Verdict]int
	worst    *sim.Result // the first with the worst verdict; nil if all passed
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

// rank orders verdicts from best to worst.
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
func (s *settings) runSchedules(ctx context.Context) (outcome, error) {
	p := s.selectedPlan(s.seed)
	if err := canSimulate(s.backend, p); err != nil {
		return outcome{}, err
	}
	s.introduce(p)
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
	err := schedule(ctx, t, s.backend, p.Name, s.nodes, s.seed, s.schedules)
	stop()
	if err != nil {
		return outcome{}, err
	}
	if err := s.printTally(p, t, time.Since(start)); err != nil {
		return outcome{}, err
	}
	if t.worst != nil {
		return s.explainWorst(ctx, t.worst)
	}
	if missing := t.missing(); len(missing) > 0 {
		s.printDetails(missing)
		return outcome{status: exitInconclusive, reason: missing[0], advice: "raise -schedules"}, nil
	}
	found := "no violation"
	if p.Class == history.OutOfModel {
		found = "the checker detected the expected violation"
	}
	return outcome{status: exitPass, reason: fmt.Sprintf("%s in %s of plan %s", found, words.Plural(t.runs, "schedule"), p.Name)}, nil
}

// printTally prints the totals of all schedules.
func (s *settings) printTally(p *plan.Plan, t *tally, took time.Duration) error {
	if len(t.seen) > 0 {
		faults := table.New("fault", ">verified")
		for _, fault := range slices.Sorted(maps.Keys(t.seen)) {
			faults.Add(fault, words.Thousands(t.seen[fault]))
		}
		fmt.Fprintln(s.out)
		if err := faults.WriteText(s.out); err != nil {
			return err
		}
	}
	s.say("\nschedules %d (seeds %d to %d, %.0f/s), simulated time %s",
		t.runs, s.seed, s.seed+uint64(s.schedules)-1, float64(t.runs)/took.Seconds(), words.Length(t.true))
	s.say("acquire calls %d, contended %d, attempts %d, grants %d", t.sum.Calls, t.sum.Contended, t.sum.Attempts, t.sum.Grants)
	s.say("overlaps %d, lost updates %d, stale writes %d", t.sum.Overlaps, t.sum.LostUpdates, t.sum.StaleWrites)
	s.say("fencing tokens %d: out of order %d, too small while A5 was broken %d", t.sum.Fenced, t.sum.Misnumbered, t.sum.Small)
	s.say("fenced store: rejections %d, lost updates %d", t.sum.Refused, t.sum.FencedLost)
	if p.RestartGuard > 0 {
		s.say("data losses while a lock was held %d, recoveries from restarts %d", t.sum.LossesWhileHeld, t.sum.Resumptions)
		s.say("slowest recovery %v after the restart guard and its drift allowance", t.sum.SlowestResume.Round(time.Millisecond))
	}
	if p.MaxWait > 0 {
		for i, count := range t.sum.Counts() {
			s.say("%s %d", history.MixLabels[i], count)
		}
		s.say("longest wait after the faults %v", t.sum.LongestWait.Round(time.Millisecond))
	}
	fmt.Fprintln(s.out)
	for _, v := range slices.Sorted(maps.Keys(t.verdicts)) {
		s.say("%d of %d schedules: %s", t.verdicts[v], t.runs, v.Label())
	}
	return nil
}

// enoughSchedules is the number of schedules from which each injected fault must have taken effect
// at least once.
const enoughSchedules = 50

// missing returns what the schedules as a whole failed to exercise: a fault that never took effect or,
// if they transferred locks, a use of tickets or lock sets.
func (t *tally) missing() (missing []string) {
	if t.runs < enoughSchedules {
		return nil
	}
	for _, fault := range slices.Sorted(maps.Keys(t.seen)) {
		if t.seen[fault] == 0 {
			missing = append(missing, fmt.Sprintf("fault %s never took effect", fault))
		}
	}
	for i, count := range t.sum.Counts() {
		if count == 0 && t.sum.Transfers > 0 {
			missing = append(missing, "there were no "+history.MixLabels[i])
		}
	}
	return missing
}

// explainWorst prints how to replay the worst schedule. For a violation it also writes a minimized plan.
func (s *settings) explainWorst(ctx context.Context, worst *sim.Result) (outcome, error) {
	p := s.selectedPlan(worst.Seed)
	r := simulatedResult(p.Name, worst)
	s.printReplay(s.backend, r)
	o := r.outcome()
	if worst.Verdict != check.Violation {
		return o, nil
	}
	path, err := shrink(ctx, s.backend, s.folder, p, worst)
	if err != nil {
		return outcome{}, err
	}
	fmt.Fprintf(s.out, "Minimized: go run ./chaos -backend %s -replay %s\n", s.backend, path)
	o.report = path
	return o, nil
}

func simulatedResult(name string, of *sim.Result) result {
	r := result{plan: name, seed: of.Seed, verdict: of.Verdict, why: of.Why, grants: of.Stats.Grants}
	if len(of.Checks) > 0 {
		r.check = of.Checks[0]
	}
	return r
}

// printReplay prints why a run of a named plan did not pass, and the command that repeats it.
func (s *settings) printReplay(backend string, r result) {
	s.say("Plan %s, seed %d: %s: %s", r.plan, r.seed, r.verdict.Label(), r.why)
	fmt.Fprintf(s.out, "Replay: go run ./chaos -backend %s%s -nodes %d -plan %s -seed %d\n", backend, s.backendFlags(), s.nodes, r.plan, r.seed)
	if backend == "wire" {
		s.say("Reconnect backoff is not seeded, so reproducing this may take several runs.")
	}
}
