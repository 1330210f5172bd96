// Command nightly shows how a lock protects a scheduled job that several servers start at the
// same time.
//
// Three servers compete for the job's lock. One acquires the lock and works for longer than
// its TTL, extending it while a node crashes. The other two skip the job. A fourth server
// starts after the job has finished. It acquires the free lock, finds the job recorded as done
// in the store, and does nothing: a lock prevents concurrent runs, but only the store can
// prevent a repeated run.
//
//	go run ./examples/nightly
//	go run ./examples/nightly -nodes redis://127.0.0.1:7101,redis://127.0.0.1:7102,redis://127.0.0.1:7103
//
// Without -nodes, the example uses in-memory nodes and needs no Redis server. The last line is
// PASS (exit status 0) if the job ran exactly once, and FAIL (exit status 1) otherwise. A
// usage error exits with status 2.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, os.Args[1:])
	stop()
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
	case errors.Is(err, errUsage):
		os.Exit(2)
	default:
		os.Exit(1)
	}
}

// errUsage means that the arguments are invalid and the usage message has been printed.
var errUsage = errors.New("invalid arguments")

// run runs the scenario and prints its events and verdict to out. The error wraps errNotOnce
// if the job did not run exactly once.
func run(ctx context.Context, out io.Writer, args []string) error {
	flags := flag.NewFlagSet("nightly", flag.ContinueOnError)
	flags.SetOutput(out)
	urls := flags.String("nodes", "", "comma-separated `URLs` of independent Redis masters (default: five in-memory nodes)")
	wait := flags.Duration("wait", time.Minute, "how long a server retries while no quorum is reachable; it never waits for a held lock")
	job := flags.String("job", "settle:2026-06-30", "lock `name`: the job and the period that it processes")
	if err := flags.Parse(args); err != nil {
		return errors.Join(errUsage, err)
	}
	if *wait <= 0 {
		fmt.Fprintf(out, "-wait is %v, want more than 0\n", *wait)
		flags.Usage()
		return errUsage
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(out, "unexpected argument %q\n", flags.Arg(0))
		flags.Usage()
		return errUsage
	}

	if err := runScenario(ctx, newEventLog(out), newNodeSet(*urls, *wait), *job); err != nil {
		fmt.Fprintln(out, "\nFAIL:", strings.ReplaceAll(err.Error(), "\n", "; "))
		return err
	}
	fmt.Fprintf(out, "\nPASS: %d servers started the job, and it ran exactly once\n", contenders+1)
	return nil
}
