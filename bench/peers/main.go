// Command peers compares this module's client with other Go lock libraries for Redis. Every
// comparison includes each library's best known configuration for that scenario, and the
// clients alternate within each round.
//
//	cd bench/peers && GOWORK=off go run . -quick    a few minutes
//	cd bench/peers && GOWORK=off go run .           about 50 minutes
//
// It is a separate module so that users of the lock do not download the other libraries.
package main

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/bench/internal/command"
	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/contention"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
)

var (
	// These are the peers that use a quorum of all nodes, and the peers that use a single node.
	quorums = []contender.Contender{redsyncDefault, redsyncFailFast, redsyncPooled, redsyncShort, redsyncRueidis}
	single  = []contender.Contender{rueidisLock, bsmLock, bsmPooled}

	peers = slices.Concat(quorums, []contender.Contender{redsyncWithTimeout(50 * time.Millisecond), redsyncRueidisBackoff}, single)

	// These are the best configurations of each library and driver for many concurrent callers on
	// healthy nodes.
	tuned = []contender.Contender{redsyncPooled, redsyncRueidis, rueidisLock, bsmPooled}

	// These configurations compete under contention, where the retry delay matters more than the
	// pool size.
	waiting = []contender.Contender{redsyncDefault, redsyncFailFast, redsyncRueidis, redsyncRueidisBackoff, rueidisLock, bsmLock}

	// These configurations leave the fewest orphaned keys.
	cleanest = []contender.Contender{redsyncDefault, redsyncFailFast, rueidisLock, bsmLock}

	// These configurations are measured in an outage. redsyncPooled is omitted because it differs
	// from redsyncFailFast there only by longer timeouts.
	failing = []contender.Contender{redsyncDefault, redsyncFailFast, redsyncShort, redsyncRueidis}
)

func init() { contention.Serve(waiting...) }

func main() { os.Exit(run()) }

func run() (status int) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b := command.Bench{
		Name:   "peers",
		Use:    "cd bench/peers && GOWORK=off go run .",
		Out:    "../out",
		Rounds: 3,
		Modules: []string{
			"github.com/redis/go-redis/v9", "github.com/go-redsync/redsync/v4",
			"github.com/redis/rueidis", "github.com/bsm/redislock",
		},
		Scenarios: scenarios(),
		Peers:     peers,
	}
	return b.Main(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

func scenarios() []scenario.Scenario {
	ours, longTimeout, baseline := scenario.Ours, scenario.LongTimeoutOurs, scenario.Baseline
	oneNode := ours.OnOneNode()
	with := func(peers []contender.Contender, first ...contender.Contender) []contender.Contender {
		return append(first, peers...)
	}
	all := slices.Concat(quorums, single)
	const pairs, p50 = "pairs/s", "p50"
	oneNodeTargets := map[string]float64{"16": 1.1, "128": 1.5}
	return []scenario.Scenario{
		scenario.Price(with(all, longTimeout)),
		scenario.Wire(with(all, longTimeout)...),
		scenario.Throughput(slices.Concat(with(quorums, baseline, ours), with(single, oneNode)), []scenario.Comparison{
			{Of: ours.Name, To: redsyncDefault.Name, Quantity: pairs, Relation: report.AtLeast, Targets: map[string]float64{"16": 5, "128": 10}},
			{Of: ours.Name, To: redsyncRueidis.Name, Quantity: pairs, Relation: report.AtLeast, Targets: map[string]float64{"1": 1, "16": 3, "128": 4}},
			{Of: ours.Name, To: baseline.Name, Quantity: pairs, Relation: report.AtLeast, Targets: map[string]float64{"16": 0.8, "128": 0.8}},
			{Of: ours.Name, To: redsyncDefault.Name, Quantity: p50, Relation: report.AtMost, Targets: map[string]float64{"1": 0.7}},
			{Of: ours.Name, To: redsyncRueidis.Name, Quantity: p50, Relation: report.AtMost, Targets: map[string]float64{"1": 1.1}},
			{Of: oneNode.Name, To: rueidisLock.Name, Quantity: pairs, Relation: report.AtLeast, Targets: oneNodeTargets},
			{Of: oneNode.Name, To: bsmPooled.Name, Quantity: pairs, Relation: report.AtLeast, Targets: oneNodeTargets},
		}),
		scenario.RTT(with(tuned, baseline, ours)),
		scenario.Busy(with(tuned, baseline, ours, oneNode)),
		scenario.BusyJob,
		scenario.Overload(with(tuned, baseline, ours, oneNode)),
		scenario.Faults(with(quorums, baseline, ours), []int{16}),
		scenario.Outage(with(failing, ours)),
		scenario.OutageTimeouts(redsyncWithTimeout),
		scenario.Contention(longTimeout, waiting...),
		scenario.Service(ours, redsyncDefault, redsyncFailFast),
		scenario.ServerPause(with(tuned, ours)),
		scenario.Hygiene(with(cleanest, ours)),
	}
}
