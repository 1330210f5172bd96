package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// Attack returns the plan of the default run: a series of faults of a minority of nodes or of the
// network, with pauses between them. The plan keeps the assumptions. If faults is not empty, only
// those faults are used. The last argument reports whether the cluster supports a fault.
func Attack(seed uint64, nodes, clients int, length time.Duration, faults []string, can func(string) bool) plan.Plan {
	p := base("attack", nodes)
	p.About = "every fault that the assumptions allow, one at a time"
	p.Expect = "one holder at a time; grants continue while a minority of nodes is faulty"
	p.Clients, p.Names, p.Length = clients, 2, length
	p.TTLs = []time.Duration{300 * time.Millisecond, 800 * time.Millisecond, 1500 * time.Millisecond}
	p.Traffic.Workers, p.Traffic.Cancel = 2, 0.1
	possible := slices.DeleteFunc(append(plan.Drawn(plan.ByRandom), plan.Drawn(plan.ByAttack)...), func(f string) bool {
		return !can(f) || len(faults) > 0 && !slices.Contains(faults, f)
	})
	if len(possible) == 0 {
		p.Floors.Faults = 0
		return p
	}
	d := seeded.Dice(seed).ForText("attack")
	at := time.Second
	for i := uint64(0); ; i++ {
		one := d.For(i)
		s := attackStep(&p, one, possible[int(i)%len(possible)])
		s.At = at
		if s.At+s.For+500*time.Millisecond > p.Length {
			break
		}
		p.Steps = append(p.Steps, s)
		at += s.For + one.ForText("gap").In(200*time.Millisecond, 600*time.Millisecond)
		if s.Fault == plan.CrashClient {
			at += p.MaxTTL() // leave time for the crashed holder's lock to expire
		}
	}
	if slices.Contains(possible, plan.CrashClient) { // crash a holder last, when no other fault delays the next grant
		last := crashOfHolder(&p)
		last.At = p.Length - 250*time.Millisecond
		p.Steps = append(p.Steps, last)
	}
	p.Floors.Faults, p.Floors.Extensions, p.Floors.Renewals = min(2, len(p.Steps)), 1, 1
	return p
}

// attackStep returns a random step with the fault. The caller sets its start time.
func attackStep(p *plan.Plan, d seeded.Dice, fault string) plan.Step {
	s := plan.Step{Fault: fault, For: d.ForText("for").In(400*time.Millisecond, 900*time.Millisecond)}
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
	case plan.ClockRate:
		s.Rate = 1.004
	case plan.CrashClient:
		return crashOfHolder(p)
	}
	return s
}
