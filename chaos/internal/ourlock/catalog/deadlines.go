package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// deadlines gives one client so many workers that calls keep arriving while earlier calls wait. Most
// holds and every outage outlast a call.
func deadlines(seed uint64, nodes int) plan.Plan {
	p := base("deadlines", nodes)
	p.About = "a steady stream of callers with deadlines waits for a busy lock, and a majority of nodes hangs or is killed"
	p.Expect = "a call that runs out of time says whether the lock is held or there is an outage"
	p.TTLs = []time.Duration{2 * time.Second}
	p.Length = 8 * time.Second
	p.Fencing = false
	p.Floors.Faults = 1
	p.Traffic = plan.Traffic{
		Workers:  1,
		Callers:  []int{8},
		Think:    plan.Span{Min: 0, Max: 600 * time.Millisecond},
		Hold:     plan.Span{Min: 100 * time.Millisecond, Max: 900 * time.Millisecond},
		Patience: plan.Span{Min: 300 * time.Millisecond, Max: 700 * time.Millisecond},
	}
	if seed%2 == 0 {
		p.Traffic.Options = 0.5 // includes wait limits
	}

	d := seeded.Dice(seed).ForText(p.Name)
	fault := []string{plan.Pause, plan.Kill}[d.ForText("fault").Int(2)]
	p.Steps = []plan.Step{{Fault: fault, At: 4 * time.Second, For: 2 * time.Second, Nodes: majority(&p, d)}}
	return p
}
