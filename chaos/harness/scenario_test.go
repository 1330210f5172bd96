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

	"github.com/quorumlock/redlock/chaos/plan"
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
		"":                                   "s.yaml: the file is empty",
		"nodes: 3":                           `s.yaml: there is no list of "faults"`,
		"nodes: 3\nfault: []":                "s.yaml:2: fault: unknown key; the keys are name, description, nodes,",
		"faults: []\nttl: 2":                 `s.yaml:2: ttl: got "2", want a duration with a unit`,
		"faults: []\nttl: 1s\nttl: 2s":       "s.yaml:3: ttl: already set on line 2",
		"faults:\n\t- fault: flush":          "line 2: found character that cannot start any token; indent with spaces",
		"faults: []\nnodes: 0":               "s.yaml:2: nodes: must not be zero or empty",
		"faults: []\nnodes: 2.5":             `s.yaml:2: nodes: got "2.5", want a whole number`,
		"faults: []\nhold: 1s":               "s.yaml:2: hold: got \"1s\", want keys with values, such as {min: ..., max: ...}",
		"faults: []\nexpect: fail":           `s.yaml:2: expect: got "fail", want safe or violation`,
		"faults: []\n---\nnodes: 3":          "the file continues after its first document",
		"nodes: 3\nfaults:\n#- fault: flush": "s.yaml:2: faults: the value is missing",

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
		"fault: skew":                        `fault: got "skew", want one of kill,`,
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
