package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const deploy = "../../../examples/deploy/"

// after returns the rest of the line that has the text.
func after(t *testing.T, file, text string) string {
	t.Helper()
	_, rest, found := strings.Cut(read(t, deploy+file), text)
	require.True(t, found, file)
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

// The examples name a job that is not there. All before that is right.
func TestCommandsOfTheExamples(t *testing.T) {
	unquote := strings.NewReplacer("[", "", "]", "", `"`, "", ",", "")
	for file, text := range map[string]string{
		"settle.service": "ExecStart=/usr/local/bin/redlock ",
		"cronjob.yaml":   "args: ",
		"Dockerfile":     "CMD ",
	} {
		c := fleet{}.command(t, strings.Fields(unquote.Replace(after(t, file, text)))...)
		assert.Equal(t, 127, c.run(), file)
		assert.Contains(t, c.errors(), "/opt/settle/run")
	}
}

func TestUnitsOfSystemd(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not in PATH")
	}
	folder := t.TempDir()
	for _, name := range []string{"settle.service", "settle.timer"} {
		unit := strings.Replace(read(t, deploy+name), "/usr/local/bin/redlock", "/bin/true", 1) // which is there
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(unit), 0o600))
	}
	said, err := exec.Command(analyze, "verify", "--man=no", filepath.Join(folder, "settle.service"), filepath.Join(folder, "settle.timer")).CombinedOutput()
	require.NoError(t, err, string(said))
	assert.NotContains(t, string(said), folder)
}
