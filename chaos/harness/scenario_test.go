package harness

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

const fullScenario = `# Every key, and a comment with an é.
name: full
description: two faults
nodes: 3
clients: 4
ttl: 1s
duration: 8s
hold: {min: 20ms, max: 200ms}
recovery: 6s
min_grants: 5
require: [grants, holds]
expect: violation
redlock:
  node_timeout: 20ms
  fencing: true
  restart_guard: 2s
  loss_guard: 3s
faults:
  - {fault: kill, at: 1s, for: 700ms, nodes: rolling, every: 2s}
  - fault: partition
    at: 4s
    nodes: [1, 2]
    clients: 1
  - {fault: clock-jump, at: 2s, nodes: minority, by: -3s}
  - {fault: client-clock-rate, for: 1s, rate: 0.5}
  - {fault: error-reply, for: 1s, reply: LOADING, nodes: all}
`

func loadIn(t *testing.T, dir, text string) (Scenario, error) {
	t.Helper()
	path := filepath.Join(dir, "s.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return Load(path)
}

func load(t *testing.T, text string) (Scenario, error) {
	t.Helper()
	return loadIn(t, t.TempDir(), text)
}

func planOf(t *testing.T, s Scenario, seed uint64) *plan.Plan {
	t.Helper()
	p, err := s.withDefaults().compile(seed)
	require.NoError(t, err)
	return p
}

func TestAScenarioCompilesToItsSteps(t *testing.T) {
	const second = time.Second
	s, err := load(t, fullScenario)
	require.NoError(t, err)
	p := planOf(t, s, 1)
	kill := func(at time.Duration, node int) plan.Step {
		return plan.Step{Fault: plan.Kill, At: at, For: 700 * time.Millisecond, Nodes: []int{node}}
	}
	require.Len(t, p.Steps, 8)
	require.Len(t, p.Steps[6].Nodes, 1)
	assert.Equal(t, []plan.Step{
		kill(second, 1), kill(3*second, 2), kill(5*second, 3), kill(7*second, 1),
		{Fault: plan.Partition, At: 4 * second, For: 4 * second, Nodes: []int{1, 2}, Clients: []int{1}},
		{Fault: plan.ErrorReply, For: second, Nodes: []int{1, 2, 3}, Reply: "LOADING"},
		{Fault: plan.ClockJump, At: 2 * second, Nodes: p.Steps[6].Nodes, By: -3 * second},
		{Fault: plan.ClientClockRate, For: second, Rate: 0.5, IfHeld: true},
	}, p.Steps)
	assert.Equal(t, "assumption A1 (clocks)", p.Breaks)
}

func TestTheDefaultDurationCoversTheFaults(t *testing.T) {
	s, err := load(t, "faults: [{fault: kill, at: 12s, for: 3s}]")
	require.NoError(t, err)
	assert.Equal(t, "s", s.Name)
	assert.Equal(t, 16*time.Second, planOf(t, s, 1).Length)
}

func TestTheSeedAloneSelectsTargets(t *testing.T) {
	s := Scenario{Faults: []Fault{{Name: "flush", Nodes: "minority"}}}
	pairs := map[string]bool{}
	for seed := range uint64(100) {
		p := planOf(t, s, seed)
		require.Equal(t, p, planOf(t, s, seed))
		require.Len(t, p.Steps[0].Nodes, 2)
		pairs[fmt.Sprint(p.Steps[0].Nodes)] = true
	}
	assert.Len(t, pairs, 10, "every pair of five nodes")
}

func TestTheSeedAvoidsServersThatHaveAnotherFault(t *testing.T) {
	s := Scenario{Nodes: 3, Faults: []Fault{{Name: "flush", At: time.Second}, {Name: "kill", Nodes: "1,3"}}}
	for seed := range uint64(20) {
		assert.Equal(t, []int{2}, planOf(t, s, seed).Steps[1].Nodes)
	}
}

func TestAFileSavedOnWindowsGivesTheSameScenario(t *testing.T) {
	want, err := load(t, fullScenario)
	require.NoError(t, err)
	crlf := strings.ReplaceAll(fullScenario, "\n", "\r\n")
	utf16LE, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\uFEFF"+crlf)))
	require.NoError(t, err)
	for name, text := range map[string]string{
		"CRLF": crlf, "UTF-8 with a BOM": "\uFEFF" + crlf, "UTF-16": string(utf16LE), "Windows-1252": strings.ReplaceAll(crlf, "é", "\xe9"),
		"no-break spaces": strings.ReplaceAll(crlf, ": ", ":\u00A0"),
	} {
		got, err := load(t, text)
		require.NoError(t, err, name)
		assert.Equal(t, want, got, name)
	}
}

func TestMistakesAreReportedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "s.yaml: the file is empty",
		"nodes: 3":                         "s.yaml:1: faults: the list is missing",
		"nodes: 3\nfault: []":              "s.yaml:2: fault: unknown key; did you mean faults?",
		"faults: []\nttl: 2":               `s.yaml:2: ttl: got "2", want a duration with a unit`,
		"faults: []\nttl: 1s\nttl: 2s":     "s.yaml:3: ttl: already set on line 2",
		"faults:\n\t- fault: flush":        "line 2: found character that cannot start any token; indent with spaces",
		"faults: []\nnodes: 0":             "s.yaml:2: nodes: must not be zero or empty",
		"faults: []\nnodes: 2.5":           `s.yaml:2: nodes: got "2.5", want a whole number`,
		"faults: []\nhold: 1-2":            "s.yaml:2: hold: got \"1-2\", want a duration or a range",
		"faults: []\nrequire: grant":       `s.yaml:2: require: got "grant"; did you mean grants?`,
		"faults: []\nrequire: [holds, up]": `s.yaml:2: require: got "up"; want one of grants, holds, validity`,
		"faults: []\nrecovery: 2s\nredlock: {loss_guard: 3s}\nrequire: grants": "s.yaml:4: require: grants needs a recovery of at least 3s",
		"faults: []\nrequire: []":               "s.yaml:2: require: must not be zero or empty",
		"faults: []\nnodes: 2\nrequire: grants": "s.yaml:3: require: grants needs at least three nodes",
		"faults: []\nexpect: fail":              `s.yaml:2: expect: got "fail"; did you mean violation?`,
		"faults: []\n---\nnodes: 3":             "the file continues after its first document",
		"nodes: 3\nfaults:\n#- fault: flush":    "s.yaml:2: faults: the value is missing",

		"faults: []\nhold: {min: 2s, max: 1s}":               "s.yaml:2: hold.min: got 2s, want 0s to 1s",
		"faults: []\nredlock: {loss_guard: 1s}":              "s.yaml:2: redlock.loss_guard: got 1s, want 2s to",
		"{faults: [], nodes: 1,\nredlock: {loss_guard: 2s}}": "s.yaml:2: redlock.loss_guard: needs at least two nodes",
		"faults: []\nredlock: {restart_guard: 1s}":           "s.yaml:2: redlock.restart_guard: got 1s, want 2s to",
		"nodes: 1\nfaults: [{fault: kill, nodes: 2}]":        `s.yaml:2: faults[0].nodes: got "2", want distinct numbers from 1 to 1`,
		"duration: 5s\nfaults: [{fault: cut, at: 5s}]":       "s.yaml:2: faults[0].at: got 5s, want 0s to 4.999s, because the duration is 5s",
		"#" + strings.Repeat(" ", 1<<20):                     "larger than the limit of 1 MiB",
	} {
		_, err := load(t, text)
		assert.ErrorContains(t, err, want)
	}
	for fault, want := range map[string]string{
		"fault: meteor":                      `fault: got "meteor"; want one of kill,`,
		"fault: kill, for: 3ns":              "for: got 3ns, want 1ms to 10s",
		"fault: kill, for: 0s":               "for: must not be zero",
		"fault: kill, every: 1s":             "for: a fault that repeats needs this key",
		"fault: kill, for: 2s, every: 1s":    "every: got 1s, want an interval that is longer",
		"fault: kill, for: 2s, every: 9s":    "every: got 9s, want an interval that is longer",
		"fault: kill, nodes: [1, 1]":         `nodes: got "1,1"`,
		"fault: kill, nodes: 1,2":            "2: not a key; a list needs brackets",
		"fault: kill, nodes: []":             "nodes: must not be zero or empty",
		"fault: kill, clients: 1":            "clients: kill does not use this key",
		"fault: flush, for: 1s":              "for: flush has no duration",
		"fault: flush, every: 1ms":           "every: the scenario has more than 1000 faults",
		"fault: clock-jump":                  "by: clock-jump needs this key",
		"fault: slow, by: -1s":               "by: got -1s, want a positive duration",
		"fault: clock-rate, rate: -1":        "rate: got -1",
		"fault: crash-client, nodes: 1":      "nodes: crash-client does not use this key",
		"fault: partition, nodes: holder":    `nodes: got "holder"`,
		"fault: flush, nodes: 2, at: 1500ms": "nodes: node 2 has another server fault at that time",
		"fault: flush, nodes: all, at: 1s":   "nodes: too many nodes have another server fault",
		"fault: flush, nodes: rolling":       "every: a rolling fault needs an interval",
		"fault: restart-late, for: 1s":       "for: got 1s, want more than the TTL",
		"fault: lose-fences":                 "fault: lose-fences needs",
		"fault: clock-rate, rate: 1":         "rate: a rate of 1 changes nothing",
	} {
		_, err := load(t, "faults:\n- {fault: kill, nodes: 2, at: 1s, for: 1s}\n- {"+fault+"}")
		assert.ErrorContains(t, err, "s.yaml:3: faults[1]."+want)
	}
	_, err := Load("minority-kiled")
	assert.ErrorContains(t, err, "neither a file nor a shipped scenario (clock-step,")
}

