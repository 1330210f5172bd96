package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// runWithDefaults prepares "redlock run" with the default timeouts, and therefore with retries.
func (f fleet) runWithDefaults(t *testing.T, args ...string) *call {
	t.Helper()
	return f.command(t, slices.Concat([]string{"run"}, defaultTimeouts, args)...)
}

func TestSoakRunOutlastsAPauseInABareQuorum(t *testing.T) {
	soak.Only(t)
	masters := start(t)
	require.NoError(t, masters[0].Kill())

	for i := range 5 {
		// Pause only the writes, because a command waits for a handshake even without retries.
		require.NoError(t, sending("CLIENT", "PAUSE", "60000", "WRITE")(masters[1]))
		timing, lock := soak.Begin(t), fmt.Sprint("lock-", i)
		c := masters.runWithDefaults(t, lock, "echo", "ran").start()
		eventually(t, "the first attempt begins", func() bool { return masters[2:].holds(t, lock) > 0 || c.hasEnded() })
		time.Sleep(200 * time.Millisecond)
		require.NoError(t, sending("CLIENT", "UNPAUSE")(masters[1]))

		resumed := time.Now()
		assert.Zero(timing, c.end())
		t.Log("exited", time.Since(resumed), "after the pause")
		assert.Equal(timing, "ran\n", c.output())
		assert.Zero(timing, masters[1:].holds(t, lock))
	}
}

func TestSoakSIGTERMDoesNotWaitLongForAHungQuorum(t *testing.T) {
	soak.Only(t)
	masters, timing := start(t), soak.Begin(t)
	c := masters.runWithDefaults(t, "lock", "sh", "-c", "echo $$; exec sleep 60").start()
	c.awaitJob(timing)
	for _, s := range masters {
		require.NoError(t, s.Pause())
	}

	began := time.Now()
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	eventually(t, "the job has ended", func() bool { return hasEnded(strings.TrimSpace(c.output())) })
	assert.Less(timing, time.Since(began), 200*time.Millisecond)

	assert.Equal(t, int(syscall.SIGTERM)-256, c.end())
	assert.Less(timing, time.Since(began), 2*time.Second, "RetryFor, and a second for the shutdown")
}

func TestSoakRetriesDoNotLetTheJobOutliveItsLock(t *testing.T) {
	soak.Only(t)
	t.Run("default", func(t *testing.T) { checkJobEndsBeforeItsLock(t) })
	t.Run("long", func(t *testing.T) { checkJobEndsBeforeItsLock(t, "-retry-for", "1h") })
}

func checkJobEndsBeforeItsLock(t *testing.T, flags ...string) {
	t.Helper()
	masters, written := start(t), filepath.Join(t.TempDir(), "written")
	require.NoError(t, masters[0].Kill())
	timing := soak.Begin(t)
	c := masters.runWithDefaults(t, slices.Concat(flags, []string{"-ttl", "2s", "lock"}, role(t, "write", written))...).start()
	eventually(t, "the job starts", func() bool { return fileSize(written) > 10 || c.hasEnded() })
	require.False(timing, c.hasEnded(), "redlock exited before the fault")

	require.NoError(t, sending("CLIENT", "PAUSE", "60000", "WRITE")(masters[1]))
	asked := time.Now()
	left, err := masters[1].Do("PTTL", "lock")
	require.NoError(t, err)
	require.Positive(timing, left)
	assert.Equal(t, 76, c.end())

	last, err := os.Stat(written)
	require.NoError(t, err)
	margin := asked.Add(time.Duration(left.(int64)) * time.Millisecond).Sub(last.ModTime())
	t.Log("the last write was", margin, "before the expiry")
	assert.Positive(t, margin, "the job outlived its lock")
}
