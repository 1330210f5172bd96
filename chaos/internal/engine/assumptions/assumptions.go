// Package assumptions works out which of the assumptions in docs/guarantees.md a plan breaks.
package assumptions

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

var topics = map[string]string{"A0": "membership", "A1": "clocks", "A2": "memory", "A3": "network", "A4": "holders", "A5": "fencing"}

// Broken returns the assumptions that the plan can break, such as "A1", in order. Whether a lock
// is harmed also depends on the timing of the run.
//
// In a plan with the loss guard, lost keys and clock steps count as keeping the assumptions if they
// hit at most one node per window. That does not hold if the plan also duplicates requests,
// restores a snapshot, steps a client's clock, or makes the clients' clock rates differ by more than
// the drift allowance. With both guards, restarts and snapshots keep the assumptions, however many
// nodes they hit.
func Broken(p *plan.Plan) (broken []string) {
	for client := range p.Clients {
		if !slices.Equal(slices.Sorted(slices.Values(p.MembersOf(client+1))), slices.Sorted(slices.Values(p.MembersOf(1)))) {
			broken = append(broken, "A0")
		}
	}
	if slices.Min(clientRates(p)) < p.HighestNodeRate()*(1-p.ClientDrift().Factor)*(1-1e-9) { // allows for rounding
		broken = append(broken, "A1")
	}
	masked := lossGuardHolds(p)
	for i := range p.Steps {
		if _, loses := lossSpan(p, &p.Steps[i]); loses && masked {
			continue
		}
		if a := brokenBy(p, &p.Steps[i]); a != "" {
			broken = append(broken, a)
		}
	}
	slices.Sort(broken)
	return slices.Compact(broken)
}

// clientRates returns every rate at which a client's clock runs, with or without a fault.
func clientRates(p *plan.Plan) (all []float64) {
	for i := range max(p.Clients, 1) {
		all = append(all, p.ClientRate(i+1))
	}
	for _, s := range p.Steps {
		if s.Fault == plan.ClientClockRate {
			all = append(all, s.Rate)
		}
	}
	return all
}

func brokenBy(p *plan.Plan, s *plan.Step) string {
	ttl, t := slices.Min(p.TTLs), &p.Traffic
	switch f := s.Fault; {
	case f == plan.ClockJump, f == plan.ClockStrobe, f == plan.ClientClockJump && s.By < 0:
		return "A1"
	case deletesLocks(f) && (!s.IfHeld || len(s.Nodes) >= p.Quorum()),
		isRestart(s) && s.For <= p.MaxTTL() && p.RestartGuard == 0:
		return "A2"
	case f == plan.PauseClient && !t.PauseBeforeLook && !t.PauseInHandoff &&
		s.For+min(t.Hold.Max, ttl*3/4) >= ttl: // holders extend before 3/4 of the TTL has passed
		return "A4"
	// Lost counters break A5 only if the clients' wall clocks are wrong too.
	case plan.LossOf(f) == plan.LossOfCounters && (len(p.ClientWalls) > 0 || slices.Contains(p.Faults(), plan.ClientClockJump)):
		return "A5"
	}
	return ""
}

// CanLoseKeys reports whether a fault can make a node lose a key before its TTL has passed.
func CanLoseKeys(fault string) bool {
	f, _ := plan.Find(fault)
	return plan.LossOf(fault) != plan.NoLoss || f.On == plan.ServerClocks
}

// Describe formats assumptions for display, as in "assumption A1 (clocks)".
func Describe(assumptions []string) string {
	names := make([]string, len(assumptions))
	for i, a := range assumptions {
		names[i] = a + " (" + topics[a] + ")"
	}
	if len(names) == 1 {
		return "assumption " + names[0]
	}
	return "assumptions " + humanize.Listed(names)
}
