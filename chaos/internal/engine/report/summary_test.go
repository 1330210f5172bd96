package report_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
)

const ms = time.Millisecond

func TestASummaryCountsBeforeDuringAndAfterTheFaults(t *testing.T) {
	s := reporttest.NewScript(history.Header{Plan: "kill", Class: history.InModel, Nodes: 3, Quorum: 2, Clients: 2})
	for i := range 10 { // one grant every 100 ms, with a latency of i+1 ms
		at := time.Duration(i) * 100 * ms
		s.Session(1, "job", at, at+time.Duration(i+1)*ms, at+90*ms, at+50*ms, 1, 2, 3)
	}
	s.Fault("kill", 2, 0, 250*ms, 450*ms) // grants at 304 and 405 ms during the fault, and next at 506 ms
	s.Fault("kill", 3, 0, 350*ms, 450*ms)
	s.Fault("flush", 1, 0, 610*ms, 0) // an instant fault; the next grant is at 708 ms
	sum := report.Summarize(report.Run{History: s.Done(1100 * ms), Verdict: "as promised", Contended: 4})

	assert.Equal(t, 10, sum.Counts.Grants)
	assert.Equal(t, 10, sum.Counts.Acquisitions)
	assert.Equal(t, 4, sum.Counts.Contended)
	assert.Equal(t, 3, sum.Counts.Faults)
	assert.Equal(t, report.Phase{Seconds: 0.25, Grants: 3, P50: 2, P99: 3}, sum.Before)
	assert.Equal(t, report.Phase{Seconds: 0.75, Grants: 7, P50: 7, P99: 10}, sum.During)
	assert.Equal(t, 0, sum.After.Grants, "the healing is recorded at 1 s")
	assert.Equal(t, report.Phase{Seconds: 1.1, Grants: 10, P50: 5, P99: 10}, sum.All)
	assert.Equal(t, []report.Attack{
		{Fault: "flush", Where: "node 1", Struck: 1, Seen: 1, Size: report.Size{Times: 1}, Before: 10, After: 3 / 0.49, Recovered: 1, RecoveryP50: 98, RecoveryMax: 98},
		{
			Fault: "kill", Where: "nodes 2 and 3", Struck: 2, Seen: 2, Size: report.Size{Times: 2, For: report.Range{Min: 100, Max: 200}},
			ActedMS: 200, Grants: 2, Before: 4 / 0.35, After: 10, Recovered: 2, RecoveryP50: 56, RecoveryMax: 56,
		},
	}, sum.Attacks)
}

func TestClocksAreShownAsTheyWereMeasured(t *testing.T) {
	s := reporttest.NewScript(history.Header{})
	for i, offset := range []time.Duration{2 * ms, -3 * ms, 0, ms} {
		s.Add(time.Duration(i)*ms, history.Event{Kind: history.Offset, Node: 2, Offset: offset})
	}
	s.Add(5*ms, history.Event{Kind: history.Offset, Client: 1, Offset: -7 * ms})
	s.Add(6*ms, history.Event{Kind: history.Offset, Node: 1, Offset: 4 * ms})
	assert.Equal(t, []report.Clock{
		{Of: "node 1", Measured: 1, LowMS: 4, HighMS: 4, LastMS: 4},
		{Of: "node 2", Measured: 4, LowMS: -3, HighMS: 2, LastMS: 1},
		{Of: "client 1", Measured: 1, LowMS: -7, HighMS: -7, LastMS: -7},
	}, report.Summarize(report.Run{History: s.Done(time.Second)}).Clocks)
}

func TestPhasesOfARunWithoutFaults(t *testing.T) {
	sum := report.Summarize(reporttest.Calm())
	assert.Equal(t, 9, sum.Before.Grants)
	assert.Zero(t, sum.During.Grants+sum.After.Grants)
	assert.Empty(t, sum.Attacks)
}

func TestExtensionsAreNotCountedAsGrants(t *testing.T) {
	s := reporttest.NewScript(history.Header{})
	token := s.Session(1, "job", 0, 1*ms, 90*ms, 200*ms, 1)
	s.Add(60*ms, history.Event{Kind: history.Holds, Client: 1, Name: "job", Token: token, Until: 150 * ms})
	assert.Equal(t, 1, report.Summarize(report.Run{History: s.Done(300 * ms)}).Counts.Grants)
}

