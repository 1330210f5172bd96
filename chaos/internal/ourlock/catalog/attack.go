package catalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// The shortest and the longest TTL of an [Attack] by default.
const (
	attackMinTTL = 300 * time.Millisecond
	attackMaxTTL = 1500 * time.Millisecond
)

// An Attack describes the plan of the default run: a series of faults of a minority of nodes or of the
// network, with pauses between them. Meanwhile, all nodes' clocks run as fast as the drift allowance
// permits. The plan keeps the assumptions.
type Attack struct {
	Nodes, Clients int
	Length         time.Duration // of the faults, which start after WarmUp
	Faults         []string      // a subset of AttackFaults
	TTL            time.Duration // if zero, the clients use several short TTLs

	// These are the clients' options; see plan.Plan.
	NodeTimeout, RestartGuard, LossGuard time.Duration
}

// AttackFaults returns the faults that an [Attack] can have, in the order in which it injects them.
func AttackFaults() []string { return append(plan.Drawn(plan.ByRandom), plan.Drawn(plan.ByAttack)...) }

// MinTTL returns the shortest TTL that the clients use.
func (a *Attack) MinTTL() time.Duration { return cmp.Or(a.TTL, attackMinTTL) }

// MaxTTL returns the longest TTL that the clients use.
func (a *Attack) MaxTTL() time.Duration { return cmp.Or(a.TTL, attackMaxTTL) }

// WarmUp returns how long the faults wait for the restart guard, at the start and after each restart.
// Without that wait, the faulty nodes and the nodes that do not vote yet could form a majority.
func (a *Attack) WarmUp() time.Duration {
	p := plan.Plan{RestartGuard: a.RestartGuard}
	return p.WarmUp()
}

// Scaled returns d in proportion to the TTL. A short TTL does not shorten d, because a server needs
// time to restart.
func (a *Attack) Scaled(d time.Duration) time.Duration {
	return scaled(d, max(a.TTL, attackMaxTTL), attackMaxTTL)
}

// Fitted adapts a default length d to the settings. It scales d to the TTL, and adds two warm-ups so that
// three restarts fit into the run despite the restart guard.
func (a *Attack) Fitted(d time.Duration) time.Duration { return a.Scaled(d) + 2*a.WarmUp() }

// scaled returns d multiplied by the ratio of ttl to usual.
func scaled(d, ttl, usual time.Duration) time.Duration {
	return time.Duration(float64(d) * float64(ttl) / float64(usual)).Round(time.Microsecond)
}

// Plan returns the plan for a seed. It omits the faults that do not fit into the length.
func (a *Attack) Plan(seed uint64) plan.Plan { return a.planAfter(a.WarmUp(), seed) }

// planAfter returns a plan that has no fault during the prologue.
func (a *Attack) planAfter(prologue time.Duration, seed uint64) plan.Plan {
	p := a.workload()
	p.Length = prologue + a.Length
	serial := slices.DeleteFunc(AttackFaults(), func(fault string) bool {
		return fault == plan.ClockRate || !slices.Contains(a.Faults, fault)
	})
	if len(serial) > 0 {
		a.addSeries(&p, prologue, seeded.Dice(seed).ForText("attack"), serial)
	}

	if start := prologue + a.Scaled(500*time.Millisecond); slices.Contains(a.Faults, plan.ClockRate) && start < p.Length {
		p.Steps = append(p.Steps, plan.Step{
			Fault: plan.ClockRate, At: start, For: p.Length - start, Nodes: plan.UpTo(p.Nodes), Rate: 1 + p.ClientDrift().Factor,
		})
	}
	p.Floors.Faults = min(2, len(p.Steps))
	return p
}

