package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

const line = "%-34s  %-18s  %-18s  %9s  %6s\n"

const legend = `Each mutant is a deliberate bug that the test suite must detect (kill).
SEEDS is the number of seeds that detected the bug, out of the seeds that were run.

`

func (s *settings) printHead() {
	fmt.Fprint(s.out, legend)
	fmt.Fprintf(s.out, line, "MUTANT", "KILLED BY", "PLAN", "SEEDS", "TIME")
}

// print prints the result for a mutant.
func (s *settings) print(o *outcome) {
	by, plan, seeds := "SURVIVED", "", ""
	switch {
	case !o.reached:
		by = "NOT REACHED"
	case o.found != nil:
		by = check.Verdict(o.found.check).Label() // a killer is a check or a verdict
		if o.trial.Test == "" {                   // test names are too long for the column
			plan = o.trial.String()
		}
		if o.found.seed > 0 { // 0 for a test, or for a finding over all seeds
			seeds = fmt.Sprintf("%d of %d", o.hits, o.seeds)
		}
	}
	fmt.Fprintf(s.out, line, o.mutant.Name, by, plan, seeds, fmt.Sprintf("%.1fs", o.took.Seconds()))
	if !o.killed() && o.other != nil {
		why, _, _ := strings.Cut(o.other.why, "\n")
		fmt.Fprintf(s.out, "    check %q failed with seed %d, but is not in the mutant's Killers: %s\n", o.other.check, o.other.seed, why)
	}
}

// conclude prints the verdict and returns the exit status.
func (s *settings) conclude(outcomes []outcome, took time.Duration) int {
	killed, missed := 0, 0
	for i := range outcomes {
		switch o := &outcomes[i]; {
		case o.killed():
			killed++
		case !o.reached:
			missed++
		}
	}
	summary := fmt.Sprintf("%d of %s killed", killed, humanize.Plural(len(outcomes), "mutant"))
	took = took.Round(time.Second)
	if killed < len(outcomes) {
		fmt.Fprintf(s.out, "\nFAIL: %s, %d survived, %d not reached (%v)\n", summary, len(outcomes)-killed-missed, missed, took)
		return exitSurvived
	}
	fmt.Fprintf(s.out, "\nPASS: %s (%v)\n", summary, took)
	return exitAllKilled
}

// printError prints an error that stopped the run. The verdict repeats its first line.
func (s *settings) printError(err error) {
	fmt.Fprintln(s.err, "mutants:", err)
	reason, _, _ := strings.Cut(err.Error(), "\n")
	fmt.Fprintln(s.out, "\nFAIL: testing stopped:", strings.TrimSuffix(reason, ":"))
}
