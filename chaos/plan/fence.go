package plan

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// hoursApart are wall-clock offsets so large that they cannot order fencing tokens.
var hoursApart = []time.Duration{0, -3 * time.Hour, 2 * time.Hour}

func wallClocks(seed uint64, nodes int) Plan {
	p := base("wall-clocks", nodes)
	p.About = "clients' wall clocks are hours apart, and a minority of nodes is killed and restarts with its data"
	p.Expect = "one holder at a time; the nodes' counters keep fencing tokens increasing"
	p.ClientWalls = hoursApart
	// Fencing needs a second round here, which must not lengthen the validity. To expose that,
	// holders keep their locks until expiry, contenders retry constantly, and latency is high.
	p.StopMargin, p.TTLs = 1, []time.Duration{200 * time.Millisecond}
	p.Network.Delay = Span{2 * time.Millisecond, 12 * time.Millisecond}
	p.Traffic.Abandon, p.Traffic.Try, p.Traffic.Think.Max = 0.3, 0.8, 5*time.Millisecond
	p.repeat(seed, 400*time.Millisecond, 300*time.Millisecond, func(d chance.Dice) Step { return Step{Fault: Kill, Nodes: p.minority(d)} })
	p.Traffic.Try = 1 // queued waiters rarely send concurrent attempts, so use TryAcquire
	return p
}

func taught(seed uint64, nodes int) Plan {
	p := base("taught", nodes)
	p.Class = history.Slack
	p.About = "one minority after another loses its keys and counters while the other nodes have the lock; clients' wall clocks are hours apart"
	p.Expect = "fencing tokens increase: repairing a key also restores the node's counter"
	p.ClientWalls, p.Length = hoursApart, 10*time.Second
	p.Traffic = Traffic{
		Workers: 1, Think: Span{0, 20 * time.Millisecond}, Hold: Span{300 * time.Millisecond, 900 * time.Millisecond},
		Patience: Span{time.Second, 2 * time.Second}, KeepAlive: 1,
	}
	p.Floors.Renewals, p.Floors.Heals = 3, 3
	spare, turn := nodes-p.Quorum(), 0
	p.repeat(seed, 0, 60*time.Millisecond, func(chance.Dice) Step {
		turn++
		return Step{Fault: Flush, Nodes: upTo(nodes)[turn%2*spare:][:spare], IfHeld: true}
	})
	return p
}

func evictMajority(seed uint64, nodes int) Plan {
	p := flushMajority(seed, nodes)
	p.Name = "evict-majority"
	p.About = "a majority of nodes evicts its lock keys but keeps its fencing counters; clients' wall clocks are hours apart"
	p.Expect = "two holders; the fenced store rejects the older one"
	p.ClientWalls = hoursApart
	for i := range p.Steps {
		p.Steps[i].Fault = Evict
	}
	return p
}

func rightClocks(seed uint64, nodes int) Plan {
	p := base("right-clocks", nodes)
	p.About = "all nodes lose their fencing counters, and clients' wall clocks are correct"
	p.Expect = "the wall clocks keep fencing tokens increasing"
	p.loseFences(seed)
	return p
}

func (p *Plan) loseFences(seed uint64) {
	p.repeat(seed, 0, 900*time.Millisecond, func(chance.Dice) Step { return Step{Fault: LoseFences, Nodes: upTo(p.Nodes)} })
}

func lostFences(seed uint64, nodes int) Plan {
	p := base("lost-fences", nodes)
	p.Class, p.Breaks, p.Length = history.OutOfModel, "A5", 10*time.Second
	p.About = "all nodes lose their fencing counters, and most clients' wall clocks are a day behind"
	p.Expect = "fencing tokens are too small: the store rejects them until RaiseFence is called"
	p.ClientWalls = []time.Duration{-24 * time.Hour, -25 * time.Hour}
	p.loseFences(seed)
	return p
}
