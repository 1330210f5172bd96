package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// "go get" upgrades the library without the other modules, which import its internal packages.
func TestTheReleasedModulesBuildWithTheCurrentLibrary(t *testing.T) {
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

	// CHANGELOG.md tells users to upgrade chaos, redlockotel and redlockprom with the library. Add
	// them after the next release.
	runGo("work", "init", library, filepath.Join(released, "redlockgocron"))
	runGo("build", "./redlockgocron")
}
