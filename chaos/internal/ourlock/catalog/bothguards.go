package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// bothGuards returns a random plan like "losses", in which the clients also use the restart guard,
// and any number of nodes restart around the time of each loss.
func bothGuards(seed uint64, nodes int) plan.Plan {
	const name = "both-guards"
	d := seeded.Dice(seed).ForText(name)
	p := lossesIn(d, nodes, addLossWithRestarts)
	p.Name, p.RestartGuard = name, p.LossGuard
	p.About = "any number of nodes restart while one node at a time loses keys, with Options.RestartGuard and Options.LossGuard"
	p.Traffic.Try += 0.7 * d.ForText("try").Fraction() // unlike TryAcquire, a queued waiter rarely polls just after a loss
	// Always include a restart from a snapshot, so that backends without snapshots reject the plan
	// for every seed.
	p.Steps = append(p.Steps, plan.Step{Fault: plan.RestartStale, Nodes: some(d, nodes, 1), At: p.Length, For: gap, By: p.MaxTTL()})
	p.Length += 2 * gap
	if d.ForText("slow motion").Chance(0.3) {
		slowDown(&p, d.ForText("factor"))
	}
	return p
}

// addLossWithRestarts lengthens the plan by a period that ends with one node losing its keys and
// several nodes restarting. Usually a minority is unreachable until about that time, so the holder
// has only a bare quorum while the next contender can reach all nodes.
func addLossWithRestarts(p *plan.Plan, d seeded.Dice) {
	const longest = 20 * time.Millisecond // maximum downtime of a restart
	ttl, window, start := p.MaxTTL(), p.LossWindow(), p.Length+gap
	loss := drawLoss(p, d.ForText("loss"))
	loss.At, loss.Nodes = start+d.ForText("at").In(window+ttl, 6*window), some(d.ForText("node"), p.Nodes, 1)
	near := func(d seeded.Dice) time.Duration { return loss.At + d.ForText("near").In(-ttl/4, ttl/4) }
	p.Steps, p.Length = append(p.Steps, loss), loss.At+loss.For+ttl+longest+gap

	outages := drawOutages(p, d.ForText("outages"), loss.Nodes[0], start, p.Length-gap)
	if d.ForText("ends").Chance(0.7) {
		outages = []plan.Step{{Fault: plan.Partition, At: start, For: near(d) - start, Nodes: outages[0].Nodes, Clients: plan.UpTo(p.Clients)}}
	}
	p.Steps = append(p.Steps, stagger(d.ForText("stagger"), outages)...)

	// In most periods, only the nodes that keep the holder's key restart. If another node restarted,
	// the contender would have no quorum, and the period could not show an overlap.
	holdersOnly := d.ForText("holder's nodes").Chance(0.6)
	isSpared := func(s plan.Step) bool {
		return collides(p, s) || holdersOnly && (s.Nodes[0] == loss.Nodes[0] || slices.Contains(outages[0].Nodes, s.Nodes[0]))
	}
	for i := range uint64(1 + d.ForText("restarts").Int(3)) {
		restarts := stagger(d.For(i), []plan.Step{drawRestart(p, d.For(i), near(d.For(i)), longest)})
		p.Steps = append(p.Steps, slices.DeleteFunc(restarts, isSpared)...)
	}
}

// collides reports whether the node of the single-node step s has another server fault at about the
// same time. One of the two faults would be postponed, possibly into the next loss-guard window.
func collides(p *plan.Plan, s plan.Step) bool {
	span := history.Span{From: s.At - gap, To: s.At + s.For + gap}
	return slices.ContainsFunc(p.Steps, func(other plan.Step) bool {
		fault, _ := plan.Find(other.Fault)
		return fault.On != plan.Messages && slices.Contains(other.Nodes, s.Nodes[0]) && span.Meets(history.Span{From: other.At, To: other.At + other.For})
	})
}
