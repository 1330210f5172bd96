package masters_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
)

func TestAFlagGoesBeforeTheEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodes")
	require.NoError(t, os.WriteFile(file, []byte("# ours\nredis://file:1\n\n redis://file:2\n"), 0o600))
	const urls = "redis://urls:1"
	for _, c := range []struct {
		inEnv, fileInEnv string // of the environment
		urls, file       string // as they are, from a flag or the environment
		want             []string
	}{
		{"", "", urls, "", []string{"urls:1"}},
		{"", "", "", file, []string{"file:1", "file:2"}},
		{urls, "", urls, file, []string{"file:1", "file:2"}},
		{"", file, urls, file, []string{"urls:1"}},
		{"", "", urls, file, nil},
		{urls, file, urls, file, nil},
	} {
		t.Setenv("REDLOCK_NODES", c.inEnv)
		t.Setenv("REDLOCK_NODES_FILE", c.fileInEnv)
		nodes, err := (&masters.Settings{URLs: c.urls, File: c.file}).Nodes()
		if c.want == nil {
			require.ErrorContains(t, err, "want one of them", c)
			continue
		}
		require.NoError(t, err, c)
		var got []string
		for _, n := range nodes {
			got = append(got, n.Addr)
		}
		assert.Equal(t, c.want, got, c)
	}
}

func TestPasswordsThatEverybodyCanRead(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix file permissions")
	}
	file := filepath.Join(t.TempDir(), "nodes")
	const secret, open = "redis://locks:secret@a:6379", "redis://a:6379"
	for _, c := range []struct {
		s       masters.Settings
		content string
		mode    os.FileMode
		want    string
	}{
		{masters.Settings{URLs: open}, "", 0o600, ""},
		{masters.Settings{URLs: secret}, "", 0o600, "ps"},
		{masters.Settings{File: file}, secret, 0o640, ""},
		{masters.Settings{File: file}, secret, 0o644, file},
		{masters.Settings{File: file}, open, 0o644, ""},
	} {
		require.NoError(t, os.WriteFile(file, []byte(c.content), 0o600))
		require.NoError(t, os.Chmod(file, c.mode))
		if c.want == "" {
			assert.Empty(t, c.s.Exposed(), c)
		} else {
			assert.Contains(t, c.s.Exposed(), c.want, c)
		}
	}
	t.Setenv("REDLOCK_NODES", secret)
	assert.Empty(t, (&masters.Settings{URLs: secret}).Exposed(), "only its own user can read the environment")
}
