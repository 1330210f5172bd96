package harness

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/publish"
	"github.com/quorumlock/redlock/chaos/internal/workload"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
)

// A Verdict is the overall result of a run.
type Verdict string

// The verdicts.
const (
	Pass         Verdict = "PASS"         // no check failed, or the expected violation was found
	Fail         Verdict = "FAIL"         // a check failed, or the expected violation was not found
	Inconclusive Verdict = "INCONCLUSIVE" // the run had too little activity, or the machine stalled
)

// A Result is the result of a run.
type Result struct {
	Verdict Verdict
	Reason  string // says what happened, and names any assumption of Redlock that the scenario breaks

	// Checks has the results of "mutual exclusion", "lost updates", "fencing", "recovery",
	// "activity" and "expiry", followed by those of [Config.Checks].
	Checks []check.Outcome

	Summary report.Summary // the counts and latencies, as in summary.json
	History *history.History
}

// A Check is a user's own requirement on the history of a run.
type Check struct {
	Name string

	// Run returns nil if the check passes, an error that wraps [ErrSkipped] if it does not apply,
	// and otherwise the violation. A violation fails the run, whatever the scenario expects.
	Run func(*history.History) error
}

// ErrSkipped marks a [Check] as skipped. Wrap it to give the reason.
var ErrSkipped = errors.New("skipped")

func (c Check) outcome(h *history.History) check.Outcome {
	switch err := c.Run(h); {
	case errors.Is(err, ErrSkipped):
		return check.Outcome{Name: c.Name, Status: check.Skipped, Detail: err.Error()}
	case err != nil:
		return check.Outcome{Name: c.Name, Status: check.Failed, Detail: err.Error()}
	}
	return check.Outcome{Name: c.Name, Status: check.Passed}
}

// judge checks a history. It returns the result without its summary, and the input of the report.
func judge(h *history.History, s *Scenario, p *plan.Plan, unusedNodes []int, work workload.Result, own []Check) (*Result, report.Run) {
	c := newChecker(h, unusedNodes)
	safety := []check.Outcome{c.mutualExclusion(), c.lostUpdates(), c.fencing()}
	others := []check.Outcome{c.recovery(s.Recovery), c.activity(p.Floors), c.expiry(work)}
	for _, extra := range own {
		others = append(others, extra.outcome(h))
	}
	r := &Result{Checks: slices.Concat(safety, others), History: h}
	verdict, reason := decide(safety, others, s.Expect == expectViolation)
	r.Reason = reason
	if verdict.OK() && len(p.Steps) == 0 {
		r.Reason += "; the scenario has no faults"
	}
	if verdict.OK() && s.Hold.Min > s.TTL && !slices.ContainsFunc(c.Beliefs, func(b history.Belief) bool { return b.Length() > s.TTL }) {
		r.Reason += "; no hold outlasted the TTL"
	}
	if verdict.OK() && len(unusedNodes) > 0 {
		r.Reason += fmt.Sprintf("; the lock used only %d of %d nodes", p.Nodes-len(unusedNodes), p.Nodes)
	}
	if verdict != check.ProvedNothing && p.Breaks != "" {
		r.Reason += "; the scenario breaks " + p.Breaks
	}
	run := report.Run{
		History: h, Verdict: string(verdict), Reason: r.Reason, Checks: r.Checks, Contended: c.Contended(),
		Marks: publish.Marks(c.findings), Found: map[report.MarkKind]int{report.Overlap: c.overlaps},
	}
	switch {
	case verdict.OK():
		r.Verdict = Pass
	case verdict == check.ProvedNothing:
		r.Verdict, run.Exit = Inconclusive, 3
	default:
		r.Verdict, run.Exit = Fail, 1
	}
	return r, run
}

// decide derives the verdict from the checks. Only a safety check can find the expected violation.
func decide(safety, others []check.Outcome, expectsViolation bool) (_ check.Verdict, reason string) {
	violation, failure := first(safety, check.Failed), first(others, check.Failed)
	doubt := first(slices.Concat(others, safety), check.Inconclusive)
	switch {
	case violation != nil && !expectsViolation:
		return check.Violation, violations[violation.Name]
	case failure != nil:
		return check.Violation, failure.Name + ": " + failure.Detail
	case violation != nil:
		return check.UnsafeDetected, "as expected, " + violations[violation.Name]
	case doubt != nil:
		return check.ProvedNothing, doubt.Detail
	case expectsViolation:
		return check.Unexpected, "the expected violation did not occur"
	}
	return check.AsPromised, "no violation"
}

func first(outcomes []check.Outcome, status check.Status) *check.Outcome {
	if i := slices.IndexFunc(outcomes, func(o check.Outcome) bool { return o.Status == status }); i >= 0 {
		return &outcomes[i]
	}
	return nil
}
