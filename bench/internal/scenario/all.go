package scenario

import (
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/contention"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// Ours is this module's client with its default options. LongTimeoutOurs has a long node timeout,
// for scenarios in which a single timeout would change the command counts. Baseline sends the same
// commands over raw sockets.
var (
	Ours            = contender.Redlock(report.Ours, 0)
	LongTimeoutOurs = contender.Redlock(report.Ours, time.Second)
	Baseline        = contender.Raw()
)

func init() { contention.Serve(LongTimeoutOurs) }

// All lists the scenarios for this module's client, in the order of the report.
var All = []Scenario{
	Commands,
	Workload,
	Bounds,
	Wire(LongTimeoutOurs),
	Throughput([]contender.Contender{Baseline, Ours}, []Comparison{
		{Of: Ours.Name, To: Baseline.Name, Quantity: "pairs/s", Relation: report.AtLeast, Targets: map[string]float64{"16": 0.8, "128": 0.8}},
		{Of: Ours.Name, To: Baseline.Name, Quantity: "p50"},
	}),
	RTT([]contender.Contender{Baseline, Ours}),
	Busy([]contender.Contender{Baseline, Ours}),
	BusyJob,
	Overload([]contender.Contender{Baseline, Ours}),
	ServerPause([]contender.Contender{Ours}),
	IdleClient([]contender.Contender{Baseline, Ours}),
	Faults([]contender.Contender{Ours}, []int{1, 16, 128}),
	Outage([]contender.Contender{Ours}),
	Contention(LongTimeoutOurs),
	Hygiene([]contender.Contender{Ours}),
	Held,
	Availability,
}
