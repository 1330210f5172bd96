package scenario

import (
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/crowd"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// Ours is the client with its defaults. PatientOurs has a long node timeout, for
// scenarios whose command counts a single timeout would change.
// Limit is the raw-socket baseline.
var (
	Ours        = contender.Redlock(report.Ours, 0)
	PatientOurs = contender.Redlock(report.Ours, time.Second)
	Limit       = contender.Raw()
)

func init() { crowd.Serve(PatientOurs) }

// All are the scenarios of this module's client, in the order of the report.
var All = []Scenario{
	Commands,
	Workload,
	Bounds,
	Wire(PatientOurs),
	Throughput([]contender.Contender{Limit, Ours}, []Comparison{
		{Of: Ours.Name, To: Limit.Name, Quantity: "pairs/s", Relation: report.AtLeast, Targets: map[string]float64{"16": 0.8, "128": 0.8}},
		{Of: Ours.Name, To: Limit.Name, Quantity: "p50"},
	}),
	RTT([]contender.Contender{Limit, Ours}),
	Busy([]contender.Contender{Limit, Ours}),
	BusyJob,
	Overload([]contender.Contender{Limit, Ours}),
	ServerPause([]contender.Contender{Ours}),
	Seldom([]contender.Contender{Limit, Ours}),
	Faults([]contender.Contender{Ours}, []int{1, 16, 128}),
	Outage([]contender.Contender{Ours}),
	Contention(PatientOurs),
	Hygiene([]contender.Contender{Ours}),
	Held,
	Availability,
}
