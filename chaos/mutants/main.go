// Command mutants plants bugs in the lock, one at a time, and shows that the chaos suite finds each of
// them. A mutant that survives shows a gap in the suite.
//
//	go run ./chaos/mutants              all of them
//	go run ./chaos/mutants -list        what they break, and which checks may find it
//	go run ./chaos/mutants -check       report those that are stale or do not compile
//	go run ./chaos/mutants -run undo    those whose name matches
//
// It does not change the repository's files: mutants are built with go build -overlay. The exit status is
// 0 if every mutant was killed, 1 if one survived or was not reached, 2 if the program could not run: a
// mutant does not fit the source any more, or the suite finds something in the unchanged lock.
package main

import (
	"context"
	"fmt"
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
		fmt.Fprintln(os.Stderr, "mutants:", err)
		status = exitCannotRun
	}
	os.Exit(status)
}
