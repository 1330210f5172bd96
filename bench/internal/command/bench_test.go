package command_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/command"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
)

// run runs a command with one scenario and returns its exit status and output.
func run(t *testing.T, do func(ctx context.Context, e *scenario.Env) error, args ...string) (status int, out, progress string) {
	t.Helper()
	b := command.Bench{
		Name: "client", Use: "go run ./bench", Out: t.TempDir(), Rounds: 5,
		Scenarios: []scenario.Scenario{{Name: "one", Title: "The only one", Run: do}},
	}
	var o, p bytes.Buffer
	status = b.Main(t.Context(), args, &o, &p)
	return status, o.String(), p.String()
}

func measures(v float64) func(context.Context, *scenario.Env) error {
	return func(_ context.Context, e *scenario.Env) error {
		e.Say("measuring")
		e.Add(report.Sample{Quantity: "commands", Rounds: []float64{v}, Want: report.Equals(3)})
		return nil
	}
}

func TestStatusIsZeroIfAllIsAsPredicted(t *testing.T) {
	folder := t.TempDir()
	status, out, progress := run(t, measures(3), "-out", folder, "-quick")
	assert.Equal(t, 0, status, out)
	assert.Contains(t, out, "The only one")
	assert.Contains(t, out, "PASS: 1 of 1 predictions matched.")
	assert.Contains(t, progress, "measuring")
	page, err := os.ReadFile(filepath.Join(folder, "benchmarks.md"))
	require.NoError(t, err)
	assert.Contains(t, string(page), "a quick run")
}

func TestStatusIsOneIfAPredictionIsWrong(t *testing.T) {
	status, out, _ := run(t, measures(4))
	assert.Equal(t, 1, status)
	assert.Contains(t, out, "Wrong prediction: The only one: commands: 4 [predicted = 3]")
}

func TestStatusIsTwoIfItCouldNotMeasure(t *testing.T) {
	status, _, progress := run(t, func(context.Context, *scenario.Env) error { return errors.New("no servers") })
	assert.Equal(t, 2, status)
	assert.Contains(t, progress, "could not measure: one: no servers")
}

func TestStatusIsTwoIfTheFilesCannotBeWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o666))
	status, _, progress := run(t, measures(3), "-out", file)
	assert.Equal(t, 2, status)
	assert.Contains(t, progress, "could not measure")
}

func TestRenderRebuildsTheReportAndMeasuresNothing(t *testing.T) {
	folder := t.TempDir()
	status, _, _ := run(t, measures(3), "-out", folder)
	require.Equal(t, 0, status)
	page := filepath.Join(folder, "benchmarks.md")
	written, err := os.ReadFile(page)
	require.NoError(t, err)
	require.NoError(t, os.Remove(page))
	never := func(context.Context, *scenario.Env) error { return errors.New("measured") }
	status, _, progress := run(t, never, "-render", folder)
	assert.Equal(t, 0, status, progress)
	again, err := os.ReadFile(page)
	require.NoError(t, err)
	assert.Equal(t, string(written), string(again))

	status, _, progress = run(t, never, "-render", t.TempDir())
	assert.Equal(t, 2, status)
	assert.Contains(t, progress, "could not render")
}

func TestWrongArgumentsAreNamed(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"-fast"}, "-fast"},
		{[]string{"quick"}, "quick"},
		{[]string{"-rounds", "-1"}, "-rounds -1"},
		{[]string{"-rounds", "x"}, "rounds"},
		{[]string{"-nodes", "moon"}, "moon"},
		{[]string{"-only", "two"}, `"two"; choose from: one`},
		{[]string{"-out", ""}, "-out"},
		{[]string{"-update"}, "client.json"},
	} {
		status, out, progress := run(t, measures(3), c.args...)
		assert.Equal(t, 2, status, c.args)
		assert.Empty(t, out, c.args)
		assert.Contains(t, progress, c.want)
		assert.Contains(t, progress, "-h")
	}
}

// transcript runs scenarios named a, b, c and so on in an empty working directory. It returns
// the exit status and the lines of both output streams, and checks their width.
func transcript(ctx context.Context, t *testing.T, args []string, runs ...func(context.Context, *scenario.Env) error) (int, []string) {
	t.Helper()
	t.Chdir(t.TempDir())
	b := command.Bench{Name: "client", Use: "go run ./bench", Out: "out", Rounds: 1}
	for i, do := range runs {
		b.Scenarios = append(b.Scenarios, scenario.Scenario{Name: string(rune('a' + i)), Title: strings.Repeat("title ", 30), Run: do})
	}
	var both bytes.Buffer
	status := b.Main(ctx, args, &both, &both)
	lines := strings.Split(strings.TrimSuffix(both.String(), "\n"), "\n")
	for _, line := range lines {
		assert.LessOrEqual(t, len(line), 100, line)
	}
	return status, lines
}

func fails(message string) func(context.Context, *scenario.Env) error {
	return func(_ context.Context, e *scenario.Env) error {
		e.Say("%s", message)
		return errors.New(message)
	}
}

