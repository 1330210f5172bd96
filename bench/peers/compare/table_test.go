package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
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
	passed := func(library string, overlaps int, fault harness.FaultSummary, checks ...harness.Outcome) run {
		counts := harness.Counts{Grants: 3, Overlaps: overlaps, LostUpdates: 2 * overlaps}
		summary := harness.Summary{Plan: "kill", Seed: 7, Counts: counts, Attacks: []harness.FaultSummary{fault}}
		return newRun(library, &harness.Result{Verdict: harness.Pass, Checks: checks, Summary: summary, History: h})
	}
	verified := harness.FaultSummary{Struck: 2, Seen: 2}
	half := harness.FaultSummary{Struck: 2, Seen: 1}
	idle := harness.Outcome{Name: "activity", Status: harness.CheckInconclusive, Detail: "too few grants; node 2 was not used"}

	got := table([]run{
		passed("a", 4, verified, harness.Outcome{Name: "mutual exclusion", Status: harness.CheckFailed}, idle),
		passed("b", 0, harness.FaultSummary{Struck: 2}, idle),
		passed("a", 0, half, harness.Outcome{Name: "fencing", Status: harness.CheckSkipped}),
		passed("a", 0, half, harness.Outcome{Name: "fencing", Status: harness.CheckPassed, Detail: "3 tokens in order"}),
	})
	require.Equal(t, []string{
		"| kill | a | no violation (2); violation: mutual exclusion (1) | 9 | 3 | 4/6 | 4 | 8 |",
		"| kill | b | inconclusive: too few grants (1) | 3 | 1 | 0/2 | 0 | 0 |",
		"",
		"a (kill, seed 7): 3 tokens in order.",
		"",
	}, strings.Split(got, "\n")[2:])
}
