// Command chaos injects faults while clients contend for locks, and checks the recorded history.
//
//	go run ./chaos                                  the default run, in about a minute
//	go run ./chaos -scenario FILE                   your own fault schedule
//	go run ./chaos -scenario FILE -command CMD      the same, for a lock wrapper in any language
//	go run ./chaos -scenario FILE -driver CMD       the same, for a library in any language
//	go run ./chaos -scenario conformance            a result for each rule of Redlock
//	go run ./chaos -list                            scenarios, faults and plans
//	go run ./chaos -matrix                          each assumption, kept and broken
//	go run ./chaos -backend sim -schedules 100000   many short runs in simulated time
//	go run ./chaos -backend wire -schedules 500     the same with the real transport
//	go run ./chaos -plan clock-jump -seed 1         one plan
//	go run ./chaos -replay FILE                     rerun a saved plan or history
//
// The last line of a run starts with PASS (exit status 0), FAIL (1) or INCONCLUSIVE (2 if the run
// could not start or finish, 3 if the machine stalled or the run had too little activity).
//
// To test a Go library, use [github.com/quorumlock/redlock/chaos/harness] with the packages driver
// and scenarios.
package main

import (
	"os"

	"github.com/quorumlock/redlock/chaos/internal/cli"
)

func main() { os.Exit(cli.Main()) }
