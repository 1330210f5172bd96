// Package cli implements the chaos command. The flags select a [mode], which returns an [outcome]:
// the exit status and the last line of the output.
package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/internal/tools/program"
)

// Main runs the command with the arguments of the process, and returns the exit status.
func Main() int {
	logging.Disable() // go-redis would log the effects of faults
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return run(ctx, os.Args[1:], console{os.Stdout, os.Stderr})
}

// A mode is one kind of run, such as a scenario or the matrix. Its constructor validates the flags
// that are specific to it.
type mode interface {
	// run returns the verdict. With an error, only the outcome's report and cases are meaningful.
	run(ctx context.Context) (outcome, error)
}

// run runs the command until it ends or ctx is cancelled, and returns the exit status.
func run(ctx context.Context, args []string, c console) int {
	f, err := parse(args, c)
	if errors.Is(err, flag.ErrHelp) {
		return exitPass
	} else if err != nil {
		return exitCannotRun
	}
	if f.version {
		fmt.Fprintln(c.out, "chaos version", program.Version())
		return exitPass
	}
	m, err := f.selectMode()
	if err != nil {
		fmt.Fprintf(c.err, "chaos: %v; see -h\n", err)
		return exitCannotRun
	}
	start := time.Now()
	o, err := execute(ctx, f, m)
	switch {
	case err != nil && ctx.Err() != nil:
		o.status, o.reason, o.advice = exitCannotRun, "interrupted", "rerun and let it finish"
	case err != nil:
		fmt.Fprintln(c.err, "chaos:", err)
		o.status, o.reason, o.advice = exitCannotRun, "could not run", "fix the error above"
	}
	if f.list || f.check { // -list and -check have no verdict
		return o.status
	}
	if len(o.cases) == 0 {
		o.cases = []testCase{{name: "chaos", status: o.status, reason: o.explanation(), took: time.Since(start)}}
		if err != nil {
			o.cases[0].reason = err.Error()
		}
	}
	// With exitCannotRun, execute may already have reported the same write error.
	if err := writeJUnit(f.junit, o.cases); err != nil && o.status != exitCannotRun {
		fmt.Fprintln(c.err, "chaos:", err)
		o = o.worse(outcome{status: exitCannotRun, reason: "could not write the results", report: o.report})
	}
	fmt.Fprintf(c.out, "\n%s\n", o.line())
	return o.status
}

// unfinished is the reason in the reports of a run that is still running, or was interrupted.
const unfinished = "the run has not finished"

// execute runs the mode. With -backend urls, it first describes the run, and uses the user's
// servers only if -yes is set.
func execute(ctx context.Context, f *flags, m mode) (_ outcome, err error) {
	if s, ok := m.(*scenarioMode); ok {
		if err := s.load(); err != nil {
			return outcome{}, err
		}
		if !f.check {
			s.saySkipped()
		}
	}
	if f.list || f.check {
		return m.run(ctx)
	}
	// This placeholder replaces the results of an earlier run, and remains if the process is
	// killed.
	if err := writeJUnit(f.junit, []testCase{{name: "chaos", status: exitCannotRun, reason: unfinished}}); err != nil {
		return outcome{}, err
	}
	if f.backend.name == "urls" {
		if err := announce(f); err != nil {
			return outcome{}, err
		}
		if !f.yes {
			return outcome{status: exitCannotRun, reason: "nothing was run", advice: "add -yes to run against these servers"}, nil
		}
		fmt.Fprintln(f.out)
	}
	if f.metrics != "" {
		if f.backend.trace, err = serveMetrics(f.metrics, f.err); err != nil {
			return outcome{}, err
		}
	}
	return m.run(ctx)
}
