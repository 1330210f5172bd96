// Command settlement is a batch on a real database, told as a story: package batch, on
// three servers, meets what locks cannot prevent.
//
// A server is killed between two steps, and the next one goes on from there. One stands
// still with a write on its way, which is refused when it arrives. Redis loses a majority,
// so that two servers hold the lock at the same time. It loses everything, when a server
// whose clock is a day behind is to do a day again. In the end the tables are compared
// with those of a single run to which nothing has happened.
//
//	go run ./examples/settlement
//	go run ./examples/settlement -dsn postgres://user@host/database
//
// Without -dsn it starts a PostgreSQL server in a temporary folder, if one is installed. In
// yours it makes two schemas, and removes them. The Redis masters are inside the process.
// The exit status is 1 if anything has come differently, and 2 if the story could not begin.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/postgres"
)

// atMost bounds the story, which takes about 10 seconds.
const atMost = 3 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, os.Args[1:])
	stop()
	os.Exit(statusOf(err, os.Stderr))
}

var (
	errUsage    = errors.New("wrong usage") // the user was told
	errNoServer = errors.New("no PostgreSQL server can be started here; start one, or name a database with -dsn")
)

// statusOf returns the exit status for what run returned, and says why it is not 0.
func statusOf(err error, errs io.Writer) (status int) {
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
		return 0
	case errors.Is(err, errUsage):
		return 2
	}
	fmt.Fprintln(errs, "settlement:", err)
	if errors.Is(err, errNoServer) {
		return 2
	}
	return 1
}

// run tells the story on out, and returns an error if it has come differently.
func run(ctx context.Context, out io.Writer, args []string) (err error) {
	flags := flag.NewFlagSet("settlement", flag.ContinueOnError)
	flags.SetOutput(out)
	dsn := flags.String("dsn", "", "PostgreSQL database to use, as URL or as keywords and values (default: a server of its own)")
	if err := flags.Parse(args); err != nil {
		return errors.Join(errUsage, err)
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(out, "unexpected argument %q\n", flags.Arg(0))
		flags.Usage()
		return errUsage
	}
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	if *dsn == "" {
		server, err := postgres.Start(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", errNoServer, err)
		}
		defer server.Stop() //nolint:errcheck // its folder is removed later if not now
		*dsn = server.DSN()
	}
	return tell(ctx, out, *dsn, realTime)
}
