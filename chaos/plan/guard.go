package plan

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// MinUptime returns the uptime from which a node may vote for an acquisition: RestartGuard plus
// its drift allowance, or 0 if the guard is off.
func (p *Plan) MinUptime() time.Duration { return p.guardWindow(p.RestartGuard) }

// LossWindow returns how long the loss guard delays a lock with a bare quorum: LossGuard plus its
// drift allowance, or 0 if the guard is off.
func (p *Plan) LossWindow() time.Duration { return p.guardWindow(p.LossGuard) }

// MinDelay returns the shortest true time that a client can measure as LossWindow.
func (p *Plan) MinDelay() time.Duration { return p.onFastestClient(p.LossWindow()) }

func (p *Plan) guardWindow(guard time.Duration) time.Duration {
	if guard == 0 {
		return 0
	}
	drift := p.ClientDrift()
	return guard + time.Duration(float64(guard)*drift.Factor) + drift.Fixed
}

// sharedNodeRestarts returns what the plans restart-forget and restart-guard have in common: two
// rivals, and empty restarts of the only node that both can reach.
func sharedNodeRestarts(name string, nodes int) Plan {
	// Both rivals need the shared node, so it must stay up long enough to vote again under the
	// restart guard: for the TTL, the error of its uptime, and the startup of a container.
	const period, restarts = 10 * time.Second, 4
	p, middle := rivals(name, nodes)
	// A holder outlasts the restart of a container, which takes up to 2 s on a busy machine.
	p.TTLs, p.Length = []time.Duration{5 * time.Second}, restarts*period+3*time.Second
	p.Traffic.Hold, p.Traffic.Patience = Span{4 * time.Second, 4400 * time.Millisecond}, Span{5 * time.Second, 6 * time.Second}
	p.Floors.Grants, p.Floors.LossesWhileHeld = 5, 3
	for i := range p.Steps {
		p.Steps[i].For = p.Length
	}
	for at := period; at < p.Length; at += period {
		p.Steps = append(p.Steps, Step{Fault: RestartForget, At: at - 500*time.Millisecond, For: 60 * time.Millisecond, Nodes: []int{middle}})
	}
	return p
}

func restartForget(_ uint64, nodes int) Plan {
	p := sharedNodeRestarts("restart-forget", nodes)
	p.Breaks = "A2"
	p.About = "the node that two quorums share restarts empty within the TTL"
	p.Expect = "two holders: the node votes twice"
	return p
}

func restartGuard(_ uint64, nodes int) Plan {
	p := sharedNodeRestarts("restart-guard", nodes)
	p.Class, p.RestartGuard = history.InModel, p.MaxTTL()
	p.About = "the faults of restart-forget, with Options.RestartGuard"
	p.Expect = "one holder at a time: the node's vote does not count until the lock that it lost has expired"
	return p
}

// sharedNodeFails returns a plan with two rivals that use the loss guard, and repeats the fault on
// the only node that both can reach.
func sharedNodeFails(name string, fault Step) Maker {
	return Maker{name, func(_ uint64, nodes int) Plan {
		p := sharedNodeRestarts(name, nodes)
		p.Class, p.LossGuard = history.InModel, p.MaxTTL()
		p.About = "the node that two quorums share has a " + fault.Fault + " fault every 8 s, with Options.LossGuard"
		p.Expect = "one holder at a time, and grants between the faults: a bare quorum waits until the lost lock has expired"
		p.Traffic.Patience = Span{15 * time.Second, 20 * time.Second}
		p.Floors = history.Floors{Grants: 5, Contended: 4, EachFault: 1, Healed: 1, LossesWhileHeld: 3, DuringFaults: 4}
		p.Steps = slices.DeleteFunc(p.Steps, func(s Step) bool { return s.Fault != Partition })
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

func flushOne(seed uint64, nodes int) Plan {
	p := sharedNodeFails("flush-one", Step{Fault: Flush}).Make(seed, nodes)
	p.Class, p.Breaks, p.LossGuard = history.OutOfModel, "A2", 0
	p.About, p.Expect = "the node that two quorums share loses its keys", "two holders: the node votes twice"
	return p
}

func guardedWipe(seed uint64, nodes int) Plan {
	p := flushMajority(seed, nodes)
	p.Name, p.LossGuard = "guarded-wipe", p.MaxTTL()
	p.About, p.Expect = "all nodes lose their keys at once, with Options.LossGuard", "two holders: the guard masks only one node"
	for i := range p.Steps {
		p.Steps[i].Nodes = upTo(nodes)
	}
	return p
}
