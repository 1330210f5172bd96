package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/idlejobs"
)

// quietPlan is the plan that package idlejobs runs.
const quietPlan = "quiet"

const quietExpect = "every job runs once, and no call fails because of a stale connection"

// quietTimeout is the NodeTimeout of the quiet plan's clients. All servers and clients share one
// machine, which may be too busy for the default of 50 ms.
const quietTimeout = 300 * time.Millisecond

// quietMode runs jobs with idle periods between them, on its own servers.
type quietMode struct {
	console
	jobs int
	seed uint64
}

func newQuietMode(f *flags) (mode, error) {
	if f.jobs < 1 {
		return nil, fmt.Errorf("-jobs %d, want at least 1", f.jobs)
	}
	if f.given["backend"] && f.backend.name != "process" {
		return nil, fmt.Errorf("-plan %s with -backend %s, want process", quietPlan, f.backend.name)
	}
	for name := range f.given {
		if !slices.Contains([]string{"plan", "jobs", "seed", "backend"}, name) {
			return nil, fmt.Errorf("-%s with -plan %s, which accepts only -jobs and -seed", name, quietPlan)
		}
	}
	return quietMode{f.console, f.jobs, f.seed}, nil
}

func (m quietMode) run(ctx context.Context) (outcome, error) {
	m.say("Plan %s: three servers compete for each of %d jobs. Between jobs, Redis closes idle connections, "+
		"proxies drop them silently, and nodes restart or go down. Nodes are local or 26 ms away, with and without TLS. "+
		"NodeTimeout %v, seed %d.", quietPlan, m.jobs, quietTimeout, m.seed)
	m.say("Expected: %s.\n", quietExpect)
	started, printed := time.Now(), time.Now()
	progress := make(chan int, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for n := range progress {
			if time.Since(printed) > 10*time.Second {
				printed = time.Now()
				fmt.Fprintf(m.err, "%d of %d jobs after %v\n", n, m.jobs, time.Since(started).Round(time.Second))
			}
		}
	}()
	h, err := idlejobs.Run(ctx, idlejobs.Settings{
		Jobs: m.jobs, Seed: m.seed, NodeTimeout: quietTimeout,
		Progress: func(n int) {
			select {
			case progress <- n:
			default: // drop this update; a later one supersedes it
			}
		},
	})
	close(progress)
	<-ended
	if err != nil {
		return outcome{}, err
	}
	wrong, missing := judgeQuiet(h, m.jobs, quietTimeout)
	if err := m.printTotals(h); err != nil {
		return outcome{}, err
	}
	const shown = 10
	m.printDetails(slices.Concat(wrong[:min(len(wrong), shown)], missing[:min(len(missing), shown)]))
	switch {
	case len(wrong) > 0:
		return outcome{status: exitFail, reason: humanize.Plural(len(wrong), "violation") + ": a job did not run exactly once, or a call failed"}, nil
	case len(missing) > 0 && quietStalled(h, quietTimeout):
		return outcome{status: exitInconclusive, reason: missing[0], advice: "rerun when it is idle"}, nil
	case len(missing) > 0:
		return outcome{status: exitInconclusive, reason: missing[0], advice: "try another -seed"}, nil
	}
	return outcome{status: exitPass, reason: humanize.Plural(m.jobs, "job") + " ran exactly once, and no call failed because of a stale connection"}, nil
}

// quietStalled reports whether the machine stalled for half the clients' timeout, which can make
// any call fail.
func quietStalled(h *idlejobs.History, timeout time.Duration) bool { return h.Stall >= timeout/2 }

// judgeQuiet returns the violations of a run, and the reasons why it is inconclusive.
func judgeQuiet(h *idlejobs.History, jobs int, timeout time.Duration) (wrong, missing []string) {
	wrong, missing = idlejobs.Check(h), idlejobs.Floors(h, jobs)
	if !quietStalled(h, timeout) || idlejobs.RanTwice(h) && len(wrong) > 0 {
		return wrong, missing
	}
	return nil, slices.Concat([]string{stalled(h.Stall).reason}, wrong, missing)
}

func (m quietMode) printTotals(h *idlejobs.History) error {
	outcomes := map[idlejobs.Outcome]int{}
	var begun []time.Duration
	first := map[string]int{}
	for _, c := range h.Calls {
		if c.Op != "job" {
			first[c.Op]++
			continue
		}
		outcomes[c.Outcome]++
		if c.Outcome == idlejobs.Ran {
			begun = append(begun, c.Begun-c.From)
		}
	}
	if len(begun) == 0 {
		return errors.New("no job ran")
	}
	slices.Sort(begun)
	at := func(q float64) time.Duration {
		return begun[int(q*float64(len(begun)-1))].Round(100 * time.Microsecond)
	}
	out := tabwriter.NewWriter(m.out, 0, 0, 2, ' ', 0)
	for _, row := range []struct {
		what string
		is   any
	}{
		{"jobs", idlejobs.Jobs(h)},
		{"ran", outcomes[idlejobs.Ran]},
		{"skipped because the lock was held", outcomes[idlejobs.Held]},
		{"failed with ErrNoQuorum", outcomes[idlejobs.NoQuorum]},
		{"failed with another error", outcomes[idlejobs.Failed]},
		{"job start latency: p50, p99, max", fmt.Sprint(at(0.5), ", ", at(0.99), ", ", at(1))},
		{"extensions, releases after an idle period", fmt.Sprint(first["extend"], ", ", first["release"])},
		{"idle connections closed by servers, dropped by proxies", fmt.Sprint(h.Closed, ", ", h.Forgotten)},
		{"restarts, full outages, jobs with a minority down", fmt.Sprint(h.Restarts, ", ", h.Blackouts, ", ", h.Short)},
		{"connections opened", h.Dials},
	} {
		fmt.Fprintf(out, "%s\t%v\n", row.what, row.is)
	}
	return out.Flush()
}