// Simulation returns the plan for the simulated phase, which has the faults of [Attack.Plan]. Simulated
// nodes have no network of their own, so a partition replaces each cut. They need no warm-up.
//
// Before those faults, all replies are lost a few times. A rollback must reach the nodes that have not
// answered, but a fault such as kill hardly ever falls between a write and its reply.
func (a *Attack) Simulation(seed uint64) plan.Plan {
	const losses = 5
	each := a.MaxTTL() // longer than most holds, so that the lock becomes free meanwhile
	p := a.planAfter(2*losses*each, seed)
	p.Name = "simulation"
	for i := range p.Steps {
		if s := &p.Steps[i]; s.Fault == plan.Cut {
			s.Fault = plan.Partition
		}
	}

	for i := range time.Duration(losses) {
		p.Steps = append(p.Steps, plan.Step{Fault: plan.DropReply, At: each/2 + 2*i*each, For: each, Nodes: plan.UpTo(p.Nodes)})
	}
	return p
}

// workload returns the plan without its length and its faults.
func (a *Attack) workload() plan.Plan {
	p := base("attack", a.Nodes)
	p.About = "faults that the assumptions allow, one at a time"
	p.Expect = "one holder at a time; grants continue while a minority of nodes is faulty"
	p.Clients, p.Names = a.Clients, 2
	p.RestartGuard, p.LossGuard = a.RestartGuard, a.LossGuard
	p.TTLs = []time.Duration{attackMinTTL, 800 * time.Millisecond, attackMaxTTL}
	p.Traffic.Workers, p.Traffic.Cancel = 2, 0.1
	p.Floors.Extensions, p.Floors.Renewals, p.Floors.MeetsHolds = 1, 1, true

	if a.TTL > 0 {
		// Some holds must outlast half of the TTL, or no lock would be renewed.
		p.TTLs = []time.Duration{a.TTL}
		t := &p.Traffic
		for _, d := range []*time.Duration{&t.Think.Max, &t.Hold.Min, &t.Hold.Max, &t.Patience.Min, &t.Patience.Max} {
			*d = scaled(*d, a.TTL, attackMinTTL)
		}
	}
	if a.NodeTimeout > 0 {
		// The network's delay must not make healthy nodes time out.
		p.NodeTimeout = a.NodeTimeout
		delay := &p.Network.Delay
		delay.Max = min(delay.Max, max(a.NodeTimeout/16, delay.Min))
	}
	return p
}

// addSeries adds the faults in turn, from the end of the prologue until the plan ends.
func (a *Attack) addSeries(p *plan.Plan, prologue time.Duration, d seeded.Dice, faults []string) {
	at := prologue + a.Scaled(time.Second)
	for i := uint64(0); ; i++ {
		one := d.For(i)
		s := a.step(p, one, faults[int(i)%len(faults)])
		s.At = at
		if s.At+s.For+a.Scaled(500*time.Millisecond) > p.Length {
			break
		}

		p.Steps = append(p.Steps, s)
		at += s.For + a.Scaled(one.ForText("gap").In(200*time.Millisecond, 600*time.Millisecond))
		switch s.Fault {
		case plan.Kill, plan.RestartLate:
			at += a.WarmUp()
		case plan.CrashClient:
			at += p.MaxTTL() // leave time for the crashed holder's lock to expire
		}
	}

	if slices.Contains(faults, plan.CrashClient) { // crash a holder last, when no other fault delays the next grant
		last := crashOfHolder(p)
		last.At = p.Length - 250*time.Millisecond
		p.Steps = append(p.Steps, last)
	}
}

// step returns a random step with the fault. The caller sets its start time.
func (a *Attack) step(p *plan.Plan, d seeded.Dice, fault string) plan.Step {
	s := plan.Step{Fault: fault, For: a.Scaled(d.ForText("for").In(400*time.Millisecond, 900*time.Millisecond))}
	s.Nodes = minority(p, d)
	switch fault {
	case plan.RestartLate:
		s.For = p.MaxTTL() + p.MaxTTL()/20
	case plan.Partition:
		s.Nodes, s.Clients = some(d, p.Nodes, 1+d.Int(p.Quorum())), some(d.For(1), p.Clients, 1+d.For(2).Int(p.Clients))
	case plan.Slow, plan.LateDeliver, plan.Duplicate:
		s.By = d.ForText("by").In(20*time.Millisecond, 300*time.Millisecond)
	case plan.ErrorReply:
		s.Reply = randomReplies[d.ForText("reply").Int(len(randomReplies))]
	case plan.CrashClient:
		return crashOfHolder(p)
	}
	return s
}
