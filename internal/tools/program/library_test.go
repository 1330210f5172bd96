package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestABuildNamesTheLibraryAndNeverTheCommitOfAUser(t *testing.T) {
	stamp := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for name, test := range map[string]struct {
		main    string
		library debug.Module
		want    string
	}{
		"installed":             {main: library + "/chaos", library: debug.Module{Version: "v0.1.0"}, want: "v0.1.0"},
		"built in a clone":      {main: library + "/chaos", library: debug.Module{Version: "(devel)"}, want: "commit 0123456789ab with changes"},
		"required by a user":    {main: "example.com/shop", library: debug.Module{Version: "v0.1.0"}, want: "v0.1.0"},
		"in a user's workspace": {main: library + "-shop", library: debug.Module{Version: "(devel)"}},
		"replaced by a user":    {main: "example.com/shop", library: debug.Module{Version: "v0.1.0", Replace: &debug.Module{Path: "../redlock"}}},
	} {
		test.library.Path = library
		info := &debug.BuildInfo{Main: debug.Module{Path: test.main}, Deps: []*debug.Module{&test.library}, Settings: stamp}
		assert.Equal(t, test.want, recordedVersion(info), name)
	}
}

func TestOnlyACloneOfThisProjectGivesItsCommit(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	dir := t.TempDir()
	git := func(args ...string) {
		options := []string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}
		out, err := exec.CommandContext(t.Context(), "git", append(options, args...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	setModule := func(path string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module "+path+"\n"), 0o600))
	}

	git("init")
	setModule(library)
	git("add", "go.mod")
	git("commit", "-m", "ours")
	assert.Regexp(t, `^commit [0-9a-f]{12}$`, cloneVersion(dir))

	setModule("example.com/shop")
	assert.Regexp(t, `^commit [0-9a-f]{12} with changes$`, cloneVersion(dir))

	git("commit", "-am", "a user's")
	assert.Equal(t, "unknown", cloneVersion(dir))
}
