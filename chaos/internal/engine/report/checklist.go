package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// phaseChecks are the outcomes of the checks in one phase of a run.
type phaseChecks struct {
	phase    string
	outcomes []check.Outcome
}

// A checkList combines the checks of several phases.
type checkList struct {
	Worst   []check.Outcome // the worst outcome of each check that any phase made
	Rows    []checkRow      // the worst status first
	Skipped []check.Outcome // the checks that no phase made, with the reason that the last phase gave
}

// A checkRow has the checks that had the same status and detail in the same phases.
type checkRow struct {
	check.Outcome        // see grouped
	Phases        string // such as "1a and 1b"
}

// combine merges the outcomes of the phases. A check whose status differs between the phases has a row
// for each status.
func combine(phases []phaseChecks) *checkList {
	list := &checkList{}
	for _, status := range []check.Status{check.Failed, check.Inconclusive, check.Passed} {
		byPhases := map[string][]check.Outcome{}
		for _, name := range namesWith(phases, status) {
			row := rowOf(phases, name, status)
			byPhases[row.Phases] = append(byPhases[row.Phases], row.Outcome)
			if !list.isMade(name) {
				list.Worst = append(list.Worst, row.Outcome)
			}
		}

		for _, names := range slices.Sorted(maps.Keys(byPhases)) {
			for _, group := range grouped(byPhases[names]) {
				list.Rows = append(list.Rows, checkRow{group, names})
			}
		}
	}

	last := slices.Clone(phases[len(phases)-1].outcomes)
	list.Skipped = slices.DeleteFunc(last, func(o check.Outcome) bool { return list.isMade(o.Name) })
	return list
}

// namesWith returns the checks that have the status in any phase, in the order in which they ran.
func namesWith(phases []phaseChecks, status check.Status) (names []string) {
	for _, p := range phases {
		for _, o := range p.outcomes {
			if o.Status == status && !slices.Contains(names, o.Name) {
				names = append(names, o.Name)
			}
		}
	}
	return names
}

// rowOf describes the phases in which the named check has the status.
func rowOf(phases []phaseChecks, name string, status check.Status) checkRow {
	var names, details []string
	for _, p := range phases {
		i := slices.IndexFunc(p.outcomes, func(o check.Outcome) bool { return o.Name == name && o.Status == status })
		if i < 0 {
			continue
		}

		names = append(names, p.phase)
		if detail := p.outcomes[i].Detail; detail != "" {
			details = append(details, p.phase+": "+detail)
		}
	}
	return checkRow{check.Outcome{Name: name, Status: status, Detail: strings.Join(details, "; ")}, humanize.Listed(names)}
}

func (l *checkList) isMade(name string) bool {
	return slices.ContainsFunc(l.Worst, func(o check.Outcome) bool { return o.Name == name })
}
