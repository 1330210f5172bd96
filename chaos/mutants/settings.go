package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"
	"text/tabwriter"
)

// settings holds the parsed flags.
type settings struct {
	out io.Writer
	err io.Writer

	mutants  []Mutant // the selected mutants
	seeds    int
	minSeeds int
	parallel int
	list     bool
	check    bool
}

const usage = `Usage: go run ./chaos/mutants [flags]

Injects bugs (mutants) into the library, one at a time, and checks that the test suite detects
(kills) each of them. A mutant runs until a check kills it or its seeds are exhausted. The
unmodified library must pass the same plan with the same seeds. No file is changed.

`

const exitStatuses = `
Exit status:
  0  every mutant was killed
  1  a mutant survived, or its code was never executed
  2  usage error, or the mutants could not be tested
`

// parse parses the command line. If done is true, the program must exit with status.
func parse(args []string, out, errs io.Writer) (s *settings, status int, done bool) {
	s = &settings{out: out, err: errs}
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	flags.SetOutput(errs)
	flags.Usage = func() {
		fmt.Fprint(errs, usage)
		flags.PrintDefaults()
		fmt.Fprint(errs, exitStatuses)
	}
	var pattern string
	flags.StringVar(&pattern, "run", "", "test only the mutants whose name matches this regular `expression`")
	flags.IntVar(&s.seeds, "seeds", 240, "maximum number of seeds per plan")
	flags.IntVar(&s.minSeeds, "min-seeds", 1, "minimum number of seeds to run, even after a kill, to measure the detection rate")
	flags.IntVar(&s.parallel, "parallel", min(runtime.GOMAXPROCS(0), 4), "number of mutants to test concurrently")
	flags.BoolVar(&s.list, "list", false, "list the mutants")
	flags.BoolVar(&s.check, "check", false, "report all mutants that are stale or do not compile, and run none")
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return nil, exitAllKilled, true
	}
	if err != nil {
		return nil, exitCannotRun, true
	}
	if err := s.choose(pattern, flags.Args()); err != nil {
		fmt.Fprintf(errs, "mutants: %v; run with -h for usage\n", err)
		return nil, exitCannotRun, true
	}
	return s, 0, false
}

func (s *settings) choose(pattern string, rest []string) error {
	if len(rest) > 0 {
		return fmt.Errorf("unknown argument %q", rest[0])
	}
	if s.seeds < 1 || s.parallel < 1 {
		return fmt.Errorf("-seeds %d and -parallel %d, want 1 or more", s.seeds, s.parallel)
	}
	if s.minSeeds < 1 {
		return fmt.Errorf("-min-seeds %d, want 1 or more", s.minSeeds)
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	for _, m := range Catalog() {
		if expression.MatchString(m.Name) {
			s.mutants = append(s.mutants, m)
		}
	}
	if len(s.mutants) == 0 {
		return fmt.Errorf("-run %q matches no mutant", pattern)
	}
	return nil
}

// printList lists the mutants.
func (s *settings) printList() error {
	out := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "MUTANT\tINJECTED BUG\tMAY BE KILLED BY\tPLANS")
	for _, m := range s.mutants {
		var plans []string
		for _, t := range m.Trials {
			plans = append(plans, t.String())
		}
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\n", m.Name, m.Breaks, strings.Join(m.Killers, ", "), strings.Join(plans, ", "))
	}
	return out.Flush()
}
