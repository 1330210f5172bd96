package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/planfile"
)

func planFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.json")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

// replay replays the file in simulated time. It returns the exit status, the output and the
// report's folder.
func replay(t *testing.T, path string, args ...string) (status int, out, folder string) {
	t.Helper()
	folder = filepath.Join(t.TempDir(), "report")
	status, out = chaos(t, append(args, "-backend", "sim", "-replay", path, "-out", folder)...)
	return status, out, folder
}

func TestAPlanWithOnlyAFaultRunsWithTheSeedOfTheFlag(t *testing.T) {
	t.Parallel()
	status, out, _ := replay(t, planFile(t, `{"length": "2s", "steps": [{"fault": "kill", "for": "1s", "nodes": [2]}]}`), "-seed", "8")
	require.Equal(t, exitPass, status, out)
	assert.Contains(t, out, "Plan mine, seed 8 (assumptions hold): no violation")
}

func TestAPlanWhoseFaultHadNoEffectIsInconclusive(t *testing.T) {
	t.Parallel()
	// Without fencing, the node has no counters to lose.
	status, out, _ := replay(t, planFile(t, `{"nodes": 3, "length": "1s", "steps": [{"fault": "lose-fences", "nodes": [2]}]}`))
	require.Equal(t, exitInconclusive, status, out)
	assert.Contains(t, out, "INCONCLUSIVE: too few verified lose-fences faults")
}

func TestAWaiterWhoseRequestsAreLostIsNotBlamed(t *testing.T) {
	t.Parallel()
	status, out, folder := replay(t, planFile(t, `{"nodes": 3, "network": {"drop_request": 0.9}}`))
	require.Equal(t, exitPass, status, out)
	assert.Regexp(t, `\{waiter wake-ups skipped the network loses`, fmt.Sprint(summary(t, folder).Checks))
}

func TestFlagsThatAReplayCannotApplyAreRefused(t *testing.T) {
	path := planFile(t, `{"nodes": 3}`)
	for flag, want := range map[string]string{"-schedules": "-schedules does not work with -replay", "-nodes": "a plan for 3 nodes"} {
		status, out, _ := replay(t, path, flag, "5")
		assert.Equal(t, exitCannotRun, status, out)
		assert.Contains(t, out, want)
	}
}

func TestAPlanThatBreaksAnAssumptionGetsAVerdictOnWhatHappened(t *testing.T) {
	t.Parallel()
	const (
		oneNode  = `"steps": [{"fault": "clock-jump", "at": "500ms", "by": "3s", "nodes": [1]}]}`
		allNodes = `"steps": [{"fault": "clock-jump", "at": "100ms", "by": "3s", "nodes": [1, 2, 3]}]}`
		start    = `{"nodes": 3, "length": "1s", "ttls": ["3s"], "floors": {"attempts": 1, "grants": 1, "contended": 1}, `
		longHold = `"traffic": {"hold": {"min": "1s"}, "cancel": 0, "try": 1}, ` // a rival wins before the key is tracked
	)
	for _, test := range []struct {
		text   string
		status int
		want   string
	}{
		{start + oneNode, exitPass, " grants with A1 broken, in this schedule only (plan mine, seed 1)"},
		{start + longHold + allNodes, exitFail, "FAIL: two clients held the same lock with A1 broken"},
	} {
		status, out, folder := replay(t, planFile(t, test.text))
		require.Equal(t, test.status, status, out)
		assert.Contains(t, out, test.want)
		assert.Contains(t, out, "Note: this plan breaks assumption A1 (clocks)")
		assert.NotContains(t, out, "to validate the checker")
		assert.Equal(t, status, summary(t, folder).Exit)

		status, out, _ = replay(t, filepath.Join(folder, report.HistoryFile))
		assert.Equal(t, test.status, status, out)
		assert.Contains(t, out, test.want)
	}
}

func TestOnlyAPlanOfClassOutOfModelExpectsAViolation(t *testing.T) {
	for declared, safe := range map[string]bool{`"class": "in model"`: true, `"breaks": "A1"`: true, `"class": "out of model", "breaks": "A1"`: false} {
		p, _, err := planfile.Read(planFile(t, `{"node_rates": [2], `+declared+`}`))
		require.NoError(t, err)
		classify(p)
		assert.Equal(t, "A1", p.Breaks)
		assert.Equal(t, safe, p.ExpectSafe, declared)
	}
}

