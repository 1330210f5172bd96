package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

// The test in testdata/contention links several releases and the working tree into one program, so that
// their clients can share simulated time. It is a soak test only because the build is slow.
func TestSoakReleasesAndTheCurrentVersionShareAContendedLock(t *testing.T) {
	soak.Only(t)
	files := map[string]string{}
	for _, commit := range []string{"301a50e", "1bca0070", "f69fd0a1"} {
		overlayRelease(t, files, commit)
	}
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	config, err := json.Marshal(struct{ Replace map[string]string }{files})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, config, 0o600))

	output, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-v",
		"-timeout", (5 * hangTimeout).String(), "./testdata/contention").CombinedOutput()
	require.NoError(t, err, "%s", output)
	t.Logf("%s", output)
}

// overlayRelease adds the library of a commit to a build overlay, as the package testdata/COMMIT.
func overlayRelease(t *testing.T, overlay map[string]string, commit string) {
	t.Helper()
	const module = `"github.com/quorumlock/redlock`
	renamed := module + "/tests/integration/upgrade/testdata/" + commit
	tree, copies := os.DirFS(checkout(t, commit)), t.TempDir()
	for _, pattern := range []string{"*.go", "clock/*.go", "node/*.go", "quorum/*.go", "internal/*/*.go", "internal/*/lua/*"} {
		names, err := fs.Glob(tree, pattern)
		require.NoError(t, err)
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			source, err := fs.ReadFile(tree, name)
			require.NoError(t, err)
			file := filepath.Join(copies, fmt.Sprint(len(overlay)))
			require.NoError(t, os.WriteFile(file, bytes.ReplaceAll(source, []byte(module), []byte(renamed)), 0o600))
			overlay[path.Join("testdata", commit, name)] = file
		}
	}
}
