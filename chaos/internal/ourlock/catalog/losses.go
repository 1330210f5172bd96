package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// losses returns a random plan in which the clients use the loss guard, and one node per window
// loses keys while outages leave only bare quorums. Clients, clocks and network faults are drawn as
// in [Random], but without duplicates: the guard does not cover a replayed SET that restores a key.
func losses(seed uint64, nodes int) plan.Plan {
	return lossesIn(seeded.Dice(seed).ForText("losses"), nodes, addFaultyNode)
}

// lossesIn returns the plan "losses", using addPeriod to generate each period of data loss.
func lossesIn(d seeded.Dice, nodes int, addPeriod func(*plan.Plan, seeded.Dice)) plan.Plan {
	p := Random(uint64(d), nodes)
	p.Name, p.LossGuard, p.Network.Duplicate = "losses", p.MaxTTL(), 0
	p.About = "one node at a time is flushed, evicts, restarts empty or steps its clock, with Options.LossGuard and random faults"
	p.Expect = "no overlap, no early grant with a bare quorum, and grants during the faults"
	if d.ForText("longer guard").Chance(0.2) {
		p.LossGuard += d.ForText("guard").In(0, p.MaxTTL())
	}
	// Holds and call timeouts must be able to outlast the loss guard's delay.
	p.Traffic.Hold.Max += d.ForText("hold").In(p.MaxTTL()/2, 2*p.MaxTTL())
	p.Traffic.Patience.Max += 2 * p.LossGuard

	p.Steps, p.Length = nil, 0
	for i := uint64(0); i < 2 || p.Length < time.Second; i++ {
		addPeriod(&p, d.For(i))
	}
	for _, s := range drawNodeSteps(&p, d.ForText("faults")) {
		// Keep only network faults. A server fault would postpone a data loss, possibly into the
		// next loss-guard window.
		if fault, _ := plan.Find(s.Fault); fault.On == plan.Messages && fault.Late != plan.Twice && d.ForText("keep").For(uint64(s.At)).Chance(0.3) {
			p.Steps = append(p.Steps, s)
		}
	}
	p.Steps = append(p.Steps, drawCrashes(&p, d)...)
	p.Floors = history.Floors{Attempts: 10, Grants: 3, Contended: 5, Faults: 1, Healed: 1}
	return p
}

// addFaultyNode lengthens the plan by a period in which one node loses keys several times. The
// period starts with a window without losses, which separates it from the previous period.
func addFaultyNode(p *plan.Plan, d seeded.Dice) {
	node, window := 1+d.ForText("node").Int(p.Nodes), p.LossWindow()
	start := p.Length + gap
	at := start + window
	for i := range uint64(2 + d.ForText("count").Int(3)) {
		s := drawLoss(p, d.For(i))
		s.At, s.Nodes = at+d.For(i).ForText("pause").In(gap, 2*window), []int{node}
		p.Steps, at = append(p.Steps, s), s.At+s.For
		if s.By > 0 {
			at += max(p.MaxTTL()-s.By, 0) // a key that survives the clock jump still expires early
		}
	}
	end := at + d.ForText("end").In(gap, 2*window)
	p.Steps = append(p.Steps, stagger(d.ForText("stagger"), drawOutages(p, d.ForText("outages"), node, start, end))...)
	p.Length = end + gap
}

// drawLoss draws a fault that makes a node lose keys. The caller sets its node and start time.
func drawLoss(p *plan.Plan, d seeded.Dice) plan.Step {
	by, length := d.ForText("by").In(p.MaxTTL()/4, 2*p.MaxTTL()), d.ForText("for").In(100*time.Microsecond, 40*time.Millisecond)
	steps := []plan.Step{
		{Fault: plan.Flush},
		{Fault: plan.Evict},
		{Fault: plan.RestartForget, For: length},
		{Fault: plan.ClockJump, By: by},
		{Fault: plan.ClockStrobe, By: by, For: length},
	}
	return steps[d.ForText("fault").Int(len(steps))]
}

// drawOutages divides all nodes except the shared node into two halves, each of which forms a
// quorum with the shared node. Either each client reaches only one half, or the halves are down in
// turn.
func drawOutages(p *plan.Plan, d seeded.Dice, shared int, start, end time.Duration) []plan.Step {
	ring := slices.Repeat(plan.UpTo(p.Nodes), 2)[shared:][:p.Nodes-1]
	left, right := ring[:len(ring)/2], ring[len(ring)/2:]
	if d.ForText("partition").Chance(0.7) {
		clients, cut := plan.UpTo(p.Clients), 1+d.ForText("clients").Int(p.Clients-1)
		// If the second partition starts late, its clients first reach all nodes.
		later := max(start, d.ForText("later").In(start-2*(end-start), end-gap))
		return []plan.Step{
			{Fault: plan.Partition, At: start, For: end - start, Nodes: left, Clients: clients[:cut]},
			{Fault: plan.Partition, At: later, For: end - later, Nodes: right, Clients: clients[cut:]},
		}
	}
	fault, turn := []string{plan.Kill, plan.Pause}[d.ForText("fault").Int(2)], d.ForText("turn").In(start+p.LossWindow(), end-gap)
	steps := []plan.Step{
		{Fault: fault, At: start, For: turn - start, Nodes: left},
		{Fault: fault, At: turn, For: end - turn, Nodes: right},
	}
	return steps[:1+d.ForText("both").Int(2)]
}
