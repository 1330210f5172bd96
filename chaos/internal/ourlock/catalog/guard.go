package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// sharedNodeRestarts returns what the plans restart-forget and restart-guard have in common: two
// rivals, and empty restarts of the only node that both can reach.
func sharedNodeRestarts(name string, nodes int) plan.Plan {
	// Both rivals need the shared node, so it must stay up long enough to vote again under the
	// restart guard: for the TTL, the error of its uptime, and the startup of a container.
	const period, restarts = 10 * time.Second, 4
	p, middle := rivals(name, nodes)
	// A holder outlasts the restart of a container, which takes up to 2 s on a busy machine.
	p.TTLs, p.Length = []time.Duration{5 * time.Second}, restarts*period+3*time.Second
	p.Traffic.Hold, p.Traffic.Patience = plan.Span{Min: 4 * time.Second, Max: 4400 * time.Millisecond}, plan.Span{Min: 5 * time.Second, Max: 6 * time.Second}
	p.Floors.Grants, p.Floors.LossesWhileHeld = 5, 3
	for i := range p.Steps {
		p.Steps[i].For = p.Length
	}
	for at := period; at < p.Length; at += period {
		p.Steps = append(p.Steps, plan.Step{Fault: plan.RestartForget, At: at - 500*time.Millisecond, For: 60 * time.Millisecond, Nodes: []int{middle}})
	}
	return p
}

func restartForget(_ uint64, nodes int) plan.Plan {
	p := sharedNodeRestarts("restart-forget", nodes)
	p.Breaks = "A2"
	p.About = "the node that two quorums share restarts empty within the TTL"
	p.Expect = "two holders: the node votes twice"
	return p
}

func restartGuard(_ uint64, nodes int) plan.Plan {
	p := sharedNodeRestarts("restart-guard", nodes)
	p.Class, p.RestartGuard = history.InModel, p.MaxTTL()
	p.About = "the faults of restart-forget, with Options.RestartGuard"
	p.Expect = "one holder at a time: the node's vote does not count until the lock that it lost has expired"
	return p
}

// sharedNodeFails returns a plan with two rivals that use the loss guard, and repeats the fault on
// the only node that both can reach.
func sharedNodeFails(name string, fault plan.Step) Maker {
	return Maker{name, func(_ uint64, nodes int) plan.Plan {
		p := sharedNodeRestarts(name, nodes)
		p.Class, p.LossGuard = history.InModel, p.MaxTTL()
		p.About = "the node that two quorums share has a " + fault.Fault + " fault every 8 s, with Options.LossGuard"
		p.Expect = "one holder at a time, and grants between the faults: a bare quorum waits until the lost lock has expired"
		p.Traffic.Patience = plan.Span{Min: 15 * time.Second, Max: 20 * time.Second}
		p.Floors = history.Floors{Grants: 5, Contended: 4, EachFault: 1, Healed: 1, LossesWhileHeld: 3, DuringFaults: 4}
		p.Steps = slices.DeleteFunc(p.Steps, func(s plan.Step) bool { return s.Fault != plan.Partition })
		// Each fault restarts the loss guard's delay, so the period must leave time for a new
		// grant.
		const period = 8 * time.Second
		for s := fault; s.At+period < p.Length; {
			s.At, s.Nodes = s.At+period, []int{p.Quorum()}
			p.Steps = append(p.Steps, s)
		}
		return p
	}}
}

func flushOne(seed uint64, nodes int) plan.Plan {
	p := sharedNodeFails("flush-one", plan.Step{Fault: plan.Flush}).Make(seed, nodes)
	p.Class, p.Breaks, p.LossGuard = history.OutOfModel, "A2", 0
	p.About, p.Expect = "the node that two quorums share loses its keys", "two holders: the node votes twice"
	return p
}

func guardedWipe(seed uint64, nodes int) plan.Plan {
	p := flushMajority(seed, nodes)
	p.Name, p.LossGuard = "guarded-wipe", p.MaxTTL()
	p.About, p.Expect = "all nodes lose their keys at once, with Options.LossGuard", "two holders: the guard masks only one node"
	for i := range p.Steps {
		p.Steps[i].Nodes = plan.UpTo(nodes)
	}
	return p
}