// A damaged file is either rejected with its name, or gives a plan that can run with any seed.
func TestDamagedFilesAreRejectedOrValid(t *testing.T) {
	random, dir := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	pieces := []string{
		"", "0", "-", "9", "99999999999999999999", "2562047h", "1ns", "null", "~", ".nan", "[", "]", "{", "}", ",", ":", "\n", "\t", " ",
		"#", "&a ", "*a", "---\n", "\"", "\x00", "\xff", "all", "holder", "majority", "flush", "every: 1s, ", "by: 1s, ", "!!binary ",
	}
	words, accepted := strings.SplitAfter(fullScenario, " "), 0
	for range 1000 {
		i, piece := random.IntN(len(words)), pieces[random.IntN(len(pieces))]
		kept := words[i][min(random.IntN(3)*random.IntN(3), len(words[i])):]
		text := strings.Join(words[:i], "") + piece + kept + strings.Join(words[i+1:], "")
		s, err := loadIn(t, dir, text)
		if err != nil {
			require.ErrorContains(t, err, "s.yaml:", text)
			continue
		}
		accepted++
		p := planOf(t, s, random.Uint64())
		for _, step := range p.Steps {
			kind, _ := plan.Find(step.Fault)
			require.True(t, step.At >= 0 && step.At+step.For <= p.Length && kind.Instant == (step.For == 0), text)
			require.True(t, step.IfHeld || len(step.Nodes)+len(step.Clients) > 0, text)
			require.Subset(t, []int{1, 2, 3, 4, 5, 6, 7, 8, 9}[:p.Nodes], step.Nodes, text)
			if kind.Proxy != nil {
				fault := kind.Proxy(&step)
				require.NoError(t, fault.Validate(), text)
			}
		}
	}
	assert.InDelta(t, 500, accepted, 450, "both results must be common")
}

