package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/report"
)

func TestTheTableAddsUpSeedsAndShowsAnExpectedViolationAsAViolation(t *testing.T) {
	// Of the three grants, only the second is made during the two concurrent faults.
	h := &history.History{Events: []history.Event{
		{At: 1, Kind: history.Holds, Token: "a", Until: 2},
		{At: 3, Kind: history.Fault, Fault: "kill", Node: 1},
		{At: 3, Kind: history.Fault, Fault: "partition", Node: 2},
		{At: 4, Kind: history.Holds, Token: "b", Until: 5},
		{At: 6, Kind: history.Healed},
		{At: 7, Kind: history.Holds, Token: "c", Until: 8},
	}}
	passed := func(library string, overlaps int, fault report.Attack, checks ...check.Outcome) run {
		counts := report.Counts{Grants: 3, Overlaps: overlaps, LostUpdates: 2 * overlaps}
		summary := report.Summary{Plan: "kill", Seed: 7, Counts: counts, Attacks: []report.Attack{fault}}
		return newRun(library, &harness.Result{Verdict: harness.Pass, Checks: checks, Summary: summary, History: h})
	}
	verified := report.Attack{Struck: 2, Seen: 2}
	half := report.Attack{Struck: 2, Seen: 1}
	idle := check.Outcome{Name: "activity", Status: check.Inconclusive, Detail: "too few grants; node 2 was not used"}

	got := table([]run{
		passed("a", 4, verified, check.Outcome{Name: "mutual exclusion", Status: check.Failed}, idle),
		passed("b", 0, report.Attack{Struck: 2}, idle),
		passed("a", 0, half, check.Outcome{Name: "fencing", Status: check.Skipped}),
		passed("a", 0, half, check.Outcome{Name: "fencing", Status: check.Passed, Detail: "3 tokens in order"}),
	})
	require.Equal(t, []string{
		"| kill | a | no violation (2); violation: mutual exclusion (1) | 9 | 3 | 4/6 | 4 | 8 |",
		"| kill | b | inconclusive: too few grants (1) | 3 | 1 | 0/2 | 0 | 0 |",
		"",
		"a (kill, seed 7): 3 tokens in order.",
		"",
	}, strings.Split(got, "\n")[2:])
}
