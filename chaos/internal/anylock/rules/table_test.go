package rules

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

// results holds a run for each conformance scenario.
type results []Run

// passing returns runs in which every check has passed.
func passing() (all results) {
	for _, name := range scenarios.Conformance() {
		run := Run{Scenario: name, History: &history.History{
			Header: history.Header{Nodes: 5, MaxTTL: 2 * time.Second},
			Events: []history.Event{{Kind: history.Extended}, {At: 10 * time.Second, Kind: history.Healed}},
		}}
		for _, name := range []string{"recovery", "activity", "expiry", "availability", "validity"} {
			run.Checks = append(run.Checks, check.Outcome{Name: name, Status: check.Passed})
		}
		all = append(all, run)
	}
	return all
}

func (all results) of(scenario string) *Run {
	return &all[slices.IndexFunc(all, func(r Run) bool { return r.Scenario == scenario })]
}

// set puts an outcome before that of the same check.
func (all results) set(scenario, name string, status check.Status) {
	run := all.of(scenario)
	run.Checks = slices.Insert(run.Checks, 0, check.Outcome{Name: name, Status: status, Detail: "the detail"})
}

func (all results) overlapAt(scenario string, at time.Duration) {
	h := all.of(scenario).History
	for client := 1; client <= 2; client++ {
		h.Events = append(h.Events, history.Event{At: at, Kind: history.Holds, Client: client, Token: "a", Until: at + time.Second})
	}
}

func (all results) removeExtensions() {
	for _, run := range all {
		run.History.Events = slices.DeleteFunc(run.History.Events, func(e history.Event) bool { return e.Kind == history.Extended })
	}
}

func TestTheRulesUseExactlyTheConformanceScenarios(t *testing.T) {
	var used []string
	for _, test := range tests {
		used = append(used, test.scenarios...)
	}
	assert.ElementsMatch(t, scenarios.Conformance(), slices.Compact(slices.Sorted(slices.Values(used))))
}

