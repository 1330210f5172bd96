package upgrade

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAProgramForTheReleasedHarnessGetsTheSameResults(t *testing.T) {
	source, err := filepath.Abs("testdata/harness/main.go")
	require.NoError(t, err)
	run := func(tree string) (output string, files []string) {
		program, report := build(t, tree, source), t.TempDir()
		ctx, cancel := context.WithTimeout(t.Context(), 2*hangTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, report)
		cmd.Stderr = os.Stderr
		stdout, err := cmd.Output()
		require.NoError(t, err, tree)
		files, err = fs.Glob(os.DirFS(report), "*")
		require.NoError(t, err)
		return string(stdout), files
	}
	output, files := run(workingTree)
	for _, commit := range []string{"301a50e", "f69fd0a1"} {
		oldOutput, oldFiles := run(checkout(t, commit))
		assert.Equal(t, oldOutput, output, commit)
		assert.Contains(t, oldFiles, "history.jsonl", commit)
		assert.Subset(t, files, oldFiles, commit)
	}
}