func TestTheTablesOfARun(t *testing.T) {
	run := reporttest.Kleppmann()
	run.Replay = "go run ./chaos -plan node-clock-jump -seed 7"
	sum := report.Summarize(run)
	var out strings.Builder
	require.NoError(t, sum.WriteText(&out))
	assert.Equal(t, `fault       targets  verified/  duration  grants/s                  slowest
                      injected              before  during  after  recovery
clock-jump  node 3         1/1   instant         0       -      2    250 ms
(verified: observed to take effect; recovery: time from the end of a fault to the next grant)

period         duration  grants  grants/s  acquire p50  acquire p99
before faults    900 ms       1      1.11        60 ms        60 ms
during faults       2 s       2         1       100 ms       150 ms
after faults     100 ms       0         0            -            -
whole run           3 s       3         1       100 ms       150 ms

skewed clock  samples  min offset  max offset  last offset
node 3             10           0       +20 s        +20 s

5 acquire calls (3 contended), 3 grants, 1 overlap, 1 lost update, 0 stale writes
  overlap at 1.15 s for 900 ms on lock "settle:2026-06-30", client-1 and client-2
  lost update at 1.95 s on lock "settle:2026-06-30", client-2: overwrote unread version 1
Replay: go run ./chaos -plan node-clock-jump -seed 7
Plan node-clock-jump, seed 7 (assumption broken): expected violation
`, out.String())
}

func TestOnlyTheFirstFindingsArePrinted(t *testing.T) {
	run := reporttest.Calm()
	for range 12_345 {
		run.Marks = append(run.Marks, report.Mark{Kind: report.Note, Text: "bad\nthing"})
	}
	sum := report.Summarize(run)
	assert.Len(t, sum.Findings, 100)
	assert.Equal(t, 12_345, sum.Counts.Notes)
	var out strings.Builder
	require.NoError(t, sum.WriteText(&out))
	assert.Equal(t, 3, strings.Count(out.String(), "finding at 0 s: bad thing\n"))
	assert.Contains(t, out.String(), "and 12,342 more\n")
}

func TestTheMatrix(t *testing.T) {
	m := report.Matrix{
		{Assumption: "all kept", Plan: "calm", Grants: 12345, Verdict: "as promised"},
		{Assumption: "A1 broken: a node's clock is set", Plan: "a|b", Grants: 9, Overlaps: 3, LostUpdates: 1, FencedLost: 2, Verdict: "unsafe by design, detected"},
	}
	var text, page strings.Builder
	require.NoError(t, m.WriteText(&text))
	require.NoError(t, m.WriteMarkdown(&page))
	assert.Equal(t, `assumption                        plan  grants  overlaps     lost  lost if  result
                                                          updates   fenced
all kept                          calm  12,345         0        0        0  no violation
A1 broken: a node's clock is set  a|b        9         3        1        2  expected violation
`, text.String())
	assert.Equal(t, `| assumption | plan | grants | overlaps | lost updates | lost if fenced | result |
| --- | --- | ---:| ---:| ---:| ---:| --- |
| all kept | calm | 12,345 | 0 | 0 | 0 | no violation |
| A1 broken: a node's clock is set | a\|b | 9 | 3 | 1 | 2 | expected violation |
`, page.String())
}

func TestStaleWritesAndLostUpdatesAreCountedOnce(t *testing.T) {
	sum := report.Summarize(reporttest.Stalled())
	assert.Equal(t, 1, sum.Counts.StaleWrites)
	assert.Equal(t, 1, sum.Counts.LostUpdates, "found by a checker, too")
	assert.Equal(t, "195 ms after its lock expired", sum.Findings[0].Text)
}

func TestCountsIncludeFindingsWithoutMarks(t *testing.T) {
	run := reporttest.Kleppmann()
	run.Found = map[report.MarkKind]int{report.Overlap: 4711}
	assert.Equal(t, 4711, report.Summarize(run).Counts.Overlaps)
}

func TestAFaultOnAConnectionIsConfirmedByItsNode(t *testing.T) {
	s := reporttest.NewScript(history.Header{})
	s.Add(1*ms, history.Event{Kind: history.Fault, Fault: "partition", Node: 1, Client: 2})
	s.Add(2*ms, history.Event{Kind: history.Seen, Fault: "partition", Node: 1})
	s.Add(2*ms, history.Event{Kind: history.Seen, Fault: "partition", Node: 3})
	assert.Equal(t, 1, report.Summarize(report.Run{History: s.Done(time.Second)}).Attacks[0].Seen)
}
