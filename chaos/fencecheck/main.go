// Command fencecheck is the part of the chaos suite that model-checks the fencing token algorithm.
// It explores every interleaving of a few attempts, messages and faults. It checks a model, not the
// library's code.
//
//	go run ./chaos/fencecheck                the default runs, in about a minute
//	go run ./chaos/fencecheck -list          describe each run
//	go run ./chaos/fencecheck -run leased    the runs whose name matches
//	go run ./chaos/fencecheck -full          include the runs with up to 16 million states
//
// The algorithm must have no counterexample. Each weakened variant must have one, which
// validates the checker. The last line is PASS (exit status 0) if every run has the expected
// result, and FAIL (exit status 1) otherwise. An interrupted check and a usage error exit with
// status 2.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
)

const (
	exitAsExpected = iota
	exitUnexpected
	exitCannotRun
)

func main() {
	s, status, done := parse(os.Args[1:], os.Stdout, os.Stderr)
	if done {
		os.Exit(status)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	status, err := s.run(ctx)
	stop()
	if err != nil {
		fmt.Println("\nFAIL: the check did not finish:", err)
		status = exitCannotRun
	}
	os.Exit(status)
}
