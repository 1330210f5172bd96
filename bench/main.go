// Command bench measures the cost of a lock: commands per node count, latency, throughput
// and memory, with healthy and with faulty nodes. It checks the servers' command counts
// against predictions and writes a report with charts to bench/out.
//
//	go run ./bench -only commands   commands per node count, in a few seconds
//	go run ./bench -only workload -masters 3,5 -ttl 30s -job 90s -rate 200/m -contended 10%
//	                                commands, bytes and availability for your workload
//	go run ./bench -quick           check every prediction, in about 90 seconds
//	go run ./bench                  measure everything, in about 40 minutes
//	go run ./bench -render FOLDER   rebuild the report from recorded data
//	go run ./bench -only contention -before PROGRAM
//	                                compare with an earlier build of this command
//
// The exit status is 0 if every prediction matched, 1 if a prediction was wrong, and 2 if a
// scenario could not be measured.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/quorumlock/redlock/bench/internal/command"
	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/internal/tools/program"
)

func main() { os.Exit(run()) }

func run() (status int) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b := command.Bench{
		Name:      "client",
		Use:       program.Command("./bench"),
		Out:       defaultOut(),
		Rounds:    5,
		Modules:   []string{"github.com/redis/go-redis/v9"},
		Scenarios: scenario.All,
	}
	return b.Main(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

// defaultOut returns the default output folder. In the folder where the program is installed,
// "bench" is the executable, so bench/out cannot be created there.
func defaultOut() string {
	if info, err := os.Stat("bench"); err == nil && !info.IsDir() {
		return "bench-out"
	}
	return "bench/out"
}
