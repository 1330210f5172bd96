package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// The names of the random plans for transfers and lock sets.
const (
	TicketsSetsName         = "tickets-sets"
	TicketsSetsRestartsName = "tickets-sets-restarts"
)

// ticketsSets adds transfers and lock sets to [Random].
func ticketsSets(seed uint64, nodes int) plan.Plan {
	d := seeded.Dice(seed).ForText(TicketsSetsName)
	p := Random(uint64(d), nodes)
	p.Name, p.About = TicketsSetsName, "transfers, lock sets and single locks, with random faults and client pauses"
	// A leaked key shows only if it outlives the time that its client has to delete it.
	stretch := []time.Duration{1, 1, 3, 8}[d.ForText("stretch").Int(4)]
	before := p.MaxTTL()
	for i := range p.TTLs {
		p.TTLs[i] *= stretch
	}
	for i := range p.Steps {
		if s := &p.Steps[i]; s.Fault == plan.RestartLate && p.MaxTTL() > before {
			s.Fault = plan.Kill // the downtime is too short for the longer TTLs
		}
	}
	addTicketsAndSets(&p, d)
	return p
}

// ticketsSetsRestarts adds transfers and lock sets to the plan "restarts".
func ticketsSetsRestarts(seed uint64, nodes int) plan.Plan {
	d := seeded.Dice(seed).ForText(TicketsSetsRestartsName)
	p := restarts(uint64(d), nodes)
	p.Name, p.About = TicketsSetsRestartsName, "transfers and lock sets while any number of nodes lose data, with Options.RestartGuard"
	addTicketsAndSets(&p, d)
	return p
}

// ticketsSetsLosses adds transfers and lock sets to the plan "losses".
func ticketsSetsLosses(seed uint64, nodes int) plan.Plan {
	const name = "tickets-sets-losses"
	d := seeded.Dice(seed).ForText(name)
	p := losses(uint64(d), nodes)
	p.Name, p.About = name, "transfers and lock sets while one node at a time loses keys, with Options.LossGuard"
	p.Network.Delay.Max = min(p.Network.Delay.Max, p.MaxTTL()/12) // a transfer must fit within a TTL
	addTicketsAndSets(&p, d)
	return p
}

func addTicketsAndSets(p *plan.Plan, d seeded.Dice) {
	p.Expect = "no overlap, one holder per ticket, no deadlock, no leaked key"
	p.Names = 3 + d.ForText("names").Int(2)
	t := &p.Traffic
	t.Detach, t.Sets, t.Patient, t.PauseBeforeLook = 0.5, 0.4, 0.5, true
	if d.ForText("reliable").Chance(0.3) { // the strictest checks need a reliable network
		p.Network = plan.Network{Delay: p.Network.Delay}
	}
	if pause := d.ForText("pause"); pause.Chance(0.4) {
		at := pause.ForText("at").In(0, p.Length/2)
		p.Steps = append(p.Steps, plan.Step{
			Fault: plan.PauseClient, Clients: some(pause, p.Clients, 1),
			At: at, For: pause.ForText("for").In(gap, p.Length-gap-at),
		})
	}
	// In the worst case, each of the other workers acquires the name first and lets its lock
	// expire. MaxWait adds time for the guards and for backoff.
	turn := t.Hold.Max + p.MaxTTL()
	p.MaxWait = time.Duration(p.Clients*t.Workers)*turn + p.MinUptime() + p.LossWindow() + time.Duration(max(p.Slowdown, 1))*4*time.Second
	p.Floors.Mix = history.Mix{Transfers: 2, Doubles: 1, Sets: 2, SetWaits: 1}
}
