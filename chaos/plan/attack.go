package plan

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// Attack returns the plan of the default run: a series of faults of a minority of nodes or of the
// network, with pauses between them. The plan keeps the assumptions. If faults is not empty, only
// those faults are used. The last argument reports whether the cluster supports a fault.
func Attack(seed uint64, nodes, clients int, length time.Duration, faults []string, can func(string) bool) Plan {
	p := base("attack", nodes)
	p.About = "every fault that the assumptions allow, one at a time"
	p.Expect = "one holder at a time; grants continue while a minority of nodes is faulty"
	p.Clients, p.Names, p.Length = clients, 2, length
	p.TTLs = []time.Duration{300 * time.Millisecond, 800 * time.Millisecond, 1500 * time.Millisecond}
	p.Traffic.Workers, p.Traffic.Cancel = 2, 0.1
	possible := slices.DeleteFunc(append(drawn(ByRandom), drawn(ByAttack)...), func(f string) bool {
		return !can(f) || len(faults) > 0 && !slices.Contains(faults, f)
	})
	if len(possible) == 0 {
		p.Floors.Faults = 0
		return p
	}
	d := chance.Dice(seed).ForText("attack")
	at := time.Second
	for i := uint64(0); ; i++ {
		one := d.For(i)
		s := p.attackStep(one, possible[int(i)%len(possible)])
		s.At = at
		if s.At+s.For+500*time.Millisecond > p.Length {
			break
		}
		p.Steps = append(p.Steps, s)
		at += s.For + one.ForText("gap").In(200*time.Millisecond, 600*time.Millisecond)
		if s.Fault == CrashClient {
			at += p.MaxTTL() // leave time for the crashed holder's lock to expire
		}
	}
	if slices.Contains(possible, CrashClient) { // crash a holder last, when no other fault delays the next grant
		last := p.crashOfHolder()
		last.At = p.Length - 250*time.Millisecond
		p.Steps = append(p.Steps, last)
	}
	p.Floors.Faults, p.Floors.Extensions, p.Floors.Renewals = min(2, len(p.Steps)), 1, 1
	return p
}

// attackStep returns a random step with the fault. The caller sets its start time.
func (p *Plan) attackStep(d chance.Dice, fault string) Step {
	s := Step{Fault: fault, For: d.ForText("for").In(400*time.Millisecond, 900*time.Millisecond)}
	s.Nodes = p.minority(d)
	switch fault {
	case RestartLate:
		s.For = p.MaxTTL() + p.MaxTTL()/20
	case Partition:
		s.Nodes, s.Clients = some(d, p.Nodes, 1+d.Int(p.Quorum())), some(d.For(1), p.Clients, 1+d.For(2).Int(p.Clients))
	case Slow, LateDeliver, Duplicate:
		s.By = d.ForText("by").In(20*time.Millisecond, 300*time.Millisecond)
	case ErrorReply:
		s.Reply = randomReplies[d.ForText("reply").Int(len(randomReplies))]
	case ClockRate:
		s.Rate = 1.004
	case CrashClient:
		return p.crashOfHolder()
	}
	return s
}
