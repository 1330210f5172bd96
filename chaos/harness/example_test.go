package harness_test

import (
	"context"
	"fmt"
	"log"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

// This example checks a lock against the rules of Redlock. It needs no servers.
// In a test, call [harness.Test] instead of Run.
func Example() {
	// To check your own lock, write a driver.Driver for it, or use harness.Command.
	lock := harness.Redlock(nil)

	for _, name := range scenarios.Conformance() {
		scenario, err := harness.Load(name)
		if err != nil {
			log.Fatal(err)
		}

		result, err := harness.Run(context.Background(), harness.Config{Scenario: scenario, Driver: lock})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s: %s\n", name, result.Verdict, result.Reason)
	}
}
