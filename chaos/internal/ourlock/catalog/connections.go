package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// connections pauses between jobs long enough for connections to go idle, and uses TTLs long enough
// for an orphaned key to be detected.
func connections(seed uint64, nodes int) plan.Plan {
	p := longLeases("connections", nodes)
	p.About = "connections are closed or silently dropped and nodes lose their scripts, both while idle and during requests"
	p.Expect = "one holder at a time; no orphaned keys"
	p.Connected, p.TTLs = true, []time.Duration{10 * time.Second}
	p.Fencing = seed%2 == 0 // cover the commands with and without fencing
	p.Floors.EachFault = 0  // a fault may hit an idle connection that is never used again
	p.Traffic.Workers, p.Traffic.Think = 2, plan.Span{Min: 0, Max: 900 * time.Millisecond}
	faults := []string{plan.HangUp, plan.HangUp, plan.Forget, plan.NoScript, plan.Reset, plan.Kill, plan.DropReply}
	repeat(&p, seed, 150*time.Millisecond, 150*time.Millisecond, func(d seeded.Dice) plan.Step {
		s := plan.Step{Fault: faults[d.Int(len(faults))], Nodes: minority(&p, d)}
		if s.Fault == plan.Forget {
			s.By = d.ForText("by").In(50*time.Millisecond, 800*time.Millisecond)
		}
		if d.For(1).Chance(0.4) {
			s.Nodes = majority(&p, d)
		}
		return s
	})
	// No other fault follows this script flush, so every later call must succeed.
	p.Steps = append(p.Steps, plan.Step{Fault: plan.NoScript, At: p.Length, Nodes: p.MembersOf(1)})
	p.Length += 4 * time.Second
	return p
}

func idle(seed uint64, nodes int) plan.Plan {
	p := together(seed, nodes)
	p.Name, p.Connected, p.Fencing = "idle", true, seed%2 == 0
	p.About = "every node restarts while idle; then holders release, and clients race for a free lock"
	p.Expect = "no call fails because of a stale connection"
	p.Traffic.Beat, p.Traffic.Hold = 400*time.Millisecond, plan.Span{Min: 20 * time.Millisecond, Max: 560 * time.Millisecond}
	p.Length, p.Floors.Faults = 6*time.Second, 2
	repeat(&p, seed, 20*time.Millisecond, 380*time.Millisecond, func(seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.Kill, Nodes: p.MembersOf(1)}
	})
	return p
}
