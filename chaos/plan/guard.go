package plan

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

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
