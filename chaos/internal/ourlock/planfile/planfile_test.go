package planfile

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
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func planFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.json")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

func TestEveryRecordedPlanLoadsUnchanged(t *testing.T) {
	attack := catalog.Attack{Nodes: 7, Clients: 20, Length: 5 * time.Minute, Faults: catalog.AttackFaults(), NodeTimeout: time.Second}
	plans := []plan.Plan{attack.Plan(1)}
	for i, m := range catalog.All {
		plans = append(plans, m.Make(uint64(i), 3+i%3*2))
	}
	for i, want := range plans {
		data, err := json.Marshal(want)
		require.NoError(t, err)
		header := history.Header{Format: history.Format, Plan: want.Name, Seed: uint64(i), PlanData: data}
		file, err := json.Marshal(header)
		if i%2 == 1 { // the format of a minimized plan
			file, err = json.MarshalIndent(header, "", "  ")
		}
		require.NoError(t, err)
		got, seed, err := Read(planFile(t, string(file)))
		require.NoError(t, err, want.Name)
		assert.Equal(t, want, *got)
		assert.Equal(t, header.Seed, seed)
	}
}

func TestOnlyTheHeaderOfAHistoryIsRead(t *testing.T) {
	path := planFile(t, "\ufeff"+`{"format":1,"seed":9,"plan_data":{"nodes":3}}`+"\n")
	require.NoError(t, os.Truncate(path, 1<<30)) // a sparse file
	p, seed, err := Read(path)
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
		step(`"fault": "kill"`):                                      `mine.json:2: steps[0]: kill needs a nonzero "for"`,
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
		`{"class": "slak"}`:                                          `class: got "slak"; did you mean slack?`,
		`{"format": 1, "lock": "redsync", "seed": 7}`:                "rerun with the same -scenario and -seed 7",
		`{"format": 1, "plan": "quiet"}`:                             "contains no plan",
		`{"about": "` + strings.Repeat("long ", 1<<18) + `story"}`:   "larger than the limit of 1 MiB",
	} {
		_, _, err := Read(planFile(t, text))
		assert.ErrorContains(t, err, want)
	}
}

func TestSomeDefaultsDependOnOtherValues(t *testing.T) {
	p, _, err := Read(planFile(t, `{"traffic": {"hold": {"min": "1s"}, "patience": {"max": "100ms"}},
		"steps": [{"fault": "Kill ", "at": "20s", "for": "3s", "nodes": [1]}]}`))
	require.NoError(t, err)
	assert.Equal(t, 24*time.Second, p.Length)
	assert.Equal(t, plan.Span{Min: time.Second, Max: time.Second}, p.Traffic.Hold)
	assert.Equal(t, plan.Span{Min: 100 * time.Millisecond, Max: 100 * time.Millisecond}, p.Traffic.Patience)
}

func TestAPlanAcceptsInputAsPeopleTypeIt(t *testing.T) {
	p, _, err := Read(planFile(t, `{"class": "In-Model", "length": "0.5 min", "traffic": {"Keep-Alive": 0.5, "hold": "10-50ms"},
		"steps": [{"fault": "CLOCK_JUMP", "at": "2 seconds", "by": "-1d", "nodes": [1]}]}`))
	require.NoError(t, err)
	assert.Equal(t, history.InModel, p.Class)
	assert.Equal(t, 30*time.Second, p.Length)
	assert.InDelta(t, 0.5, p.Traffic.KeepAlive, 0)
	assert.Equal(t, plan.Span{Min: 10 * time.Millisecond, Max: 50 * time.Millisecond}, p.Traffic.Hold)
	assert.Equal(t, []plan.Step{{Fault: plan.ClockJump, At: 2 * time.Second, By: -24 * time.Hour, Nodes: []int{1}}}, p.Steps)
}

func TestAllMistakesOfAPlanAreReportedAtOnce(t *testing.T) {
	path := planFile(t, `{"steps": [
		{"fault": "kil", "for": "1s", "nodes": [1]},
		{"fault": "kill", "duration": "1s", "nodes": [1]},
		{"fault": "kill", "for": "1s", "nodes": [9]}],
		"traffic": {"try": 2}}`)
	_, _, err := Read(path)
	require.Error(t, err)
	assert.Equal(t, `:2: steps[0].fault: got "kil"; did you mean kill?
:3: steps[1].duration: unknown key; did you mean for?
:4: steps[2]: kill targets node 9, but there are only 5
:5: traffic.try: got 2, want 0 to 1`, strings.ReplaceAll(err.Error(), path, ""))
}

func TestTheNameOfAMissingFileIsEscaped(t *testing.T) {
	_, _, err := Read("\x1b[31m\u202e.json")
	assert.ErrorContains(t, err, `\x1b[31m\u202e.json`)
}

func TestEveryNamedPlanSurvivesEncoding(t *testing.T) {
	for _, m := range catalog.All {
		want, got := m.Make(1, 5), plan.Plan{}
		var text strings.Builder
		require.NoError(t, strictyaml.Encode(&text, &want))
		require.NoError(t, strictyaml.Decode(&strictyaml.File{}, strings.NewReader(text.String()), &got), text.String())
		assert.Equal(t, want, got)
	}
}