func TestOutputFitsTheTerminalAndEndsWithOneVerdict(t *testing.T) {
	long, page := strings.Repeat("x", 150), filepath.Join("out", "benchmarks.md")
	for _, c := range []struct {
		args []string
		do   func(context.Context, *scenario.Env) error
		want string
	}{
		{nil, measures(3), "PASS: 1 of 1 predictions matched. Report: " + page},
		{nil, measures(4), "FAIL: 1 of 1 predictions were wrong. Report: " + page},
		{nil, fails("no servers"), "ERROR: could not measure: a: no servers. No report."},
		{nil, fails(long), "ERROR: could not measure; the reason is above. No report."},
		{nil, fails("two\nlines"), "ERROR: could not measure; the reason is above. No report."},
		{[]string{"-out", long}, measures(3), "PASS: 1 of 1 predictions matched."},
	} {
		_, lines := transcript(t.Context(), t, c.args, c.do)
		assert.Equal(t, c.want, lines[len(lines)-1])
		assert.NotRegexp(t, "PASS|FAIL|ERROR", strings.Join(lines[:len(lines)-1], " "))
	}
	transcript(t.Context(), t, []string{"-h"}, measures(3))
	transcript(t.Context(), t, []string{"-only", long}, measures(3))
}

func TestMissedTargetIsCountedButPasses(t *testing.T) {
	status, lines := transcript(t.Context(), t, nil, measures(3), func(_ context.Context, e *scenario.Env) error {
		e.Add(report.Sample{Quantity: "p50", Rounds: []float64{2}, Want: report.Target(report.AtMost, 1)})
		return nil
	})
	assert.Equal(t, 0, status)
	assert.Contains(t, lines[len(lines)-2], "0 met, 1 missed")
}

func TestFinishedScenariosSurviveAFailureAndAnInterrupt(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	status, _ := transcript(ctx, t, nil, measures(3), fails("broken"), measures(3), func(ctx context.Context, e *scenario.Env) error {
		interrupt()
		return measures(4)(ctx, e)
	}, measures(3))
	assert.Equal(t, 2, status)
	page, err := os.ReadFile(report.Path("out"))
	require.NoError(t, err)
	assert.Contains(t, string(page), "Unfinished scenarios: b, d, e.")
	assert.Contains(t, string(page), "2 checked, 0 wrong")
}

func TestUpdateReplacesOnlyTheMeasuredSections(t *testing.T) {
	folder := t.TempDir()
	status, _ := transcript(t.Context(), t, []string{"-out", folder}, measures(4), fails("broken"), measures(4), measures(4))
	require.Equal(t, 2, status)
	before, err := report.Read(folder, "client")
	require.NoError(t, err)

	args := []string{"-out", folder, "-update", "-only", "a,b,d"}
	for range 2 { // a second update must not repeat sections or notes
		status, _ = transcript(t.Context(), t, args, measures(3), measures(3), measures(3), fails("broken"))
		require.Equal(t, 2, status)
	}
	after, err := report.Read(folder, "client")
	require.NoError(t, err)
	require.Len(t, after.Sections, 4)
	for i, name := range []string{"a", "b"} {
		s := after.Sections[i]
		assert.Equal(t, name, s.Name)
		assert.Equal(t, []float64{3}, s.Samples[0].Rounds)
		require.Len(t, s.Notes, 1)
		assert.Contains(t, s.Notes[0], "-update -only a,b,d")
	}
	assert.Equal(t, before.Sections[1:], after.Sections[2:], "c was not requested, and d failed")
	assert.Equal(t, before.Command, after.Command)
	assert.Empty(t, after.Unfinished)
}

func TestARunSaysWhenItReplacesTheReportOfAnotherCommand(t *testing.T) {
	folder := t.TempDir()
	output := func(args ...string) string {
		status, lines := transcript(t.Context(), t, append(args, "-out", folder), measures(3), measures(3))
		require.Equal(t, 0, status, lines)
		return strings.Join(lines, " ")
	}

	assert.NotContains(t, output("-only", "a"), "replaced", "the first run")
	assert.NotContains(t, output("-only", "a"), "replaced", "the same command")
	assert.NotContains(t, output("-only", "b", "-update"), "replaced", "an update")
	assert.Contains(t, output("-only", "b"), "replaced the report of `go run ./bench -only a")
}

func TestUpdateRefusesOtherSettingsThanTheSavedRunHad(t *testing.T) {
	folder := t.TempDir()
	status, _, _ := run(t, measures(3), "-out", folder, "-nodes", "process")
	require.Equal(t, 0, status)
	for _, args := range [][]string{{"-nodes", "process", "-quick"}, {"-nodes", "embedded"}} {
		status, out, progress := run(t, measures(3), append(args, "-out", folder, "-update")...)
		assert.Equal(t, 2, status, args)
		assert.Empty(t, out, args)
		assert.Contains(t, progress, "-quick=false and process nodes")
	}
}

func TestHelpNamesFlagsAndScenarios(t *testing.T) {
	status, out, _ := run(t, measures(3), "-h")
	assert.Equal(t, 0, status)
	for _, want := range []string{"-quick", "-rounds", "-out", "-only", "-nodes", "-render", "-before", "one", "The only one", "exit status 2"} {
		assert.Contains(t, out, want)
	}
}
