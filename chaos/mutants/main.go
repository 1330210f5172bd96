// Command mutants does mutation testing. It injects bugs (mutants) into the library, one at a time,
// and checks that the test suite detects (kills) each of them. A surviving mutant shows a gap in
// the suite.
//
//	go run ./chaos/mutants              run all mutants
//	go run ./chaos/mutants -list        describe each mutant and the checks that may kill it
//	go run ./chaos/mutants -check       report mutants that are stale or do not compile
//	go run ./chaos/mutants -run undo    run the mutants whose name matches
//
// Mutants are built with go build -overlay, so no file changes. The last line is PASS (exit
// status 0) if every mutant was killed, and FAIL (exit status 1) if a mutant survived or was
// never executed. It is FAIL with exit status 2 if the mutants could not be tested, for
// example because one is stale or the unmodified library fails a check.
//
// Trials also overlay the runtime to make scheduling reproducible, so the first run recompiles the
// standard library. One mutation is omitted because it does not change the behavior: task.merge in
// internal/lock/nodeset could take the newer count of expected keys (Copies) instead of the larger
// count, since the newer count comes from the node's ledger.
package main

import (
	"context"
	"os"
	"os/signal"
)

// Exit statuses.
const (
	exitAllKilled = iota
	exitSurvived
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
		s.printError(err)
		status = exitCannotRun
	}
	os.Exit(status)
}
