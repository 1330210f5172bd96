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

const workingTree = "../../.."

// A release describes a source tree.
type release struct {
	name   string // the commit, or "current" for the working tree
	format int    // the stored format that it implements
}

var (
	// releases has the newest release of each stored format.
	releases   = []release{{"e71536b", 1}, {"2e577bd", 2}, {"301a50e", 3}, {"f69fd0a1", 4}}
	unreleased = release{"current", 4}
)

// A version holds the programs built from one source tree.
type version struct {
	name   string
	client string // path of testdata/client
	cli    string // path of cmd/redlock; empty for format 1
	once   string // path of testdata/once; empty for formats 1 and 2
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

// buildVersion builds the programs of a release.
func buildVersion(t *testing.T, r release) version {
	t.Helper()
	dir := workingTree
	if r != unreleased {
		dir = checkout(t, r.name)
	}
	testdata, err := filepath.Abs("testdata")
	require.NoError(t, err)
	var sources []string
	files := []string{"main.go", "format2.go", "format3.go"} // format 4 needs no further commands
	for _, file := range files[:min(r.format, len(files))] {
		sources = append(sources, filepath.Join(testdata, "client", file))
	}
	v := version{name: r.name, client: build(t, dir, sources...)}
	if r.format > 1 {
		v.cli = build(t, dir, "./cmd/redlock")
	}
	if r.format > 2 {
		v.once = build(t, dir, filepath.Join(testdata, "once", "main.go"))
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
