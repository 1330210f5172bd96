package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// Random returns a plan that is derived from the seed. It keeps every assumption and injects any
// fault that they allow: the clock rates of nodes and clients differ by less than the drift factor
// of 1%, only a minority of nodes loses its keys and stays down for longer than the longest TTL,
// and the network is unrestricted.
func Random(seed uint64, nodes int) plan.Plan {
	d := seeded.Dice(seed).ForText("plan")
	p := plan.Plan{
		Name: "random", Class: history.InModel,
		About:  "random faults that the assumptions allow, chosen by the seed",
		Expect: "no overlap, no orphaned keys, and grants resume after the faults",
		Nodes:  nodes, Clients: 3 + d.ForText("clients").Int(3), Names: 1 + d.ForText("names").Int(2),
	}
	for i := range 1 + d.ForText("how many ttls").Int(3) {
		ttl := d.ForText("ttl").For(uint64(i)).In(50*time.Millisecond, 350*time.Millisecond)
		p.TTLs = append(p.TTLs, ttl)
	}
	p.Traffic = plan.Traffic{
		Workers: 1 + d.ForText("workers").Int(2),
		Think:   plan.Span{Min: 0, Max: 40 * time.Millisecond}, Hold: plan.Span{Min: 0, Max: 100 * time.Millisecond},
		Patience: plan.Span{Min: 50 * time.Millisecond, Max: 600 * time.Millisecond},
		Try:      0.3, KeepAlive: 0.4, Extend: 0.4,
		Cancel: d.ForText("cancel").Fraction() * 0.3, Abandon: d.ForText("abandon").Fraction() * 0.1,
		Stagger: plan.Span{Min: 0, Max: 30 * time.Millisecond},
	}
	if d.ForText("calls").Chance(0.3) {
		callInManyWays(&p.Traffic)
	}
	p.Fencing = d.ForText("fencing").Chance(0.8)
	if d.ForText("walls").Chance(0.5) {
		for i := range p.Clients {
			p.ClientWalls = append(p.ClientWalls, d.ForText("wall").For(uint64(i)).In(-time.Hour, time.Hour))
		}
	}
	if d.ForText("keys").Chance(0.3) {
		p.KeyPrefix, p.Owner = oddPrefix, oddOwner
	}
	// A plan with more workers can be shorter, because it reaches enough contended calls sooner.
	longest := 950*time.Millisecond - 45*time.Millisecond*time.Duration(p.Clients*p.Traffic.Workers)
	p.Length = d.ForText("length").In(500*time.Millisecond, longest)
	p.Network = plan.Network{Delay: plan.Span{Min: 100 * time.Microsecond, Max: d.ForText("delay").In(time.Millisecond, 12*time.Millisecond)}}
	if d.ForText("lossy").Chance(0.7) {
		part := func(what string, most float64) float64 { return d.ForText(what).Fraction() * most }
		p.Network.DropRequest, p.Network.DropReply = part("drop request", 0.05), part("drop reply", 0.05)
		p.Network.Duplicate, p.Network.Delayed = part("duplicate", 0.05), part("delayed", 0.05)
		p.Network.Late = plan.Span{Min: 5 * time.Millisecond, Max: 400 * time.Millisecond}
	}
	// The slowest client rate divided by the fastest node rate, 0.996 / 1.005, is just above 0.99,
	// so the drift stays within 1%.
	for i := range nodes {
		p.NodeRates = append(p.NodeRates, 0.995+0.010*d.ForText("node rate").For(uint64(i)).Fraction())
	}
	for i := range p.Clients {
		p.ClientRates = append(p.ClientRates, 0.996+0.008*d.ForText("client rate").For(uint64(i)).Fraction())
	}
	if d.ForText("margin").Chance(0.5) {
		p.StopMargin = 1 // 1 ns: holders use their locks until the expiry
	}
	steps := d.ForText("steps")
	p.Steps = drawNodeSteps(&p, steps)
	for len(p.Steps) < 3 { // draw several faults, because some may have no observable effect
		p.Length += 100 * time.Millisecond
		p.Steps = drawNodeSteps(&p, steps)
	}
	p.Steps = append(p.Steps, drawCrashes(&p, steps)...)
	p.Floors = history.Floors{Attempts: 50, Grants: 5, Contended: 10, Faults: 2, Healed: 1}
	return p
}