const typedValid = `# Every value here has one meaning, so the file should run.
nodes: 5
hold: 100ms-500ms
duration: 15 seconds
faults:
  - {fault: KILL, at: 2s, for: 2 seconds, nodes: 1-2}
`

const typedMistakes = `# One run should report every mistake, each with its line and the nearest valid name.
nodes: 3
ttl: 10
hold: 1s
faults:
  - fault: restart
    at: 5s
    duration: 3s
    node: 1
  - fault: latency
    start: 9s
    for: 2s
    delay: 200ms
`

const escapes = `name: "<img src=x onerror=document.title='N1'>\e[31m../../up"
description: "</title></text><script>document.title='D1'</script> \e]0;T\a \u202e x"
nodes: 1
duration: 3s
faults: []
`

func TestUnambiguousFormsLoadAsTheirCanonicalForm(t *testing.T) {
	const hold, kill = "{faults: [], hold: {min: 100ms, max: 500ms}}", `faults: [{fault: kill, nodes: "1,2,4"}]`
	for typed, canonical := range map[string]string{
		typedValid: `{nodes: 5, hold: {min: 100ms, max: 500ms}, duration: 15s, faults: [{fault: kill, at: 2s, for: 2s, nodes: "1,2"}]}`,

		"{faults: [], hold: 100 ms - 500 ms}": hold,
		"{faults: [], hold: 100ms to 0.5s}":   hold,
		"{faults: [], hold: 100ms–500ms}":     hold,
		"{faults: [], hold: 0.1s..0.5s}":      hold,
		"{faults: [], hold: 100-500ms}":       hold,
		"{faults: [], hold: 1s}":              "{faults: [], hold: {min: 1s, max: 1s}}",
		"{faults: [], ttl: 1 500 ms}":         "{faults: [], ttl: 1.5s}",
		"{faults: [], duration: 1min 30 sec}": "{faults: [], duration: 90s}",
		"{faults: [], Min-Grants: 3}":         "{faults: [], min_grants: 3}",
		"{faults: [], expect: Violation}":     "{faults: [], expect: violation}",

		"faults: [{fault: Kill, nodes: [1-2, 4]}]":           kill,
		`faults: [{fault: kill, nodes: "1 to 2, 4"}]`:        kill,
		"faults: [{fault: clock_jump, by: -1d, nodes: All}]": "faults: [{fault: clock-jump, by: -24h, nodes: all}]",
		"faults: [{fault: Crash Client, clients: Holder}]":   "faults: [{fault: crash-client, clients: holder}]",
	} {
		var want Scenario
		require.NoError(t, strictyaml.Decode(&strictyaml.File{}, strings.NewReader(canonical), &want))
		want.Name = "s"
		got, err := load(t, typed)
		require.NoError(t, err, typed)
		assert.Equal(t, want, got, typed)
	}
}

