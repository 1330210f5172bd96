package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// conformanceMode runs a list of scenarios that includes the set "conformance", and reports the result
// for each rule of Redlock.
type conformanceMode struct{ *scenarioMode }

func (m conformanceMode) run(ctx context.Context) (outcome, error) {
	m.say("Checking %s against the rules of Redlock, on backend %s.\n", m.config.Name, m.config.Backend)
	o, runErr := m.runEach(ctx, m.runBriefly)
	if runErr == nil {
		return m.reportRules(o)
	}
	if !slices.ContainsFunc(m.runs, func(r *scenarioRun) bool { return r.result != nil }) { // there is nothing to report yet
		return o, runErr
	}

	// An unfinished run still reports the rules, because users interrupt it when they see a failure.
	fmt.Fprintln(m.out)
	o, reportErr := m.reportRules(o)
	return o, errors.Join(runErr, reportErr)
}

// runBriefly runs the scenario with the given index, and prints its progress, its verdict and the
// explanation of a failure.
func (m conformanceMode) runBriefly(ctx context.Context, i int) (outcome, error) {
	r := m.runs[i]
	fmt.Fprintln(m.out, humanize.Paragraph("", fmt.Sprintf("[%d/%d] %s, about %s. %s",
		i+1, len(m.runs), r.name, humanize.Length(r.usualLength().Round(time.Second)), humanize.Clean(r.resolved.Description))))
	o, err := m.runOne(ctx, r, io.Discard)
	if err != nil {
		return o, err
	}

	details := []string{o.cases[0].String()}
	if e := r.result.Summary.Explanation; e != nil {
		details = append(details, humanize.Clean(e.Text))
	}
	m.printDetails(details)
	return o, nil
}

// reportRules prints the result for each rule of Redlock, and writes the page. It returns the outcome
// of all scenarios with the rules added.
func (m conformanceMode) reportRules(o outcome) (outcome, error) {
	page := rules.Page{Lock: m.config.Name, Exit: o.status}
	var runs []rules.Run
	for _, c := range m.skipped {
		runs = append(runs, rules.Run{Scenario: c.name, Skipped: c.skipped})
	}
	for _, r := range m.runs {
		if r.result == nil {
			continue
		}
		runs = append(runs, rules.Run{Scenario: r.name, Checks: r.result.Checks, History: r.result.History})
		page.Runs = append(page.Runs, rules.Link{Scenario: r.name, Description: r.resolved.Description, Summary: r.result.Summary})
	}

	page.Rows = rules.Judge(runs)
	for _, row := range page.Rows {
		o.cases = append(o.cases, ruleCase(row))
	}
	o.reason = summarizeRules(page.Rows, o)
	page.Reason = o.explanation()
	if err := rules.WriteText(m.out, page.Rows); err != nil {
		return o, err
	}
	return o, page.Write(m.folder)
}

// summarizeRules returns the reason for the verdict of a conformance run whose scenarios had outcome o.
func summarizeRules(rows []rules.Row, o outcome) string {
	names := map[check.Status][]string{}
	for _, row := range rows {
		names[row.Status] = append(names[row.Status], `"`+string(row.Rule)+`"`)
	}

	switch broken := names[check.Failed]; {
	case o.status == exitCannotRun:
		return o.reason
	case len(broken) == 1:
		return "the lock breaks the rule " + broken[0]
	case len(broken) > 1:
		return fmt.Sprintf("the lock breaks %d of %d rules", len(broken), len(rows))
	case o.status != exitPass:
		return o.reason
	}

	parts := []string{fmt.Sprintf("%d of %d rules passed", len(names[check.Passed]), len(rows))}
	if untested := slices.Concat(names[check.Skipped], names[check.Inconclusive]); len(untested) > 0 {
		parts = append(parts, fmt.Sprintf("%d not tested", len(untested)))
	}
	return strings.Join(parts, ", ")
}

// ruleCase returns the result for a rule as a JUnit test case.
func ruleCase(row rules.Row) testCase {
	c := testCase{name: row.Rule.CheckName(), reason: row.Detail}
	switch row.Status {
	case check.Passed:
		c.status = exitPass
	case check.Failed:
		c.status = exitFail
	case check.Inconclusive:
		c.status = exitInconclusive
	case check.Skipped:
		c.skipped = row.Detail
	}
	return c
}
