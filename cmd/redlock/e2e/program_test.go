package e2e_test

import (
	"debug/buildinfo"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// build compiles the command and returns the path of the executable.
func build(tb testing.TB, flags ...string) string {
	tb.Helper()
	program := filepath.Join(tb.TempDir(), "redlock")
	out, err := exec.Command("go", slices.Concat([]string{"build", "-ldflags=-w", "-o", program}, flags, []string{".."})...).CombinedOutput()
	require.NoError(tb, err, string(out))
	return program
}

// The other tests run the command inside the test binary, which bypasses package main.
func TestBuiltProgramRunsAJobAndReportsItsVersion(t *testing.T) {
	masters, program := start(t), build(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "exit 3")
	c.cmd.Path = program
	assert.Equal(t, 3, c.run())

	info, err := buildinfo.ReadFile(program)
	require.NoError(t, err)
	out, err := exec.Command(program, "-version").Output()
	require.NoError(t, err)
	assert.Equal(t, "redlock version "+info.Main.Version+"\n", string(out))
}
