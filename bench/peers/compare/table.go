package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/harness"
)

// A run holds the results of one library in one scenario with one seed. It omits the harness's
// verdict, because that is PASS even for a violation if the scenario expects the violation.
type run struct {
	Scenario     string                 `json:"scenario"`
	Library      string                 `json:"library"`
	Seed         uint64                 `json:"seed"`
	Checks       []harness.Outcome      `json:"checks"`
	Counts       harness.Counts         `json:"counts"`
	Faults       []harness.FaultSummary `json:"faults"`
	DuringFaults int                    `json:"grants_during_faults"` // while at least one fault was active
}

func newRun(library string, result *harness.Result) run {
	s := &result.Summary
	return run{
		Scenario: s.Plan, Library: library, Seed: s.Seed, Checks: result.Checks, Counts: s.Counts, Faults: s.Attacks,
		DuringFaults: result.History.Intervals().GrantsDuringFaults(),
	}
}

func (r *run) result() string {
	var failed, inconclusive []string
	for _, c := range r.Checks {
		switch c.Status {
		case harness.CheckFailed:
			failed = append(failed, c.Name)
		case harness.CheckInconclusive:
			inconclusive = append(inconclusive, strings.Split(c.Detail, "; ")[0]) // the first cause
		}
	}
	switch {
	case len(failed) > 0:
		return "violation: " + strings.Join(failed, ", ")
	case len(inconclusive) > 0:
		return "inconclusive: " + inconclusive[0]
	}
	return "no violation"
}

// table returns a Markdown table with a row for each scenario and library.
func table(runs []run) string {
	var keys []string
	groups := map[string][]run{}
	for _, r := range runs {
		key := r.Scenario + " | " + r.Library
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], r)
	}
	text := "| Scenario | Library | Result (runs) | Grants | Grants during faults | Faults verified/injected | Overlaps | Lost updates |\n" +
		"| --- | --- | --- | ---: | ---: | ---: | ---: | ---: |\n"
	for _, key := range keys {
		text += "| " + key + " | " + cells(groups[key]) + " |\n"
	}
	// The table counts lost updates in a store that ignores fencing tokens. Add the result of the
	// fencing check, which shows how many of them the tokens would have prevented.
	for _, r := range runs {
		for _, c := range r.Checks {
			if c.Name == "fencing" && c.Status == harness.CheckPassed {
				text += fmt.Sprintf("\n%s (%s, seed %d): %s.\n", r.Library, r.Scenario, r.Seed, c.Detail)
			}
		}
	}
	return text
}

// cells counts the runs with each result, and adds up their figures.
func cells(runs []run) string {
	var grants, duringFaults, verified, injected, overlaps, lostUpdates int
	counts := map[string]int{}
	for _, r := range runs {
		counts[r.result()]++
		grants, duringFaults = grants+r.Counts.Grants, duringFaults+r.DuringFaults
		overlaps, lostUpdates = overlaps+r.Counts.Overlaps, lostUpdates+r.Counts.LostUpdates
		for _, f := range r.Faults {
			verified, injected = verified+f.Seen, injected+f.Struck
		}
	}
	var results []string
	for result, n := range counts {
		results = append(results, fmt.Sprintf("%s (%d)", result, n))
	}
	slices.Sort(results)
	return fmt.Sprintf("%s | %d | %d | %d/%d | %d | %d", strings.Join(results, "; "), grants, duringFaults, verified, injected, overlaps, lostUpdates)
}