// gap is the minimum time between two faults, and between the last fault and the end of the plan.
const gap = time.Millisecond

// drawNodeSteps returns a random sequence of node faults that do not overlap.
func drawNodeSteps(p *plan.Plan, d seeded.Dice) (steps []plan.Step) {
	spans := plan.Span{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	// The downtime of RestartLate must exceed the longest TTL even on the slowest clock.
	late := p.MaxTTL() + p.MaxTTL()/50 + 10*time.Millisecond
	at := d.ForText("first").In(20*time.Millisecond, 60*time.Millisecond)
	for i := uint64(0); at+spans.Min+gap <= p.Length; i++ {
		left := p.Length - gap - at
		one := d.For(i)
		s := drawNodeStep(p, one)
		s.At, s.For = at, min(one.ForText("for").In(spans.Ends()), left)
		if s.Fault == plan.RestartLate {
			if late > left {
				continue
			}
			s.For = late
		}
		steps = append(steps, s)
		at += s.For + gap + one.ForText("gap").In(0, 30*time.Millisecond)
	}
	return steps
}

// drawCrashes adds client crashes at random times, and a holder's crash after the last node fault,
// because the recovery time can be checked only while no other fault is active.
func drawCrashes(p *plan.Plan, d seeded.Dice) (steps []plan.Step) {
	for i := range d.ForText("crashes").Int(3) {
		one := d.ForText("crash").For(uint64(i))
		steps = append(steps, plan.Step{
			Fault: plan.CrashClient, Clients: []int{1 + one.Int(p.Clients)},
			At: one.ForText("at").In(50*time.Millisecond, p.Length-gap),
		})
	}
	if len(steps) > 0 {
		last := crashOfHolder(p)
		last.At = p.Length - gap/2
		steps = append(steps, last)
	}
	return steps
}

var (
	randomFaults  = plan.Drawn(plan.ByRandom)
	randomReplies = []string{"LOADING", "OOM", "READONLY", "NOSCRIPT", "BUSY", "MISCONF", "NOPERM"}
)

// drawNodeStep returns a random node fault. A fault that loses keys targets only a minority, while
// other faults may target any number of nodes.
func drawNodeStep(p *plan.Plan, d seeded.Dice) plan.Step {
	s := plan.Step{Fault: randomFaults[d.ForText("fault").Int(len(randomFaults))]}
	count := 1 + d.ForText("count").Int(p.Nodes-p.Quorum())
	if s.Fault != plan.RestartLate && d.ForText("many").Chance(0.2) {
		count = p.Quorum() + d.ForText("more").Int(p.Nodes-p.Quorum()+1)
	}
	s.Nodes = some(d.ForText("nodes"), p.Nodes, count)
	switch s.Fault {
	case plan.Partition:
		s.Clients = some(d.ForText("clients"), p.Clients, 1+d.ForText("how many").Int(p.Clients))
	case plan.Slow:
		s.By = d.ForText("by").In(5*time.Millisecond, 100*time.Millisecond)
	case plan.LateDeliver:
		s.By = d.ForText("by").In(20*time.Millisecond, 400*time.Millisecond)
	case plan.ErrorReply:
		s.Reply = randomReplies[d.ForText("reply").Int(len(randomReplies))]
	}
	return s
}

// some returns count distinct random numbers from 1 to n, in ascending order.
func some(d seeded.Dice, n, count int) (numbers []int) {
	for i := 1; i <= n && count > 0; i++ {
		if d.For(uint64(i)).Int(n-i+1) < count {
			numbers = append(numbers, i)
			count--
		}
	}
	return numbers
}
