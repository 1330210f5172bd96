package upgrade

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed"
)

// A version holds the programs built from one source tree.
type version struct {
	name   string
	client string // path of testdata/client
	cli    string // path of cmd/redlock; empty for format 1
}

// checkout returns a directory with the sources of a commit.
func checkout(t *testing.T, commit string) string {
	t.Helper()
	const commitNotFound = 3
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "bash", "checkout", commit)
	cmd.Stderr = &stderr
	dir, err := cmd.Output()
	if cmd.ProcessState.ExitCode() == commitNotFound {
		testbed.Need(t, "history", errors.New(stderr.String()))
	}
	require.NoError(t, err, stderr.String())
	return strings.TrimSpace(string(dir))
}

// buildVersion builds the tree in dir, which implements the given stored format.
func buildVersion(t *testing.T, name, dir string, format int) version {
	t.Helper()
	client, err := filepath.Abs("testdata/client")
	require.NoError(t, err)
	var sources []string
	for _, file := range []string{"main.go", "format2.go", "format3.go"}[:format] {
		sources = append(sources, filepath.Join(client, file))
	}
	v := version{name: name, client: build(t, dir, sources...)}
	if format > 1 {
		v.cli = build(t, dir, "./cmd/redlock")
	}
	return v
}

// build compiles a program with its imports resolved in dir, and returns its path.
func build(t *testing.T, dir string, sources ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "redlock")
	args := append([]string{"build", "-C", dir, "-buildvcs=false", "-ldflags=-s", "-o", program}, sources...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	// An inherited workspace would substitute the current library for the released one.
	cmd.Env = append(os.Environ(), "GOWORK=auto")
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", output)
	return program
}
