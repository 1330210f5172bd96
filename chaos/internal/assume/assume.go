// Package assume works out which of the assumptions in docs/guarantees.md a plan breaks.
package assume

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/words"
)

var topics = map[string]string{"A0": "membership", "A1": "clocks", "A2": "memory", "A4": "holders", "A5": "fencing"}

// Broken returns the assumptions that the plan's steps can break, such as "A1", in order. Whether
// a lock is harmed also depends on the timing of the run.
func Broken(p *plan.Plan) (broken []string) {
	for i := range p.Steps {
		if a := brokenBy(p, &p.Steps[i]); a != "" {
			broken = append(broken, a)
		}
	}
	slices.Sort(broken)
	return slices.Compact(broken)
}

func brokenBy(p *plan.Plan, s *plan.Step) string {
	drift, ttl := p.ClientDrift().Factor, slices.Min(p.TTLs)
	switch f := s.Fault; {
	case f == plan.ClockJump, f == plan.ClockStrobe, f == plan.ClockRate && s.Rate*(1-drift) > 1,
		f == plan.ClientClockJump && s.By < 0, f == plan.ClientClockRate && s.Rate < 1-drift:
		return "A1"
	case f == plan.Flush, f == plan.Evict,
		(f == plan.RestartForget || f == plan.RestartLate || f == plan.RestartStale) && s.For <= p.MaxTTL() && p.RestartGuard == 0:
		return "A2"
	case f == plan.PauseClient && s.For+min(p.Traffic.Hold.Max, ttl*3/4) >= ttl: // holders extend with a quarter left, at the latest
		return "A4"
	case f == plan.LoseFences:
		return "A5"
	}
	return ""
}

// Describe names assumptions for people, as in "assumption A1 (clocks)".
func Describe(assumptions []string) string {
	names := make([]string, len(assumptions))
	for i, a := range assumptions {
		names[i] = a + " (" + topics[a] + ")"
	}
	if len(names) == 1 {
		return "assumption " + names[0]
	}
	return "assumptions " + words.Listed(names)
}
