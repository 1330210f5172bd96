package assumptions

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// lossGuardHolds reports whether the plan stays within the guarantee of the loss guard: at most one
// node loses keys in any window, no lost key can reappear, and no client's clock shortens the
// delay. With the restart guard as well, restarts do not count.
func lossGuardHolds(p *plan.Plan) bool {
	rates := clientRates(p)
	if p.LossGuard == 0 || p.Network.Duplicate > 0 || slices.Min(rates) < slices.Max(rates)*(1-p.ClientDrift().Factor) {
		return false
	}
	windows := map[int][]history.Span{} // by node
	for i := range p.Steps {
		s := &p.Steps[i]
		if isRestart(s) && p.RestartGuard > 0 {
			continue
		}
		if fault, _ := plan.Find(s.Fault); fault.Late == plan.Twice || s.Fault == plan.ClientClockJump {
			return false
		}
		window, loses := lossSpan(p, s)
		if !loses {
			continue
		}
		window.To += p.LossWindow()
		for _, node := range s.Nodes {
			for other, earlier := range windows {
				if other != node && slices.ContainsFunc(earlier, window.Meets) {
					return false
				}
			}
			windows[node] = append(windows[node], window)
		}
	}
	return true
}

// lossSpan reports whether the step can make its nodes lose keys early, and when.
func lossSpan(p *plan.Plan, s *plan.Step) (_ history.Span, loses bool) {
	span := history.Span{From: s.At, To: s.At + s.For}
	switch {
	case s.Fault == plan.ClockJump, s.Fault == plan.ClockStrobe:
		span.To += max(p.MaxTTL()-s.By.Abs(), 0) // a key that survives the step still expires early
		return span, s.By > 0 || s.Fault == plan.ClockStrobe
	case isRestart(s):
		return span, s.For <= p.MaxTTL()
	default:
		return span, deletesLocks(s.Fault)
	}
}

// isRestart reports whether the step restarts its nodes without their latest keys.
func isRestart(s *plan.Step) bool { return plan.LossOf(s.Fault) == plan.LossAtRestart }

// deletesLocks reports whether the fault deletes the lock keys of a running node.
func deletesLocks(fault string) bool {
	loss := plan.LossOf(fault)
	return loss == plan.LossOfAll || loss == plan.LossOfLocks
}