func TestAScenarioInGoIsNormalizedWithoutChangingTheOriginal(t *testing.T) {
	s := Scenario{Faults: []Fault{{Name: "KILL", Nodes: "1-2"}}}
	assert.Equal(t, []int{1, 2}, planOf(t, s, 1).Steps[0].Nodes)
	assert.Equal(t, Fault{Name: "KILL", Nodes: "1-2"}, s.Faults[0])
}

// mistakesOf returns the lines of the error for a file, without the file's name.
func mistakesOf(t *testing.T, text string) []string {
	t.Helper()
	dir := t.TempDir()
	_, err := loadIn(t, dir, text)
	require.Error(t, err, text)
	return strings.Split(strings.ReplaceAll(err.Error(), filepath.Join(dir, "s.yaml")+":", ""), "\n")
}

func TestAllMistakesAreReportedInLineOrder(t *testing.T) {
	for text, want := range map[string][]string{
		typedMistakes: {
			`3: ttl: got "10", want a duration with a unit, such as 500ms or 2s`,
			`6: faults[0].fault: got "restart"; did you mean restart-forget or restart-late or restart-stale?`,
			"8: faults[0].duration: unknown key; did you mean for?",
			"9: faults[0].node: unknown key; did you mean nodes?",
			`10: faults[1].fault: got "latency"; did you mean slow?`,
			"11: faults[1].start: unknown key; did you mean at?",
			"13: faults[1].delay: unknown key; did you mean by?",
		},
		"faults:\n- fault: pasue\n  nodes: 7\n  clients: holdr\nclients: 1\ncolour: red": {
			`2: faults[0].fault: got "pasue"; did you mean pause?`,
			`3: faults[0].nodes: got "7", want distinct numbers from 1 to 5, or one, minority, majority, all or rolling`,
			`4: faults[0].clients: got "holdr"; did you mean holder?`,
			"5: clients: got 1, want 2 to 20",
			"6: colour: unknown key; want one of name, description, nodes, clients, ttl, hold, duration, recovery, min_grants, require, expect, scale, redlock, faults",
		},
		"faults:\n- {fault: kill, nodes: 1}\n- {fault: pause, nodes: 1}\n- {fault: slow}": {
			"3: faults[1].nodes: node 1 has another server fault at that time",
			"4: faults[2].by: slow needs this key",
		},
	} {
		assert.Equal(t, want, mistakesOf(t, text))
	}
}

