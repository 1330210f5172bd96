package rules

import (
	"fmt"
	"io"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A Run is the result of one conformance scenario.
type Run struct {
	Scenario string
	Skipped  string // why the scenario did not run; if set, the remaining fields are zero

	Checks  []check.Outcome
	History *history.History
}

// A Row is the result for one rule.
type Row struct {
	Rule      Rule
	Status    check.Status // Skipped if the rule was not tested
	Detail    string
	Scenarios []string // the runs that show the result
}

// Result returns the word that reports show for the row's status.
func (r Row) Result() string {
	switch r.Status {
	case check.Passed:
		return "PASS"
	case check.Failed:
		return "FAIL"
	case check.Inconclusive:
		return "INCONCLUSIVE"
	default:
		return "NOT TESTED"
	}
}

// Judge returns a row for each rule.
func Judge(runs []Run) (rows []Row) {
	for _, t := range tests {
		rows = append(rows, t.judge(runs))
	}
	return rows
}

// judge returns the first of these results: evidence from any run, the worst result of the test's own
// scenarios, or a pass.
func (t test) judge(runs []Run) Row {
	var own []Run
	var names []string
	for _, name := range t.scenarios {
		run := Run{Scenario: name, Skipped: name + " did not run"}
		if i := slices.IndexFunc(runs, func(r Run) bool { return r.Scenario == name }); i >= 0 {
			run = runs[i]
		}
		if run.Skipped == "" || name != t.optional {
			own = append(own, run)
			names = append(names, name)
		}
	}

	for _, run := range slices.Concat(own, runs) {
		if o := run.outcome(t.rule.CheckName()); o.Status == check.Failed {
			return Row{Rule: t.rule, Status: check.Failed, Detail: o.Detail, Scenarios: []string{run.Scenario}}
		}
	}

	var results []Row
	for _, run := range own {
		results = append(results, t.judgeRun(run, runs))
	}
	for _, status := range []check.Status{check.Failed, check.Inconclusive, check.Skipped} {
		if i := slices.IndexFunc(results, func(r Row) bool { return r.Status == status }); i >= 0 {
			return results[i]
		}
	}

	if t.needsExtension && !slices.ContainsFunc(runs, func(r Run) bool { return r.hasExtension() }) {
		return Row{Rule: t.rule, Status: check.Skipped, Detail: "late releases did not affect the next holder, but no extension was seen", Scenarios: names}
	}
	return Row{Rule: t.rule, Status: check.Passed, Detail: t.passed, Scenarios: names}
}

// judgeRun returns the result of one of the test's scenarios, given that no run has evidence against
// the rule.
func (t test) judgeRun(run Run, all []Run) Row {
	row := func(status check.Status, detail string) Row {
		return Row{Rule: t.rule, Status: status, Detail: detail, Scenarios: []string{run.Scenario}}
	}
	if run.Skipped != "" {
		return Row{Rule: t.rule, Status: check.Skipped, Detail: run.Skipped}
	}

	unattributed := ", but the run does not show that this rule is the cause"
	for _, other := range tests {
		if run.outcome(other.rule.CheckName()).Status == check.Failed {
			unattributed = `, but the run breaks the rule "` + string(other.rule) + `", which may be the cause`
		}
	}

	h, own, activity := run.History, t.decidingCheck(run), run.outcome("activity")
	rule := run.outcome(t.rule.CheckName())
	switch {
	case run.overlapsDuringFaults(): // a lock that is not exclusive passes the other checks too easily
		return row(check.Inconclusive, "two clients held the lock"+unattributed)
	case own.Status == check.Failed && t.rivalsPass(all):
		return row(check.Failed, own.Detail)
	case own.Status == check.Failed:
		return row(check.Inconclusive, "the check "+humanize.Quoted(own.Name)+" failed"+unattributed)
	case t.needsAllNodes && len(h.UnusedNodes) > 0:
		return row(check.Skipped, fmt.Sprintf("the lock used only %d of %d nodes", h.Nodes-len(h.UnusedNodes), h.Nodes))
	case own.Status == check.Inconclusive:
		return row(check.Inconclusive, own.Detail)
	case own.Status == check.Skipped:
		return row(check.Skipped, own.Detail)
	case activity.Status != check.Passed:
		return row(check.Inconclusive, activity.Detail)
	case rule.Status == check.Skipped:
		return row(check.Skipped, rule.Detail)
	}
	return row(check.Passed, t.passed)
}

// decidingCheck returns the result of the check that decides the rule in a run.
func (t test) decidingCheck(run Run) check.Outcome {
	own, expiry := run.outcome(t.check), run.outcome("expiry")
	if !t.needsExpiry || own.Status != check.Passed {
		return own
	}

	// The expiry check also fails if holds overlap, which is no sign of a lock that lasts too long.
	isDoubtful := expiry.Status == check.Failed || expiry.Status == check.Inconclusive
	if expiry.Status == check.Skipped || isDoubtful && check.NewIndex(run.History).Overlaps().Count == 0 {
		return expiry
	}
	return own
}

// rivalsPass reports whether every other explanation for a failure of the test's check was ruled out.
func (t test) rivalsPass(runs []Run) bool {
	for _, other := range tests {
		if slices.Contains(t.rivals, other.rule) && other.judge(runs).Status != check.Passed {
			return false
		}
	}
	return len(t.rivals) > 0
}

// outcome returns the result of a check, or the zero Outcome if the run has no such check.
func (r *Run) outcome(name string) check.Outcome {
	if i := slices.IndexFunc(r.Checks, func(o check.Outcome) bool { return o.Name == name }); i >= 0 {
		return r.Checks[i]
	}
	return check.Outcome{}
}

// overlapsDuringFaults reports whether two holds overlapped before the scenario's end. Later overlaps
// belong to the expiry check, which is the same in every scenario.
func (r *Run) overlapsDuringFaults() bool {
	end := r.History.Intervals().Healed
	return slices.ContainsFunc(check.NewIndex(r.History).Overlaps().List, func(f check.Finding) bool { return f.From < end })
}

// hasExtension reports whether a lock was extended. A command extends its lock without a recorded call, so
// a hold also counts if it kept the other clients out for much longer than the TTL.
func (r *Run) hasExtension() bool {
	if r.History == nil {
		return false
	}
	if slices.ContainsFunc(r.History.Events, func(e history.Event) bool { return e.Kind == history.Extended && e.Class == history.OK }) {
		return true
	}

	holds := r.History.Intervals().HoldIntervals
	for i := 1; i < len(holds); i++ {
		hold, next := holds[i-1], holds[i]
		if min(hold.To, next.From)-hold.From > r.History.MaxTTL*3/2 {
			return true
		}
	}
	return false
}

// WriteText writes the rows as a table for a terminal.
func WriteText(w io.Writer, rows []Row) error {
	t := humanize.NewTable("rule", "result", "detail")
	for _, r := range rows {
		detail := r.Detail
		if r.Status != check.Passed && len(r.Scenarios) > 0 {
			detail = "in " + humanize.Listed(r.Scenarios) + ": " + detail
		}
		t.Add(string(r.Rule), r.Result(), detail)
	}
	return t.WriteText(w)
}
