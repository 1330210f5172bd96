package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyTextWithoutAnInterpreterRunsUnderTheShell(t *testing.T) {
	masters := start(t)
	directory := t.TempDir()
	for _, test := range []struct {
		name, content string
		status        int
		output        string
	}{
		{name: "script", content: `echo "$REDLOCK_NAME:$1:$2"; exit 3`, status: 3, output: "script:a b:-c\n"},
		{name: "empty"},
		{name: "archive", content: "echo ran; exit\n\x00\x01", output: "ran\n"},
		{name: "foreign", content: "\x7fELF\x02\x01\x01\x00\necho ran\n", status: 126},
		{name: "interpreted", content: "#!" + filepath.Join(directory, "foreign") + "\necho ran\n", status: 126},
	} {
		job := filepath.Join(directory, test.name)
		require.NoError(t, os.WriteFile(job, []byte(test.content), 0o700))

		c := masters.command(t, "run", test.name, job, "a b", "-c")
		assert.Equal(t, test.status, c.run(), test.name)
		assert.Equal(t, test.output, c.output(), test.name)
	}
}

func TestTheCommandFlagOfFlockGetsTheAdviceToUseAShell(t *testing.T) {
	for _, flag := range []string{"-c", "--command"} {
		c := fleet{}.command(t, "run", "lock", flag, "echo a | cat")
		assert.Equal(t, 64, c.run())
		assert.Contains(t, c.errors(), "write sh -c instead of "+flag)
	}
}
