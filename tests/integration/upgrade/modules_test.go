package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The adapters use only the public API, as a user's program does.
func TestTheReleasedAdaptersBuildWithTheCurrentLibrary(t *testing.T) {
	library, err := filepath.Abs(workingTree)
	require.NoError(t, err)
	released := release.directory(t)

	workspace := filepath.Join(t.TempDir(), "go.work")
	runGo := func(args ...string) {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir = released
		cmd.Env = append(os.Environ(), "GOWORK="+workspace)
		output, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", output)
	}

	runGo("work", "init", library)
	for _, adapter := range []string{"redlockgocron", "redlockotel", "redlockprom"} {
		runGo("work", "use", filepath.Join(released, adapter))
	}
	runGo("build", "./redlockgocron", "./redlockotel", "./redlockprom")
}