func TestASimulatedPlanCanBeReplayedFromItsReport(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "report")
	status, out := chaos(t, "-backend", "sim", "-plan", "clock-jump", "-seed", "7", "-out", folder)
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "PASS: the checker detected the expected violation (plan clock-jump, seed 7). Report: "+folder)
	for _, file := range []string{report.SummaryFile, report.HistoryFile, report.TimelineFile} {
		require.FileExists(t, filepath.Join(folder, file))
	}
	first := summary(t, folder)
	require.Positive(t, first.Counts.Overlaps)
	require.Equal(t, "unsafe by design, detected", first.Verdict)
	require.Equal(t, "out of model", first.Class)

	again := filepath.Join(t.TempDir(), "again")
	status, out = chaos(t, "-backend", "sim", "-replay", filepath.Join(folder, report.HistoryFile), "-out", again)
	require.Equal(t, exitPass, status, out)
	require.Equal(t, first.History, summary(t, again).History, "the hash of the history")

	status, out = chaos(t, "-backend", "sim", "-replay", filepath.Join(folder, report.HistoryFile), "-out", folder)
	require.Equal(t, exitCannotRun, status, out)
	require.Contains(t, out, "it contains the history being replayed")
}

func TestAReplayKeepsTheHistoryThatItReplays(t *testing.T) {
	folder := t.TempDir()
	p := &plan.Plan{Name: "calm"}
	for _, last := range []string{"calm", "calm-again", "calm-again-again"} {
		require.NoError(t, os.Mkdir(filepath.Join(folder, last), 0o777))
		m := replayMode{runner: &runner{folder: folder}, file: filepath.Join(folder, last, report.HistoryFile)}
		path, err := m.path(p)
		require.NoError(t, err)
		require.NotEqual(t, filepath.Join(folder, last), path)
	}
}

// Each file is named after a release. It has the header of a run of that release, and enough events
// to cover every event kind and field of that run. Never regenerate the files.
func TestAHistoryOfAReleaseLoadsWithoutLoss(t *testing.T) {
	for _, test := range []struct {
		file, output string
		replays      bool
	}{
		{"testdata/b99e3e6.jsonl", "plan tickets-sets, seed 1", true},
		{"testdata/301a50e-scenario.jsonl", "rerun with the same -scenario and -seed 1", false},
		{"testdata/ed338729.jsonl", "plan early-attempts, seed 4", true},
		{"testdata/ed338729-scenario.jsonl", "rerun with the same -scenario and -seed 1", false},
		{"testdata/f5a19a61.jsonl", "plan tickets-sets-losses, seed 1", true},
		{"testdata/f63b5ae7.jsonl", "plan tickets-sets-losses, seed 1", true},
		{"testdata/e03a4d4f.jsonl", "plan attack, seed 1", true},
		{"testdata/e03a4d4f-scenario.jsonl", "rerun with the same -scenario and -seed 1", false},
	} {
		released, err := os.ReadFile(test.file)
		require.NoError(t, err)
		h, err := history.Decode(bytes.NewReader(released))
		require.NoError(t, err, test.file)
		var encoded bytes.Buffer
		require.NoError(t, h.Encode(&encoded))
		for was, is := json.NewDecoder(bytes.NewReader(released)), json.NewDecoder(&encoded); was.More(); {
			var want, got map[string]json.RawMessage
			require.NoError(t, was.Decode(&want))
			require.NoError(t, is.Decode(&got))
			assert.Subset(t, got, want, test.file)
		}

		status, out := chaos(t, "-backend", "sim", "-replay", test.file)
		assert.Equal(t, test.replays, status != exitCannotRun, out)
		assert.Contains(t, out, test.output)
	}
}

func TestTheInterruptMarksOfAReleaseAreRecognized(t *testing.T) {
	released, err := os.ReadFile("testdata/f5a19a61.jsonl")
	require.NoError(t, err)
	h, err := history.Decode(bytes.NewReader(released))
	require.NoError(t, err)

	marks := map[string]bool{}
	for i := range h.Events {
		if text := h.Events[i].Text; history.IsInterruptMark(text) {
			marks[text] = true
		}
	}
	assert.Len(t, marks, 4, "the file has all four marks of the release")
}
