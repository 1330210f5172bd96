package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// reportedLosses has a TTL so long that no extension is due soon after a loss, so only a node's report can
// cause the repair. It has no contender, so every node accepts the key, and none is in doubt before its loss.
func reportedLosses(seed uint64, nodes int) plan.Plan {
	p := base("reported-losses", nodes)
	p.Class = history.Slack
	p.About = "a minority of nodes is flushed or evicts the key, while a lock with a long TTL is held"
	p.Expect = "the holder repairs each of those nodes within 0.5 s"
	p.Clients, p.TTLs, p.Length = 1, []time.Duration{10 * time.Second}, 20*time.Second
	p.Fencing = seed%2 == 0
	p.Traffic.Hold = plan.Span{Min: time.Second, Max: 5 * time.Second}
	p.Traffic.Cancel, p.Traffic.Abandon = 0, 0
	p.Floors = history.Floors{Attempts: 3, Grants: 3, Faults: 10, Healed: 1}

	repeat(&p, seed, 0, 700*time.Millisecond, func(d seeded.Dice) plan.Step {
		fault := []string{plan.Flush, plan.Evict}[d.For(1).Int(2)]
		return plan.Step{Fault: fault, Nodes: minority(&p, d), IfHeld: true}
	})
	return p
}
