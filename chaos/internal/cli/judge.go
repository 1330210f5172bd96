package cli

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// judge checks a run of the plan, including its throughput if the plan requires that.
func judge(h *history.History, p *plan.Plan) (judged plancheck.Report, rates plancheck.Rates) {
	judged = plancheck.Judge(h, p.Floors)
	if p.ExpectSafe {
		expectSafe(&judged)
	}
	if p.KeepsPace {
		rates = plancheck.GrantRate(h)
	}
	o := check.Outcome{Name: plancheck.CheckRate, Status: check.Passed, Detail: pace(rates)}
	switch cost, known := rates.Cost(); {
	case !p.KeepsPace:
		o.Status, o.Detail = check.Skipped, "the plan sets no limit"
	case !known:
		o.Status, o.Detail = check.Inconclusive, "no periods with and without faults to compare"
	case rates.TooSlow() && plancheck.Stalled(&h.Header):
		o.Status, o.Detail = check.Inconclusive, fmt.Sprintf("the machine stalled for %v, which distorts the grant rate", h.Noise)
	case rates.TooSlow():
		o.Status = check.Failed
	case cost > plancheck.MaxCost:
		o.Status, o.Detail = check.Inconclusive, "over the limit, but with too few grants to be significant"
	}
	judged.Checks = append(judged.Checks, o)
	if rates.TooSlow() && judged.Verdict == check.AsPromised {
		judged.Verdict, judged.Why = check.Violation, pace(rates)
		judged.Findings = append(judged.Findings, check.Finding{Check: plancheck.CheckRate, Text: judged.Why})
		if o.Status == check.Inconclusive {
			judged.Verdict, judged.Missing = check.InconclusiveRun, append(judged.Missing, o.Detail)
		}
	}
	return judged, rates
}

// pace describes the throughput lost while a minority was down or hung, or returns "" if it is
// unknown.
func pace(r plancheck.Rates) string {
	cost, ok := r.Cost()
	if !ok {
		return ""
	}
	line := fmt.Sprintf("throughput: %.3g grants/s with a minority down or hung, %.3g otherwise (%.0f%% lower, limit %.0f%%)",
		float64(r.StruckGrants)/r.StruckTime.Seconds(), float64(r.CalmGrants)/r.CalmTime.Seconds(), 100*max(cost, 0), 100*plancheck.MaxCost)
	if cost > plancheck.MaxCost && !r.TooSlow() {
		line += "; too few grants for this to be significant"
	}
	return line
}

// expectSafe revises the verdict for a plan that breaks an assumption but has ExpectSafe set. The
// checker expects a violation from such a plan, whereas the plan passes only without one.
func expectSafe(r *plancheck.Report) {
	switch r.Verdict {
	case check.UnsafeDetected:
		r.Verdict = check.Violation
	case check.Unexpected:
		r.Verdict = check.AsPromised
	default:
	}
}
