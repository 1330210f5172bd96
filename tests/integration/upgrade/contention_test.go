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

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// The test in testdata/contention links the release and the working tree into one program, so that
// their clients can share simulated time. It is a soak test only because the build is slow.
func TestSoakTheReleaseAndTheCurrentVersionShareAContendedLock(t *testing.T) {
	soak.Only(t)
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	config, err := json.Marshal(struct{ Replace map[string]string }{releaseOverlay(t)})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, config, 0o600))

	output, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-v",
		"-timeout", (5 * hangTimeout).String(), "./testdata/contention").CombinedOutput()
	require.NoError(t, err, "%s", output)
	t.Logf("%s", output)
}

// releaseOverlay returns a build overlay that adds the released library as the package testdata/release.
func releaseOverlay(t *testing.T) map[string]string {
	t.Helper()
	const (
		module  = `"github.com/quorumlock/redlock`
		renamed = module + "/tests/integration/upgrade/testdata/release"
	)
	tree, copies := os.DirFS(release.directory(t)), t.TempDir()

	overlay := map[string]string{}
	for _, pattern := range []string{"*.go", "clock/*.go", "node/*.go", "quorum/*.go", "internal/*/*.go", "internal/*/*/*.go", "internal/*/*/lua/*"} {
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
			overlay[path.Join("testdata/release", name)] = file
		}
	}
	return overlay
}
