package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

// firstPassSeeds is the number of seeds that a mutant runs of each plan before it runs the
// remaining seeds of any plan. The unmodified library must pass the same seeds.
const firstPassSeeds = 10

// trialTimeout limits the duration of one seed or one test. Exceeding it is an error and never
// kills a mutant, because a slow machine could be the cause.
const trialTimeout = 2 * time.Minute

// A finding is a failure that a check reported in a trial.
type finding struct {
	check string
	seed  uint64
	why   string
}

// A result accumulates the findings of a trial.
type result struct {
	trial Trial
	found *finding // the first finding that kills the mutant, or nil
	other *finding // the first finding of a check that is not in Killers, or nil
	hits  int      // number of seeds that killed the mutant
	seeds int      // number of seeds run so far, starting from seed 1
	least int      // minimum number of seeds to run, even after a kill
	rates check.Rates
}

// A checkFilter reports whether a failure of the named check counts as a kill.
type checkFilter func(check string) bool

// add records that the named checks failed for seed.
func (r *result) add(counts checkFilter, seed uint64, why string, checks ...string) {
	for _, name := range checks {
		f := &finding{name, seed, why}
		switch {
		case counts(name) && r.found == nil:
			r.found = f
		case !counts(name) && r.other == nil:
			r.other = f
		}
	}
	if slices.ContainsFunc(checks, counts) {
		r.hits++
	}
}

// isEnough reports whether the mutant is killed and the minimum number of seeds has run.
func (r *result) isEnough() bool { return r.found != nil && r.seeds >= r.least }

// attempt continues the trial of r up to the given seed. It stops early once r.isEnough is true.
func (p *program) attempt(ctx context.Context, r *result, until int, counts checkFilter) error {
	switch {
	case r.seeds >= until:
		return nil
	case r.trial.Test != "":
		return p.test(ctx, r, counts)
	default:
		return p.simulated(ctx, r, until, counts)
	}
}

var (
	errTooLong = errors.New("a schedule did not finish within " + trialTimeout.String())
	errEnough  = errors.New("enough seeds")
)

// simulated runs the plan in simulated time in a child process. If the mutant crashes that process,
// a new process continues with the next seed.
func (p *program) simulated(ctx context.Context, r *result, until int, counts checkFilter) error {
	path, err := p.chaos()
	if err != nil {
		return err
	}
	for r.seeds < until && !r.isEnough() {
		err := p.runSeeds(ctx, path, r, until, counts)
		var failed *sim.FailedError
		switch {
		case errors.Is(err, errEnough):
		case errors.As(err, &failed) && crash(failed.Output) != "":
			r.seeds++
			r.add(counts, failed.Seed, failed.Output, crash(failed.Output))
		case err != nil:
			return err
		}
	}
	if maker, _ := catalog.Named(r.trial.Plan); maker.Make(1, nodes).KeepsPace && r.rates.TooSlow() {
		cost, _ := r.rates.Cost()
		r.add(counts, 0, fmt.Sprintf("faults on a minority of nodes reduced throughput by %.0f %%", 100*cost), check.CheckRate)
	}
	return nil
}

// runSeeds runs the remaining seeds, up to the given seed, in one child process.
func (p *program) runSeeds(ctx context.Context, path string, r *result, until int, counts checkFilter) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tooLong := time.AfterFunc(trialTimeout, func() { cancel(errTooLong) })
	defer tooLong.Stop()
	job := sim.Job{Wire: r.trial.Wire, Plan: r.trial.Plan, Nodes: nodes, First: uint64(r.seeds) + 1, Count: until - r.seeds}
	return sim.StartProgram(ctx, path, p.environment(), job, func(one sim.Result) {
		if ctx.Err() != nil {
			return
		}
		tooLong.Reset(trialTimeout)
		r.seeds++
		r.rates.Add(one.Rates)
		switch one.Verdict {
		case check.Violation, check.Unexpected:
			r.add(counts, one.Seed, one.Why, one.Checks...)
		case check.ProvedNothing:
			r.add(counts, one.Seed, one.Why, string(one.Verdict))
		}
		if r.isEnough() {
			cancel(errEnough)
		}
	})
}

// crash returns killLeak or killPanic if a process's output shows such a crash, and "" otherwise.
func crash(output string) string {
	switch {
	case strings.Contains(output, "deadlock:"):
		return killLeak
	case strings.Contains(output, "panic:"), strings.Contains(output, "fatal error:"):
		return killPanic
	}
	return ""
}

// test runs the trial's test.
func (p *program) test(ctx context.Context, r *result, counts checkFilter) error {
	name, folder := r.trial.Test, r.trial.Package
	path, err := p.tests(folder)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, "-test.v", "-test.failfast", "-test.run=^"+name+"$/"+r.trial.Subtests, "-test.timeout="+trialTimeout.String())
	cmd.Dir, cmd.Env = filepath.Join(p.module, folder), append(os.Environ(), p.environment()...)
	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !strings.Contains(string(out), "=== RUN   "+name+"\n"):
		return fmt.Errorf("%s did not run: %w\n%s", name, err, out)
	case strings.Contains(string(out), "panic: test timed out"):
		return fmt.Errorf("%s did not finish within %v\n%s", name, trialTimeout, out)
	case err != nil:
		r.add(counts, 0, string(out), killTest)
	}
	r.seeds++
	return nil
}
