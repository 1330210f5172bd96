package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// hoursApart are wall-clock offsets so large that they cannot order fencing tokens.
var hoursApart = []time.Duration{0, -3 * time.Hour, 2 * time.Hour}

func wallClocks(seed uint64, nodes int) plan.Plan {
	p := base("wall-clocks", nodes)
	p.About = "clients' wall clocks are hours apart, and a minority of nodes is killed and restarts with its data"
	p.Expect = "one holder at a time; the nodes' counters keep fencing tokens increasing"
	p.ClientWalls = hoursApart
	// Fencing needs a second round here, which must not lengthen the validity. To expose that,
	// holders keep their locks until expiry, contenders retry constantly, and latency is high.
	p.StopMargin, p.TTLs = 1, []time.Duration{200 * time.Millisecond}
	p.Network.Delay = plan.Span{Min: 2 * time.Millisecond, Max: 12 * time.Millisecond}
	p.Traffic.Abandon, p.Traffic.Try, p.Traffic.Think.Max = 0.3, 0.8, 5*time.Millisecond
	repeat(&p, seed, 400*time.Millisecond, 300*time.Millisecond, func(d seeded.Dice) plan.Step { return plan.Step{Fault: plan.Kill, Nodes: minority(&p, d)} })
	p.Traffic.Try = 1 // queued waiters rarely send concurrent attempts, so use TryAcquire
	return p
}

func taught(seed uint64, nodes int) plan.Plan {
	p := base("taught", nodes)
	p.Class = history.Slack
	p.About = "one minority after another loses its keys and counters while the other nodes have the lock; clients' wall clocks are hours apart"
	p.Expect = "fencing tokens increase: repairing a key also restores the node's counter"
	p.ClientWalls, p.Length = hoursApart, 10*time.Second
	p.Traffic = plan.Traffic{
		Workers: 1, Think: plan.Span{Min: 0, Max: 20 * time.Millisecond}, Hold: plan.Span{Min: 300 * time.Millisecond, Max: 900 * time.Millisecond},
		Patience: plan.Span{Min: time.Second, Max: 2 * time.Second}, KeepAlive: 1,
	}
	p.Floors.Renewals, p.Floors.Heals = 3, 3
	spare, turn := nodes-p.Quorum(), 0
	repeat(&p, seed, 0, 60*time.Millisecond, func(seeded.Dice) plan.Step {
		turn++
		return plan.Step{Fault: plan.Flush, Nodes: plan.UpTo(nodes)[turn%2*spare:][:spare], IfHeld: true}
	})
	return p
}

func evictMajority(seed uint64, nodes int) plan.Plan {
	p := flushMajority(seed, nodes)
	p.Name = "evict-majority"
	p.About = "a majority of nodes evicts its lock keys but keeps its fencing counters; clients' wall clocks are hours apart"
	p.Expect = "two holders; the fenced store rejects the older one"
	p.ClientWalls = hoursApart
	for i := range p.Steps {
		p.Steps[i].Fault = plan.Evict
	}
	return p
}

func rightClocks(seed uint64, nodes int) plan.Plan {
	p := base("right-clocks", nodes)
	p.About = "all nodes lose their fencing counters, and clients' wall clocks are correct"
	p.Expect = "the wall clocks keep fencing tokens increasing"
	loseFences(&p, seed)
	return p
}

func loseFences(p *plan.Plan, seed uint64) {
	repeat(p, seed, 0, 900*time.Millisecond, func(seeded.Dice) plan.Step { return plan.Step{Fault: plan.LoseFences, Nodes: plan.UpTo(p.Nodes)} })
}

func lostFences(seed uint64, nodes int) plan.Plan {
	p := base("lost-fences", nodes)
	p.Class, p.Breaks, p.Length = history.OutOfModel, "A5", 10*time.Second
	p.About = "all nodes lose their fencing counters, and most clients' wall clocks are a day behind"
	p.Expect = "fencing tokens are too small: the store rejects them until RaiseFence is called"
	p.ClientWalls = []time.Duration{-24 * time.Hour, -25 * time.Hour}
	loseFences(&p, seed)
	return p
}
