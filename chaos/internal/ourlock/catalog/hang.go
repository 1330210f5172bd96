package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// longHang hangs a node until its clients have abandoned all cleanup there, so that only the next
// acquisition can discover that it has recovered. No caller waits, because a waiter redials the node.
func longHang(seed uint64, nodes int) plan.Plan {
	p := base("long-hang", nodes)
	p.About = "a node hangs for longer than clients retry their cleanup, then recovers"
	p.Expect = "one holder at a time; the node is used again within about a second"
	p.TTLs, p.Length = []time.Duration{300 * time.Millisecond}, 10*time.Second
	p.Traffic.Try, p.Traffic.Hold.Max = 1, 60*time.Millisecond
	p.Floors.Returns = 1
	repeat(&p, seed, 1500*time.Millisecond, 3*time.Second, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.Pause, Nodes: some(d, p.Nodes, 1)}
	})
	return p
}

// inTurns makes one minority unreachable and then another, or a majority, so that clients need
// exactly the nodes that they consider down.
func inTurns(seed uint64, nodes int) plan.Plan {
	p := base("in-turns", nodes)
	p.About = "some nodes are unreachable; soon after they recover, others fail briefly"
	p.Expect = "one holder at a time; every call reaches a quorum if one is available"
	p.Clients, p.Names, p.TTLs, p.Length = 4, 6, []time.Duration{3 * time.Second}, 8*time.Second
	p.Traffic.Workers, p.Traffic.Think = 3, plan.Span{Min: 0, Max: 20 * time.Millisecond}
	p.Traffic.Extend, p.Traffic.KeepAlive, p.Traffic.Abandon = 0.8, 0, 0
	p.Traffic.Hold = plan.Span{Min: 5 * time.Millisecond, Max: 150 * time.Millisecond}
	p.Floors.Extensions = 1
	const long, short, moment, rest = 700 * time.Millisecond, 200 * time.Millisecond, 20 * time.Millisecond, 150 * time.Millisecond
	for i, at := uint64(0), rest; at+long+2*rest+8*moment < p.Length; i++ {
		d := seeded.Dice(seed).ForText(p.Name).For(i)
		if i%3 == 2 {
			p.Steps = append(p.Steps, plan.Step{Fault: plan.Partition, At: at, For: short, Nodes: majority(&p, d)})
			at += short + 2*rest
			continue
		}
		away := minority(&p, d)
		p.Steps = append(p.Steps, plan.Step{Fault: plan.Partition, At: at, For: long, Nodes: away})
		others := minorityExcluding(&p, d.For(1), away)
		at += long + 2*rest/3
		for range 4 {
			p.Steps = append(p.Steps, plan.Step{Fault: plan.Kill, At: at, For: moment, Nodes: others})
			at += 2 * moment
		}
		at += rest
	}
	return p
}

// minorityExcluding returns a random minority that contains none of the given nodes.
func minorityExcluding(p *plan.Plan, d seeded.Dice, nodes []int) []int {
	others := slices.DeleteFunc(plan.UpTo(p.Nodes), func(n int) bool { return slices.Contains(nodes, n) })
	drawn := some(d, len(others), p.Nodes-p.Quorum())
	for i, n := range drawn {
		drawn[i] = others[n-1]
	}
	return drawn
}
