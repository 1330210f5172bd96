package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
)

type settings struct {
	out io.Writer // results
	err io.Writer // progress and errors

	groups []Group // only the selected runs
	limit  int     // maximum number of states per run
	list   bool
}

const usage = `Usage: go run ./chaos/fencecheck [flags]

Explores every interleaving of attempts, messages and faults in a model of the fencing token
algorithm. Weakened variants must produce a counterexample, which validates the checker.

  go run ./chaos/fencecheck -list          describe each run
  go run ./chaos/fencecheck -run leased    check the runs whose name matches
  go run ./chaos/fencecheck -run '^W'      print a shortest counterexample for each W variant
  go run ./chaos/fencecheck -full          include runs of up to 16 million states (needs 1.2 GB)

`

// parse parses the command line. If done is true, the program must exit with status.
func parse(args []string, out, errs io.Writer) (s *settings, status int, done bool) {
	s = &settings{out: out, err: errs}
	flags := flag.NewFlagSet("fencecheck", flag.ContinueOnError)
	flags.SetOutput(errs)
	flags.Usage = func() {
		fmt.Fprint(errs, usage)
		flags.PrintDefaults()
		fmt.Fprint(errs, "\nExit status: 0 PASS, 1 FAIL (a run had an unexpected result), 2 usage error or interrupted.\n")
	}
	var pattern string
	var full bool
	flags.StringVar(&pattern, "run", "", "check only the runs whose name matches this regular `expression`, including large runs")
	flags.IntVar(&s.limit, "states", 40_000_000, "maximum number of states per run; a million states need about 75 MB")
	flags.BoolVar(&full, "full", false, "include the large runs")
	flags.BoolVar(&s.list, "list", false, "list the runs")
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return nil, exitAsExpected, true
	}
	if err != nil {
		return nil, exitCannotRun, true
	}
	if err := s.choose(pattern, full || s.list, flags.Args()); err != nil {
		fmt.Fprintf(errs, "fencecheck: %v; run with -h for usage\n", err)
		return nil, exitCannotRun, true
	}
	return s, 0, false
}

// choose selects the runs that match pattern. Without a pattern, it omits the large runs
// unless full is true.
func (s *settings) choose(pattern string, full bool, rest []string) error {
	if len(rest) > 0 {
		return fmt.Errorf("unknown argument %q", rest[0])
	}
	if s.limit < 1 {
		return fmt.Errorf("-states %d, want 1 or more", s.limit)
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	for _, g := range Catalog() {
		var runs []Run
		for _, r := range g.Runs {
			if expression.MatchString(r.Name) && (full || pattern != "" || !r.Full) {
				runs = append(runs, r)
			}
		}
		if g.Runs = runs; len(runs) > 0 {
			s.groups = append(s.groups, g)
		}
	}
	if len(s.groups) == 0 {
		return fmt.Errorf("-run %q matches no run", pattern)
	}
	return nil
}
