package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/internal/rules"
	"github.com/quorumlock/redlock/chaos/internal/verdict"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/scenarios"
	"github.com/quorumlock/redlock/chaos/words"
)

// The names that stand for several shipped scenarios in -scenario.
const (
	setAll         = "all"
	setConformance = "conformance"
)

var scenarioSets = map[string][]string{
	// Users run this set in CI, so it must not grow.
	setAll:         {"crashed-holder", "extend-errors", "minority-killed", "partition", "rolling-restart"},
	setConformance: scenarios.Conformance(),
}

// setsWith returns the names of the sets that have the scenario.
func setsWith(scenario string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(scenarioSets)), func(set string) bool {
		return !slices.Contains(scenarioSets[set], scenario)
	})
}

// addSet adds the scenarios of a set, and skips those that the backend cannot run or that do not apply.
func (m *scenarioMode) addSet(set string) error {
	if fixed := m.givenAmong("nodes", "clients", "duration"); set == setConformance && len(fixed) > 0 {
		return fmt.Errorf("-%s does not apply to conformance, because each of its scenarios needs its own nodes, clients and duration", fixed[0])
	}

	m.sets = append(m.sets, set)
	for _, name := range scenarioSets[set] {
		if m.given["command"] && slices.Contains(rules.Validity.Scenarios(), name) {
			m.skipped = append(m.skipped, skippedScenario(name, "a command reports no validity, but a -driver can"))
			continue
		}

		// The table of the rules says what was not tested, so it can do without some scenarios.
		switch err := m.add(name); {
		case errors.Is(err, cluster.ErrCannot), err != nil && set == setConformance && m.lacksServers(name):
			m.skipped = append(m.skipped, testCase{name: name, skipped: err.Error()})
		case err != nil:
			return err
		}
	}

	if len(m.runs) == 0 {
		return fmt.Errorf("no scenario of %s can run: %s", set, m.skipped[0].skipped)
	}
	return nil
}

func skippedScenario(name, why string) testCase {
	return testCase{name: name, skipped: "scenario " + name + ": " + why}
}

// lacksServers reports whether a shipped scenario has more nodes than the user has given URLs.
func (m *scenarioMode) lacksServers(name string) bool {
	s, _, err := loadShipped(name)
	return err == nil && m.backend.name == "urls" && s.Nodes > len(m.backend.urls)
}

// saySkipped names the scenarios that are known not to run.
func (m *scenarioMode) saySkipped() {
	for _, c := range m.skipped {
		m.say("Skipping %s", c.skipped)
	}
}

// isInSet reports whether a set in -scenario has the scenario.
func (m *scenarioMode) isInSet(r *scenarioRun) bool {
	return slices.ContainsFunc(m.sets, func(set string) bool { return slices.Contains(scenarioSets[set], r.file) })
}

// reasonToSkipSets says why the remaining scenarios of the sets need not run after the first scenario, or
// returns "". If the lock was never granted, they would only repeat that scenario's advice.
func (m *scenarioMode) reasonToSkipSets(first *scenarioRun) string {
	if m.isInSet(first) && first.result != nil && len(first.result.History.Intervals().Beliefs) == 0 {
		return "the lock was never granted in " + first.name
	}
	return ""
}

// runList runs the scenarios with their full output, and writes an index page for all of them.
func (m *scenarioMode) runList(ctx context.Context) (outcome, error) {
	o, err := m.runEach(ctx, m.runVerbosely)
	if err != nil {
		return o, err
	}

	var sections []report.Section
	var lines []string
	for _, c := range o.cases {
		if c.skipped == "" {
			sections = append(sections, report.Section{Title: c.name, Folder: c.name})
			lines = append(lines, c.String())
		}
	}
	m.printDetails(lines)

	reason := o.explanation()
	if slices.Contains(m.sets, setAll) {
		const pointer = "These scenarios test only some rules of Redlock. To check each rule, run -scenario conformance."
		m.say("\n%s", pointer)
		reason += ". " + pointer
	}
	return o, report.WriteIndex(m.folder, o.status, reason, sections)
}

// A scenarioRunner runs the scenario with index i, and writes its report to the folder.
type scenarioRunner func(ctx context.Context, i int, folder string) (outcome, error)

// runEach runs the scenarios in order, and returns the worst outcome with a test case for each
// scenario. It stops at the first scenario that cannot run, unless the backend lacks a fault of a
// scenario in a set.
func (m *scenarioMode) runEach(ctx context.Context, runScenario scenarioRunner) (outcome, error) {
	// This page replaces that of an earlier run, and remains if the run is interrupted.
	if err := report.WriteIndex(m.folder, exitCannotRun, unfinished, nil); err != nil {
		return outcome{}, err
	}

	var (
		worst    outcome
		finished int
		whySkip  string
		names    = map[int][]string{} // scenario names, by exit status
		cases    = slices.Clone(m.skipped)
	)
	for i := range m.runs {
		r := &m.runs[i]
		if whySkip != "" && m.isInSet(r) {
			skipped := skippedScenario(r.name, whySkip)
			m.skipped = append(m.skipped, skipped)
			cases = append(cases, skipped)
			continue
		}

		o, err := runScenario(ctx, i, filepath.Join(m.folder, r.name))
		if errors.Is(err, cluster.ErrCannot) && m.isInSet(r) { // such as a clock fault without a C compiler
			skipped := skippedScenario(r.name, err.Error())
			m.say("Skipping %s\n", skipped.skipped)
			m.skipped, cases = append(m.skipped, skipped), append(cases, skipped)
			continue
		}
		if cases = append(cases, o.cases...); err != nil {
			return outcome{status: exitCannotRun, reason: unfinished, report: m.folder, cases: cases}, err
		}
		if i == 0 {
			whySkip = m.reasonToSkipSets(r)
		}

		fmt.Fprintln(m.out)
		worst = worst.worse(o)
		names[o.status] = append(names[o.status], r.name)
		finished++
	}

	worst.report, worst.cases = m.folder, cases
	worst.reason = fmt.Sprintf("%d of %s passed", len(names[exitPass]), words.Plural(finished, "scenario"))
	if len(m.skipped) > 0 {
		worst.reason += fmt.Sprintf(" (%d more skipped)", len(m.skipped))
	}
	if worst.status != exitPass {
		worst.reason += "; " + verdict.Word(worst.status) + " in " + words.Listed(names[worst.status])
	}
	if whySkip != "" {
		worst.reason = whySkip
	}
	return worst, nil
}
