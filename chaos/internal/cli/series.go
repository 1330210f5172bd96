package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// conformanceParallel is enough for the other scenarios of conformance to end before its longest scenario.
const conformanceParallel = 5

// parallelism returns how many scenarios run at a time. The processes of a user's driver or command may
// share a file or a port, so they run in only one scenario at a time, unless the user asks for more.
func (m *scenarioMode) parallelism() int {
	isOurClient := len(m.givenAmong("command", "driver")) == 0
	switch {
	case m.given["parallel"]:
		return m.parallel
	case slices.Contains(m.sets, setConformance) && isOurClient && m.backend.name == "embedded":
		return conformanceParallel
	}
	return 1
}

// runList runs the scenarios with their full output, and writes an index page for those that have
// finished.
func (m *scenarioMode) runList(ctx context.Context) (outcome, error) {
	o, err := m.runEach(ctx, m.runVerbosely)

	var sections []report.Section
	var lines []string
	for _, c := range o.cases {
		if c.skipped == "" && c.status != exitCannotRun {
			sections = append(sections, report.Section{Title: c.name, Folder: c.name})
			lines = append(lines, c.String())
		}
	}
	if len(sections) == 0 && err != nil {
		return o, err
	}
	m.printDetails(lines)

	reason := o.explanation()
	if slices.Contains(m.sets, setAll) {
		const pointer = "These scenarios test only some rules of Redlock. To check each rule, run -scenario conformance."
		m.say("\n%s", pointer)
		reason += ". " + pointer
	}
	return o, errors.Join(err, report.WriteIndex(m.folder, o.status, reason, sections))
}

// A scenarioRunner runs the scenario with index i, and prints its result.
type scenarioRunner func(ctx context.Context, i int) (outcome, error)

// runEach reports the scenarios in order, and returns the worst outcome with a test case for each
// scenario. It stops at the first scenario that cannot run, unless the backend lacks a fault of a
// scenario in a set.
func (m *scenarioMode) runEach(ctx context.Context, runScenario scenarioRunner) (outcome, error) {
	// This page replaces that of an earlier run, and remains if the run is interrupted.
	if err := report.WriteIndex(m.folder, exitCannotRun, unfinished, nil); err != nil {
		return outcome{}, err
	}
	if limit := min(m.parallelism(), len(m.runs)); limit > 1 {
		m.say("Running up to %d scenarios at a time.\n", limit)
		m.pool = startPool(ctx, m.runs, limit, m.execute)
		defer m.pool.stop()
	}

	var (
		worst    outcome
		finished int
		whySkip  string
		names    = map[int][]string{} // scenario names, by exit status
		cases    = slices.Clone(m.skipped)
	)
	for i, r := range m.runs {
		if whySkip != "" && m.isInSet(r) {
			skipped := skippedScenario(r.name, whySkip)
			m.skipped = append(m.skipped, skipped)
			cases = append(cases, skipped)
			continue
		}

		o, err := runScenario(ctx, i)
		if errors.Is(err, cluster.ErrCannot) && m.isInSet(r) { // such as a clock fault without a C compiler
			skipped := skippedScenario(r.name, err.Error())
			m.say("Skipping %s\n", skipped.skipped)
			m.skipped, cases = append(m.skipped, skipped), append(cases, skipped)
			continue
		}
		if cases = append(cases, o.cases...); err != nil {
			cases = append(cases, m.reportFinished(ctx, runScenario, i+1)...)
			return outcome{status: exitCannotRun, reason: unfinished, report: m.folder, cases: cases}, fmt.Errorf("scenario %s: %w", r.name, err)
		}
		if i == 0 {
			whySkip = m.reasonToSkipSets(r)
		}
		if whySkip != "" {
			m.cancelSets()
		}

		fmt.Fprintln(m.out)
		worst = worst.worse(o)
		names[o.status] = append(names[o.status], r.name)
		finished++
	}

	worst.report, worst.cases = m.folder, cases
	worst.reason = fmt.Sprintf("%d of %s passed", len(names[exitPass]), humanize.Plural(finished, "scenario"))
	if len(m.skipped) > 0 {
		worst.reason += fmt.Sprintf(" (%d more skipped)", len(m.skipped))
	}
	if worst.status != exitPass {
		worst.reason += "; " + check.ExitWord(worst.status) + " in " + humanize.Listed(names[worst.status])
	}
	if whySkip != "" {
		worst.reason = whySkip
	}
	return worst, nil
}

// cancelSets interrupts the scenarios of the sets that are running in the background.
func (m *scenarioMode) cancelSets() {
	for _, r := range m.runs {
		if m.pool != nil && m.isInSet(r) {
			m.pool.cancel(r)
		}
	}
}

// reportFinished ends a run early. It reports the scenarios from the given index on that had already finished
// in the background, and returns their test cases.
func (m *scenarioMode) reportFinished(ctx context.Context, runScenario scenarioRunner, from int) (cases []testCase) {
	if m.pool == nil {
		return nil
	}

	m.pool.stop()
	for i := from; i < len(m.runs); i++ {
		if m.pool.hasResult(m.runs[i]) {
			fmt.Fprintln(m.out)
			o, _ := runScenario(ctx, i) // only the output can fail now, and the run already has an error
			cases = append(cases, o.cases...)
		}
	}
	return cases
}