func TestARuleFailsOnlyIfNoOtherCauseRemains(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(results)
		want   map[Rule]check.Status // the rules that do not pass
	}{
		{name: "nothing fails", change: func(results) {}},
		{
			name: "evidence from another rule's scenario",
			change: func(all results) {
				run := all.of("two-down")
				run.Checks = append(run.Checks, Breach{Rule: Ownership, Evidence: "It deleted a key."}.Outcome())
			},
			want: map[Rule]check.Status{Ownership: check.Failed},
		},
		{
			name:   "an overlap without evidence",
			change: func(all results) { all.overlapAt("split-brain", time.Second) },
			want:   map[Rule]check.Status{Majority: check.Inconclusive},
		},
		{
			name:   "an overlap in the expiry check of another rule's scenario",
			change: func(all results) { all.overlapAt("split-brain", 11*time.Second) },
		},
		{
			name:   "an unavailable lock whose keys are rolled back and expire",
			change: func(all results) { all.set("two-down", "availability", check.Failed) },
			want:   map[Rule]check.Status{Minority: check.Failed},
		},
		{
			name: "an unavailable lock that may also lack a rollback",
			change: func(all results) {
				all.set("two-down", "availability", check.Failed)
				all.set("lost-replies", "recovery", check.Failed)
			},
			want: map[Rule]check.Status{Minority: check.Inconclusive, Rollback: check.Inconclusive},
		},
		{
			name:   "too little activity",
			change: func(all results) { all.set("holder-cut-off", "activity", check.Inconclusive) },
			want:   map[Rule]check.Status{Majority: check.Inconclusive},
		},
		{
			name:   "a skipped check",
			change: func(all results) { all.set("slow-replies", "validity", check.Skipped) },
			want:   map[Rule]check.Status{Validity: check.Skipped},
		},
		{
			name:   "a skipped scenario",
			change: func(all results) { *all.of("two-down") = Run{Scenario: "two-down", Skipped: "it needs 5 nodes"} },
			want:   map[Rule]check.Status{Minority: check.Skipped},
		},
		{
			name:   "a backend that cannot kill nodes while a client restarts",
			change: func(all results) { *all.of("restarted-client") = Run{Scenario: "restarted-client", Skipped: "no kill"} },
		},
		{
			name:   "a lock that does not expire after an extension",
			change: func(all results) { all.set("crashed-holder", "expiry", check.Failed) },
			want:   map[Rule]check.Status{Ownership: check.Inconclusive, Expiry: check.Failed},
		},
		{
			name: "a lock that expires, but overlaps in the expiry check",
			change: func(all results) {
				all.set("crashed-holder", "expiry", check.Failed)
				all.overlapAt("crashed-holder", 11*time.Second)
			},
			want: map[Rule]check.Status{Ownership: check.Inconclusive},
		},
		{
			name:   "a lock that never extends",
			change: results.removeExtensions,
			want:   map[Rule]check.Status{Ownership: check.Skipped},
		},
		{
			name: "a command that keeps its lock beyond the TTL",
			change: func(all results) {
				all.removeExtensions()
				h := all.of("holder-cut-off").History
				h.Events = append(h.Events,
					history.Event{Kind: history.Holds, Client: 1, Until: 4 * time.Second},
					history.Event{Kind: history.Holds, Client: 2, At: 5 * time.Second, Until: 6 * time.Second},
				)
			},
		},
		{
			name:   "a scenario that could not have failed its rule",
			change: func(all results) { all.set("lost-replies", Rollback.CheckName(), check.Skipped) },
			want:   map[Rule]check.Status{Rollback: check.Skipped},
		},
		{
			name:   "a holder that renews its lock throughout the expiry check",
			change: func(all results) { all.set("crashed-holder", "expiry", check.Skipped) },
			want:   map[Rule]check.Status{Ownership: check.Skipped, Expiry: check.Skipped},
		},
		{
			name:   "a lock on one node",
			change: func(all results) { all.of("split-brain").History.UnusedNodes = []int{2, 3, 4, 5} },
			want:   map[Rule]check.Status{Majority: check.Skipped},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			all := passing()
			test.change(all)

			rows := Judge(all)
			require.Len(t, rows, 6)
			for _, row := range rows {
				want, ok := test.want[row.Rule]
				if !ok {
					want = check.Passed
				}
				assert.Equal(t, want, row.Status, row.Rule)
				assert.NotEmpty(t, row.Detail, row.Rule)
			}
		})
	}
}

func TestThePageLinksToTheRunsAndReplacesOnlyAReport(t *testing.T) {
	folder := t.TempDir()
	index := filepath.Join(folder, report.IndexFile)
	page := Page{Lock: "<b>", Rows: Judge(passing()), Runs: []Link{{Scenario: "my own", Nodes: 5}, {Scenario: "a:#1?%41", Nodes: 3}}}
	require.NoError(t, page.Write(folder))
	require.NoError(t, page.Write(folder))

	text, err := os.ReadFile(index)
	require.NoError(t, err)
	assert.Regexp(t, `PASS</b></td><td>A minority can fail or hang</td>.*href="two-down/index.html".*href="minority-down/index.html"`, string(text))
	assert.Contains(t, string(text), `href="my%20own/index.html"`)
	assert.Contains(t, string(text), `href="./a:%231%3F%2541/index.html"`)
	assert.Contains(t, string(text), "&lt;b&gt;")
	assert.Regexp(t, `(?s)What was tested.*Nodes</dt><dd>3 or 5.*The rules of Redlock, for`, string(text))

	summary, err := os.ReadFile(filepath.Join(folder, report.SummaryFile))
	require.NoError(t, err)
	assert.Regexp(t, `(?s)"result": "PASS".*"folder": "my own"`, string(summary))

	require.NoError(t, os.WriteFile(index, []byte("my page"), 0o666))
	assert.ErrorIs(t, page.Write(folder), report.ErrNotOurs)
}
