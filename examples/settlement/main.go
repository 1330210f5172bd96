// Command settlement runs the job of package batch on three servers and a real PostgreSQL
// database, and injects the faults that a lock alone cannot handle.
//
// A server is killed between two steps, and the next server resumes its work. A server is
// paused just before a write, and the database rejects the late write. A majority of the Redis
// masters lose their data, so two servers hold the lock at once. All masters lose their data
// before a server with a slow clock reruns a day. Finally, the tables are compared with those
// of a run without faults.
//
//	go run ./examples/settlement
//	go run ./examples/settlement -dsn postgres://user@host/database
//
// Without -dsn, the example starts the installed PostgreSQL server in a temporary directory.
// With -dsn, it creates two schemas in that database and drops them afterwards. The Redis
// masters run in-process. The last line is PASS (exit status 0) or FAIL (exit status 1, or 2
// if PostgreSQL cannot be started). A usage error also exits with status 2.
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

	"github.com/quorumlock/redlock/internal/testbed/postgres"
)

// scenarioTimeout is the timeout of the scenario, which normally takes about 10 seconds.
const scenarioTimeout = 3 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, os.Args[1:])
	stop()
	os.Exit(conclude(err, os.Stdout))
}

var (
	errUsage    = errors.New("invalid arguments") // the usage message has been printed
	errNoServer = errors.New("cannot start PostgreSQL; install it, or name a database with -dsn")
)

// conclude prints the verdict for the scenario's result, and returns the exit status.
func conclude(err error, out io.Writer) (status int) {
	switch {
	case err == nil:
		fmt.Fprintln(out, "\nPASS: despite the four faults, the settlement is identical to a run without faults")
		return 0
	case errors.Is(err, flag.ErrHelp):
		return 0
	case errors.Is(err, errUsage):
		return 2
	}
	fmt.Fprintln(out, "\nFAIL:", strings.ReplaceAll(err.Error(), "\n", "; "))
	if errors.Is(err, errNoServer) {
		return 2
	}
	return 1
}

// run runs the scenario and prints its events to out. It returns an error if a server behaves
// unexpectedly or the faults change the result.
func run(ctx context.Context, out io.Writer, args []string) (err error) {
	flags := flag.NewFlagSet("settlement", flag.ContinueOnError)
	flags.SetOutput(out)
	dsn := flags.String("dsn", "", "PostgreSQL connection string, as a URL or as keyword=value pairs (default: start a temporary server)")
	if err := flags.Parse(args); err != nil {
		return errors.Join(errUsage, err)
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(out, "unexpected argument %q\n", flags.Arg(0))
		flags.Usage()
		return errUsage
	}
	ctx, cancel := context.WithTimeout(ctx, scenarioTimeout)
	defer cancel()
	if *dsn == "" {
		server, err := postgres.Start(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", errNoServer, err)
		}
		defer server.Stop() //nolint:errcheck // a leftover directory is removed later
		*dsn = server.DSN()
	}
	return runScenario(ctx, out, *dsn, realTime)
}
