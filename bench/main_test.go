package main_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.Clear()
	m.Run()
}

// build builds the command in a temporary folder, and returns the path of the program.
func build(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "bench")
	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".").CombinedOutput()
	require.NoError(t, err, "%s", output)
	return program
}

func TestTheInstalledCommandWorksInAnyFolderAndUsesItsOwnName(t *testing.T) {
	bin := filepath.Dir(build(t))
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	bench := func(folder string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), "bench", args...)
		cmd.Dir = folder
		output, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return string(output)
	}
	assert.Contains(t, bench(bin, "-h"), "usage: bench [flags]")
	assert.Regexp(t, `^bench version \S+\n$`, bench(bin, "-version"))
	for folder, out := range map[string]string{bin: "bench-out", t.TempDir(): "bench/out"} {
		bench(folder, "-quick", "-only", "workload", "-masters", "1", "-job", "1 sec")
		page, err := os.ReadFile(filepath.Join(folder, out, "benchmarks.md"))
		require.NoError(t, err)
		assert.Contains(t, string(page), "`bench -quick -only workload -masters 1 -job '1 sec'`")
		assert.NotContains(t, string(page), "go run")
	}
}

// The test runs "go run ./bench -quick" one scenario at a time, so that a stall affects only the
// scenario that was running.
func TestSoakQuickRunMatchesItsPredictions(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	program := build(t)
	for _, s := range scenario.All {
		t.Run(s.Name, func(t *testing.T) {
			timing := soak.Begin(t)
			output, err := exec.CommandContext(t.Context(), program, "-quick", "-only", s.Name, "-out", t.TempDir()).CombinedOutput()
			require.NoError(timing, err, "%s", output)
		})
	}
}
