package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startWithTimeout starts a command with a short REDLOCK_TIMEOUT, and waits for its job's first output.
// On a slow machine, the timeout can end the job before that, so each retry doubles the timeout.
func startWithTimeout(t *testing.T, command func() *call) *call {
	t.Helper()
	for timeout := 200 * time.Millisecond; ; timeout *= 2 {
		require.Less(t, timeout, limit)
		c := command()
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_TIMEOUT="+timeout.String())
		c.start()

		eventually(t, "the job prints or ends", func() bool { return c.output() != "" || c.hasEnded() })
		if c.output() != "" {
			return c
		}
	}
}

func TestTimeoutReportsAJobThatCannotBeKilled(t *testing.T) {
	masters := start(t)
	result := filepath.Join(t.TempDir(), "result")
	input, keptOpen, err := os.Pipe() // the job lives until this test closes its input
	require.NoError(t, err)
	defer input.Close()
	defer keptOpen.Close()

	c := startWithTimeout(t, func() *call {
		c := masters.command(t, "run", "-grace", "50ms", "-result", result, "lock",
			"setpriv", "--reuid=65534", "--clear-groups", "sh", "-c", "echo $$; exec cat")
		c.under("setpriv", "--bounding-set=-kill")
		c.cmd.Stdin = input
		return c
	})

	t.Parallel()
	assert.Equal(t, 124, c.end())
	assert.Contains(t, c.errors(), "pid="+strings.TrimSpace(c.output()))
	assert.NotContains(t, read(t, result), "child_exit", "the job has not exited")
}

// redlock itself kills a guard that is still trying to stop the job when the job's deadline passes.
func TestTheStatusOfATimeoutDoesNotDependOnTheGuard(t *testing.T) {
	masters := start(t)
	c := startWithTimeout(t, func() *call {
		return masters.command(t, "run", "-grace", "2m", "lock", "sh", "-c", "trap 'echo asked' TERM; while :; do sleep 0.01; done")
	})

	require.NoError(t, syscall.Kill(guardOf(c), syscall.SIGKILL))

	assert.Equal(t, 124, c.end())
	masters.assertReleased(t)
}