func TestOneMistakeCausesNoFollowOnErrors(t *testing.T) {
	for _, text := range []string{
		"- a list",
		"fault: []",
		"faults: [kill]",
		"faults: [{type: kill, for: 1s}]",
		"faults: [{fault: slow, delay: 1s}]",
		"faults: [{fault: slow, by: 200}]",
		"faults: [{fault: slw, by: 1s, every: 1s}]",
		"faults: [{fault: kill, duration: 1s, every: 2s}]",
		"faults: [{fault: kill, nodes: 2-1}]",
		"faults: [{fault: kill, nodes: 1-999999999}]",
		"faults: [{fault: flush, every: 1ms}, {fault: evict, every: 1ms}]",
		"faults: [{fault: kill, nodes: 1, for: 1s}, {fault: kill, nodes: 1, start: 5s}]",
		"faults: [{fault: kill, nodes: 1, for: 1}, {fault: kill, nodes: 1, at: 5s}]",
		"faults:\n" + strings.Repeat("- {fault: reset}\n", 2*maxSteps),
		"{faults: [], ttl: 1ms}",
		"{faults: [], ttl: 100h}",
		"{faults: [], hold: 100h}",
		"{faults: [], ttl: 1, redlock: {restart_guard: 1s}}",
		"{nodes: seven, faults: [{fault: kill, nodes: 7}]}",
		"{nodes: 99999999999, faults: [{fault: kill, nodes: all}]}",
		"{nodes: -1, faults: [{fault: kill, nodes: rolling, for: 1s, every: 2s}]}",
		"{duration: -1s, faults: [{fault: kill, at: 1s}]}",
		"{redlock: {fencng: true}, faults: [{fault: lose-fences}]}",
	} {
		assert.Len(t, mistakesOf(t, text), 1, text)
	}
}

func TestAnErrorListsAtMostTwentyMistakes(t *testing.T) {
	lines := mistakesOf(t, "faults:\n"+strings.Repeat("- fault: kil\n", 25))
	require.Len(t, lines, 21)
	assert.Equal(t, " and 5 more", lines[20])
}

func TestErrorsContainNoRawControlCharacters(t *testing.T) {
	const raw, quoted = "\x1b[31m\u202e\u009b\n\xff", `"\e[31m\u202e\x9b\n"`
	dir := filepath.Join(t.TempDir(), raw[:len(raw)-1])
	require.NoError(t, os.Mkdir(dir, 0o777))
	_, missing := Load(raw)
	errs := []error{missing}
	for _, text := range []string{
		"", "[", "faults: []\nX: 1", "faults: []\nttl: X", "faults: []\nexpect: X", "faults: [X]",
		"faults: [{fault: X, by: 1s}]", "faults: [{fault: kill, nodes: X}]", "faults: [{fault: kill, X}]",
	} {
		_, err := loadIn(t, dir, strings.ReplaceAll(text, "X", quoted))
		errs = append(errs, err)
	}
	for _, err := range errs {
		require.ErrorContains(t, err, `\x1b[31m\u202e\u009b\n`)
		assert.NotRegexp(t, `[\pC\x{FFFD}]`, err.Error())
	}
}

func TestAnEncodedScenarioLoadsUnchanged(t *testing.T) {
	for text, want := range map[string]string{
		typedValid:   "name: s\nnodes: 5\nhold: {min: 100ms, max: 500ms}\nduration: 15s\nfaults:\n  - {fault: kill, at: 2s, for: 2s, nodes: \"1,2\"}\n",
		escapes:      `\x1b]0;T\a \u202e x"` + "\nnodes: 1\nduration: 3s\nfaults: []\n",
		fullScenario: "  - {fault: client-clock-rate, for: 1s, rate: 0.5}\n",
		`{name: "null", description: "a\_b: #c", faults: []}`: `name: "null"`,
	} {
		s, err := load(t, text)
		require.NoError(t, err)
		var encoded strings.Builder
		require.NoError(t, strictyaml.Encode(&encoded, &s))
		assert.Contains(t, encoded.String(), want)
		again, err := load(t, encoded.String())
		require.NoError(t, err)
		assert.Equal(t, s, again)
	}
}

func TestRetryForReachesACommandInItsOwnSpelling(t *testing.T) {
	for value, want := range map[string]string{"2s": "REDLOCK_RETRY_FOR=2s", "-1s": "REDLOCK_RETRY_FOR=0s"} {
		s, err := load(t, "{redlock: {retry_for: "+value+"}, faults: []}")
		require.NoError(t, err)
		assert.Equal(t, []string{want}, s.Redlock.environment())
	}

	_, err := load(t, "{redlock: {retry_for: 0s}, faults: []}")
	assert.ErrorContains(t, err, "write -1s to turn the retries off")
}
