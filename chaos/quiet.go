package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorumlock/redlock/chaos/quiet"
)

// quietPlan is the plan that package quiet runs.
const quietPlan = "quiet"

// quietTimeout is the NodeTimeout of its clients: all servers and clients are on one machine, which
// may be too busy for the default of 50 ms.
const quietTimeout = 300 * time.Millisecond

// validateQuiet returns which value is invalid with -plan quiet.
func (s *settings) validateQuiet() error {
	if s.jobs < 1 {
		return fmt.Errorf("-jobs %d, want at least 1", s.jobs)
	}
	if s.chosen["backend"] && s.backend != "process" {
		return fmt.Errorf("-plan %s with -backend %s, want process", quietPlan, s.backend)
	}
	for name := range s.chosen {
		if !slices.Contains([]string{"plan", "jobs", "seed", "backend"}, name) {
			return fmt.Errorf("-%s with -plan %s, which has only -jobs and -seed", name, quietPlan)
		}
	}
	return nil
}

// runQuiet runs the soak and prints what came of it.
func (s *settings) runQuiet(ctx context.Context) (int, error) {
	fmt.Fprintf(s.out, "The claim: the first command after a silence works, whatever happened to connections and nodes meanwhile.\n"+
		"The attack: %d jobs that three servers try to run, on redis-servers that close idle connections and behind\n"+
		"proxies that forget them, near and 26 ms away, in plain text and with TLS; restarts and outages during the\n"+
		"silences. NodeTimeout %v, seed %d.\n\n", s.jobs, quietTimeout, s.seed)
	started, printed := time.Now(), time.Now()
	progress := make(chan int, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for n := range progress {
			if time.Since(printed) > 10*time.Second {
				printed = time.Now()
				fmt.Fprintf(s.err, "%d of %d jobs after %v\n", n, s.jobs, time.Since(started).Round(time.Second))
			}
		}
	}()
	h, err := quiet.Run(ctx, quiet.Settings{
		Jobs: s.jobs, Seed: s.seed, NodeTimeout: quietTimeout,
		Progress: func(n int) {
			select {
			case progress <- n:
			default: // the next call reports more
			}
		},
	})
	close(progress)
	<-ended
	if err != nil {
		return 0, err
	}
	wrong, missing := judgeQuiet(h, s.jobs, quietTimeout)
	if err := s.printQuiet(h); err != nil {
		return 0, err
	}
	switch {
	case len(wrong) > 0:
		const show = 10
		fmt.Fprintf(s.out, "\nVIOLATION, %d:\n%s\n", len(wrong), strings.Join(wrong[:min(len(wrong), show)], "\n"))
		return exitViolation, nil
	case len(missing) > 0:
		fmt.Fprintf(s.out, "\nproved nothing:\n%s\n", strings.Join(missing, "\n"))
		return exitProvedNothing, nil
	}
	fmt.Fprintln(s.out, "\nas promised: every job ran once, and no call failed because of earlier trouble")
	return exitAsPromised, nil
}

// judgeQuiet returns the violations of a run, and the reasons why it proves nothing. A stall
// of half the clients' timeout is such a reason, because it can make any call fail.
func judgeQuiet(h *quiet.History, jobs int, timeout time.Duration) (wrong, missing []string) {
	wrong, missing = quiet.Check(h), quiet.Floors(h, jobs)
	if h.Stall < timeout/2 || quiet.RanTwice(h) && len(wrong) > 0 {
		return wrong, missing
	}
	return nil, slices.Concat([]string{fmt.Sprintf("the machine stalled for %v", h.Stall)}, wrong, missing)
}

// printQuiet prints the figures of a soak.
func (s *settings) printQuiet(h *quiet.History) error {
	outcomes := map[quiet.Outcome]int{}
	var begun []time.Duration
	first := map[string]int{}
	for _, c := range h.Calls {
		if c.Op != "job" {
			first[c.Op]++
			continue
		}
		outcomes[c.Outcome]++
		if c.Outcome == quiet.Ran {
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
	out := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	for _, row := range []struct {
		what string
		is   any
	}{
		{"jobs", quiet.Jobs(h)},
		{"ran", outcomes[quiet.Ran]},
		{"skipped: held", outcomes[quiet.Held]},
		{"no quorum", outcomes[quiet.NoQuorum]},
		{"failed otherwise", outcomes[quiet.Failed]},
		{"from the call to the job, p50, p99, longest", fmt.Sprint(at(0.5), ", ", at(0.99), ", ", at(1))},
		{"extensions and releases after a silence", fmt.Sprint(first["extend"], ", ", first["release"])},
		{"idle connections closed by servers, forgotten by proxies", fmt.Sprint(h.Closed, ", ", h.Forgotten)},
		{"restarts, silences with all nodes down, jobs with one away", fmt.Sprint(h.Restarts, ", ", h.Blackouts, ", ", h.Short)},
		{"connections made", h.Dials},
	} {
		fmt.Fprintf(out, "%s\t%v\n", row.what, row.is)
	}
	return out.Flush()
}
