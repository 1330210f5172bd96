// Package cli implements the chaos command.
package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/chaos/words"
)

// Main runs the command with the arguments of the process, and returns the exit status.
func Main() int {
	logging.Disable() // go-redis would log the effects of faults
	s, status, done := parse(os.Args[1:], os.Stdout, os.Stderr)
	if !done {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		status = s.execute(ctx)
		stop()
	}
	return status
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
