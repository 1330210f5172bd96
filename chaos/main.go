// Command chaos injects faults while clients contend for locks, and checks the recorded history.
//
//	go run ./chaos                                  the default run, in about a minute
//	go run ./chaos -scenario FILE                   your own fault schedule
//	go run ./chaos -scenario FILE -command CMD      the same, for a lock wrapper in any language
//	go run ./chaos -list                            faults, scenarios and plans
//	go run ./chaos -matrix                          each assumption, kept and broken
//	go run ./chaos -backend sim -schedules 100000   many short runs in simulated time
//	go run ./chaos -backend wire -schedules 500     the same with the real transport
//	go run ./chaos -plan clock-jump -seed 1         one plan
//	go run ./chaos -replay FILE                     rerun a saved plan or history
//
// The last line of a run starts with PASS (exit status 0), FAIL (1) or INCONCLUSIVE (2 if the run
// could not start or finish, 3 if the machine stalled or the run had too little activity).
//
// To test a Go library, use [github.com/quorumlock/redlock/chaos/harness].
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/chaos/words"
)

func main() {
	logging.Disable() // go-redis would log the effects of faults
	s, status, done := parse(os.Args[1:], os.Stdout, os.Stderr)
	if !done {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		status = s.execute(ctx)
		stop()
	}
	os.Exit(status)
}

// execute runs the selected mode until it ends or ctx is cancelled, prints the last line and returns
// the exit status. -list runs nothing, so it has no such line.
func (s *settings) execute(ctx context.Context) int {
	if s.list {
		if err := s.printList(); err != nil {
			fmt.Fprintln(s.err, "chaos:", err)
			return exitCannotRun
		}
		return exitPass
	}
	o, err := s.run(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		o = outcome{status: exitCannotRun, reason: "interrupted", advice: "rerun and let it finish", report: o.report}
	case err != nil:
		fmt.Fprintln(s.err, "chaos:", err)
		o = outcome{status: exitCannotRun, reason: "could not run", advice: "fix the error above", report: o.report}
	}
	fmt.Fprintf(s.out, "\n%s\n", o.line())
	return o.status
}

// say prints a line of results, wrapped to the terminal's width.
func (s *settings) say(format string, args ...any) {
	for _, line := range words.Wrap(fmt.Sprintf(format, args...), words.Columns) {
		fmt.Fprintln(s.out, line)
	}
}

// printDetails prints an indented list, such as the reasons why a run is inconclusive.
func (s *settings) printDetails(details []string) {
	for _, text := range details {
		fmt.Fprintln(s.out, words.Paragraph("  ", text))
	}
}
