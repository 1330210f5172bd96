package main

import (
	"context"
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/words"
)

const line = "%-19s  %10s  %s\n"

// run checks the selected runs, prints the verdict, and returns the exit status.
func (s *settings) run(ctx context.Context) (status int, err error) {
	if s.list {
		s.printList()
		return exitAsExpected, nil
	}
	started := time.Now()
	var total tally
	fmt.Fprint(s.out, legend)
	for _, g := range s.groups {
		fmt.Fprintf(s.out, "\n%s\n\n"+line, g.Title, "RUN", "STATES", "RESULT")
		for i := range g.Runs {
			r := &g.Runs[i]
			found, err := s.check(ctx, r)
			if err != nil {
				return 0, fmt.Errorf("%s: %w", r.Name, err)
			}
			total.runs++
			switch asExpected := s.print(r, &found, g.Refuted); {
			case !asExpected:
				total.unexpected = append(total.unexpected, r.Name)
			case found.broken == 0 && !found.exhaustive:
				total.truncated++
			}
		}
	}
	return s.conclude(total, time.Since(started).Round(time.Second)), nil
}

type tally struct {
	runs       int
	truncated  int      // runs that reached the state limit without a counterexample
	unexpected []string // names of runs
}

func (s *settings) conclude(t tally, took time.Duration) int {
	runs := words.Plural(t.runs, "run")
	if len(t.unexpected) > 0 {
		fmt.Fprintf(s.out, "\nFAIL: %d of %s had an unexpected result: %s\n", len(t.unexpected), runs, words.Listed(t.unexpected))
		return exitUnexpected
	}
	caveat := ""
	if t.truncated > 0 {
		caveat = fmt.Sprintf(", but %d stopped at the -states limit", t.truncated)
	}
	fmt.Fprintf(s.out, "\nPASS: %d of %s had the expected result%s (%v)\n", t.runs, runs, caveat, took)
	return exitAsExpected
}

// check explores the states of a run, and prints its progress every 10 seconds.
func (s *settings) check(ctx context.Context, r *Run) (result, error) {
	started, printed := time.Now(), time.Now()
	return newSearch(r).run(ctx, s.limit, func(states, depth int) {
		if time.Since(printed) > 10*time.Second {
			printed = time.Now()
			fmt.Fprintf(s.err, "%s: %s states, depth %d, after %v\n", r.Name, words.Thousands(states), depth, time.Since(started).Round(time.Second))
		}
	})
}

// print prints the result of a run and reports whether it is the expected result.
func (s *settings) print(r *Run, found *result, refuted bool) bool {
	text := "holds: " + r.claims().String()
	switch {
	case found.broken != 0:
		text = "violates: " + found.broken.String()
	case !found.exhaustive:
		text = fmt.Sprintf("holds up to depth %d: %v", found.depth, r.claims())
	}
	asExpected := refuted == (found.broken != 0)
	if !asExpected {
		text = "UNEXPECTED, " + text
	}
	fmt.Fprintf(s.out, line, r.Name, words.Thousands(found.states), text)
	fmt.Fprintf(s.out, "    %v\n", r.Setting)
	if found.broken != 0 {
		fmt.Fprintf(s.out, "    %s\n", formatTrace(found.trace))
	}
	return asExpected
}

func (s *settings) printList() {
	for _, g := range s.groups {
		fmt.Fprintln(s.out, g.Title)
		for _, r := range g.Runs {
			fmt.Fprintf(s.out, "  %-19s  %s\n      %v\n", r.Name, r.Shows, r.Setting)
		}
	}
}
