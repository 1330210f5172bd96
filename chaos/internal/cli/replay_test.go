package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
)

func planFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.json")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

// replay runs the file in simulated time, and returns the report's folder too.
func replay(t *testing.T, path string, args ...string) (status int, out, folder string) {
	t.Helper()
	folder = filepath.Join(t.TempDir(), "report")
	status, out = chaos(t, append(args, "-backend", "sim", "-replay", path, "-out", folder)...)
	return status, out, folder
}

func TestEveryRecordedPlanLoadsUnchanged(t *testing.T) {
	plans := []plan.Plan{plan.Attack(1, 7, 20, 5*time.Minute, nil, func(string) bool { return true })}
	for i, m := range plan.Catalog {
		plans = append(plans, m.Make(uint64(i), 3+i%3*2))
	}
	for i, want := range plans {
		data, err := json.Marshal(want)
		require.NoError(t, err)
		header := history.Header{Format: history.Format, Plan: want.Name, Seed: uint64(i), PlanData: data}
		file, err := json.Marshal(header)
		if i%2 == 1 { // as a minimized plan is written
			file, err = json.MarshalIndent(header, "", "  ")
		}
		require.NoError(t, err)
		got, seed, err := readPlan(planFile(t, string(file)))
		require.NoError(t, err, want.Name)
		assert.Equal(t, want, *got)
		assert.Equal(t, header.Seed, seed)
	}
}

func TestOnlyTheHeaderOfAHistoryIsRead(t *testing.T) {
	path := planFile(t, "\ufeff"+`{"format":1,"seed":9,"plan_data":{"nodes":3}}`+"\n")
	require.NoError(t, os.Truncate(path, 1<<30)) // a sparse file
	p, seed, err := readPlan(path)
	require.NoError(t, err)
	assert.Equal(t, 3, p.Nodes)
	assert.EqualValues(t, 9, seed)
}

func TestAFileThatWouldNotDoWhatItSaysIsRefused(t *testing.T) {
	const noPause = `"traffic": {"hold": {"max": 0}, "think": {"max": 0}}`
	step := func(fields string) string { return `{"steps": [` + "\n" + `{"nodes": [1], ` + fields + `}]}` }
	for text, want := range map[string]string{
		"{\n\"step\": []}": "mine.json:2: step: unknown key",
		"{\"format\": 1,\n\"plan_data\": {\n\"step\": []}}":          "mine.json:3: step: unknown key",
		step(`"fault": "kill", "at": 5, "for": 3`):                   `mine.json:2: steps[0].at: 5ns is below 100µs; a bare number is in nanoseconds, so write "5s" or "5ms"`,
		step(`"fault": "kill", "for": 30000`):                        `steps[0].for: 30µs is below`,
		step(`"fault": "kill"`):                                      `mine.json:2: plan "mine": steps[0]: kill needs a nonzero "for"`,
		step(`"fault": "slow", "for": "1s", "by": "-1s"`):            "steps[0].by: got -1s, want 0s to",
		step(`"fault": "clock-rate", "for": "1s", "rate": 1e30`):     "steps[0].rate: got 1e+30",
		step(`"fault": "partition", "clients": [1, 1]`):              "steps[0].clients: a number is repeated",
		`{"network": {"delay": {"max": 0}}, ` + noPause + `}`:        "traffic: the run could send more than",
		`{"traffic": {"try": 1, "think": {"max": 0}}}`:               "traffic: the run could send more than",
		`{"network": {"delay": {"max": "40ms"}}}`:                    "a round trip would reach the node timeout of 50ms",
		`{"length": "2h"}`:                                           "traffic: the run could send more than",
		`{"traffic": {"patience": {"max": 0}}}`:                      "traffic.patience.max: got 0s",
		`{"traffic": {"hold": {"min": "2s", "max": "1s"}}}`:          "traffic.hold.max: got 1s, want 2s to",
		`{"traffic": {"workers": 1000000}}`:                          "traffic.workers: got 1000000, want 1 to 100",
		`{"traffic": {"try": 30}}`:                                   "traffic.try: got 30, want 0 to 1",
		step(`"fault": "error-reply", "for": "1s", "reply": "a\nb"`): "steps[0].reply: got",
		`{"nodes": 1000000000}`:                                      "nodes: got 1000000000",
		`{"ttls": ["-1s"]}`:                                          "ttls[0]: got -1s",
		`{"ttls": []}`:                                               "want at least one TTL",
		`{"stop_margin": "1s"}`:                                      "stop_margin: got 1s",
		`{"members": [[1, 9]]}`:                                      "members[0][1]: got 9, want 1 to 5",
		`{"name": "../up"}`:                                          `name: got "../up", want a folder name`,
		`{"owner": "a\nb"}`:                                          "owner: got",
		`{"class": "out-of-model"}`:                                  `class: got "out-of-model"`,
		`{"format": 1, "lock": "redsync", "seed": 7}`:                "rerun with the same -scenario and -seed 7",
		`{"format": 1, "plan": "quiet"}`:                             "contains no plan",
		`{"about": "` + strings.Repeat("long ", 1<<18) + `story"}`:   "larger than the limit of 1 MiB",
	} {
		_, _, err := readPlan(planFile(t, text))
		assert.ErrorContains(t, err, want)
	}
}

func TestSomeDefaultsDependOnOtherValues(t *testing.T) {
	p, _, err := readPlan(planFile(t, `{"traffic": {"hold": {"min": "1s"}, "patience": {"max": "100ms"}},
		"steps": [{"fault": "Kill ", "at": "20s", "for": "3s", "nodes": [1]}]}`))
	require.NoError(t, err)
	assert.Equal(t, 24*time.Second, p.Length)
	assert.Equal(t, plan.Span{Min: time.Second, Max: time.Second}, p.Traffic.Hold)
	assert.Equal(t, plan.Span{Min: 100 * time.Millisecond, Max: 100 * time.Millisecond}, p.Traffic.Patience)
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
	status, out, _ := replay(t, planFile(t, `{"nodes": 3, "network": {"drop_request": 0.9}}`))
	require.Equal(t, exitPass, status, out)
	assert.Regexp(t, `(?s)skipped \(the network loses[^)]*\):[^(]*waiter\s+wake-ups`, out)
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
		allNodes = `"steps": [{"fault": "clock-jump", "at": "500ms", "by": "3s", "nodes": [1, 2, 3]}]}`
		start    = `{"nodes": 3, "length": "1s", "ttls": ["3s"], "floors": {"attempts": 1, "grants": 1, "contended": 1}, `
		longHold = `"traffic": {"hold": {"min": "1s"}, "cancel": 0}, `
	)
	for _, test := range []struct {
		text   string
		status int
		want   string
	}{
		{start + oneNode, exitPass, " grants with A1 broken (plan mine, seed 1)"},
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
		p, _, err := readPlan(planFile(t, `{"node_rates": [2], `+declared+`}`))
		require.NoError(t, err)
		classify(p)
		assert.Equal(t, "A1", p.Breaks)
		assert.Equal(t, safe, p.ExpectSafe, declared)
	}
}
