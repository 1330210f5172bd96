package main

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
)

// judge judges a run of the plan, and also its pace if the plan has to keep it.
func judge(h *history.History, p *plan.Plan) (judged check.Report, rates check.Rates) {
	judged = check.Judge(h, p.Floors)
	if !p.KeepsPace {
		return judged, rates
	}
	rates = check.GrantRate(h)
	if rates.TooSlow() && judged.Verdict == check.AsPromised {
		judged.Verdict, judged.Why = check.Violation, pace(rates)
		judged.Findings = append(judged.Findings, check.Finding{Check: check.CheckRate, Text: judged.Why})
		if check.Stalled(&h.Header) {
			judged.Verdict = check.ProvedNothing
			judged.Missing = append(judged.Missing, fmt.Sprintf("the machine stalled for %v, which distorts the grant rate", h.Noise))
		}
	}
	return judged, rates
}

// pace says how many grants a minority that was down or hung cost; "" if that is unknown.
func pace(r check.Rates) string {
	cost, ok := r.Cost()
	if !ok {
		return ""
	}
	line := fmt.Sprintf("with a minority down or hung %.3g grants/s, otherwise %.3g: that costs %.0f %%, want %.0f %% at most",
		float64(r.StruckGrants)/r.StruckTime.Seconds(), float64(r.CalmGrants)/r.CalmTime.Seconds(), 100*max(cost, 0), 100*check.MaxCost)
	if cost > check.MaxCost && !r.TooSlow() {
		line += "; with so few grants this may be chance"
	}
	return line
}
