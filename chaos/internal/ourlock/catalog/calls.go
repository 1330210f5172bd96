package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

func calls(seed uint64, nodes int) plan.Plan {
	p := base("calls", nodes)
	p.About = "every way to acquire and keep a lock: Do, per-call options, limits, two goroutines on one lock"
	p.Expect = "one holder at a time; keep-alive continues up to its limit and no longer"
	p.Names, p.Length = 2, 10*time.Second
	p.TTLs = []time.Duration{190 * time.Millisecond, 400 * time.Millisecond, 700 * time.Millisecond}
	p.Traffic.Workers, p.Traffic.Hold = 2, plan.Span{Min: 0, Max: 1200 * time.Millisecond}
	callInManyWays(&p.Traffic)
	repeat(&p, seed, 200*time.Millisecond, 2*time.Second, func(d seeded.Dice) plan.Step { // long gaps, so most calls run without a fault
		if d.For(1).Chance(0.5) {
			return ofHolder(&p, plan.CloseClient)
		}
		return plan.Step{Fault: []string{plan.Pause, plan.DropReply, plan.Partition}[d.Int(3)], Nodes: majority(&p, d)}
	})
	return p
}

func callInManyWays(t *plan.Traffic) { t.Do, t.Options, t.Limits, t.Second = 0.4, 0.5, 0.4, 0.3 }

// Affixes that some clients add to lock names and owners.
const (
	oddPrefix = "app/{1}:"
	oddOwner  = "/eu west/50 % \u2713"
)

// even returns a plan with a different cluster size: either one node fewer than requested, which is
// an even number, or a single node.
func even(seed uint64, nodes int) plan.Plan {
	nodes--
	if seed%4 == 0 {
		nodes = 1
	}
	p := base("even", nodes)
	p.About = "an even number of nodes, or a single node; clients with a custom drift allowance, a key prefix and unusual owner names"
	p.Expect = "one holder at a time: half of the nodes is not a quorum"
	p.KeyPrefix, p.Owner = oddPrefix, oddOwner
	p.Drift = 0.03
	for range nodes {
		p.NodeRates = append(p.NodeRates, 1.015)
	}
	for range p.Clients {
		p.ClientRates = append(p.ClientRates, 0.97*1.015)
	}
	faults := []string{plan.Kill, plan.Pause, plan.DropReply, plan.Partition, plan.Reset}
	repeat(&p, seed, 250*time.Millisecond, 250*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: faults[d.Int(len(faults))], Nodes: some(d, nodes, 1+d.For(1).Int(nodes))}
	})
	return p
}
