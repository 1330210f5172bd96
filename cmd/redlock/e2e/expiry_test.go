package e2e_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// expiring returns flags for a lock that is first extended after 10 s, counts as lost after 20 s
// without an extension, and expires on the nodes after a minute.
//
// Tests that wait for these events call t.Parallel only after they have injected their fault, so
// that the time passes while other tests run.
func expiring(grace time.Duration) []string {
	return []string{"-ttl", "1m", "-grace", grace.String(), "-node-timeout", (39*time.Second - grace).String()}
}

// expiringScript returns a command that runs a shell script under an expiring lock.
func (f fleet) expiringScript(t *testing.T, script string, args ...string) *call {
	t.Helper()
	return f.command(t, slices.Concat(args, expiring(10*time.Second), []string{"lock", "sh", "-c", script})...)
}

// exitOnTerm is a job that reports SIGTERM and then exits successfully.
const exitOnTerm = "trap 'echo asked; exit 0' TERM; echo runs; while :; do sleep 1; done"

func TestJobOfALockThatIsTakenAwayIsEnded(t *testing.T) {
	masters := start(t)
	c := masters.expiringScript(t, exitOnTerm, "run").start()
	c.awaitJob(t)
	masters.overwriteLock(t)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Equal(t, "runs\nasked\n", c.output())
}

func TestAnUnlockedHolderDoesNotClaimToRetry(t *testing.T) {
	masters := start(t)
	c := masters.expiringScript(t, "echo runs; exec sleep 600", "run").start()
	c.awaitJob(t)
	eventually(t, "every node has the lock", func() bool { return masters.holds(t, "lock") == len(masters) })
	value, _, err := masters[0].Get("lock")
	require.NoError(t, err)
	unlock := masters.command(t, "unlock", "lock", "-token", value, "-yes", "-reason", "a test", "-even-if-alive", "-delay", "1ms")
	require.Zero(t, unlock.run())

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Contains(t, c.errors(), "lock lost")
	assert.NotContains(t, c.errors(), "retrying")
}

func TestAnOverdueJobGetsSIGTERMOnlyOnce(t *testing.T) {
	masters := start(t)
	c := masters.expiringScript(t, "trap 'echo asked' TERM; echo runs; while :; do sleep 1; done", "run").start()
	c.awaitJob(t)
	allow(t, "-", masters[1:])

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Equal(t, "runs\nasked\n", c.output())
}

// After the loss, another client may hold the lock, and only that client's result may be recorded.
func TestALostLockIsNotRecordedAsAFailure(t *testing.T) {
	masters := start(t)
	c := masters.expiringScript(t, "echo runs; exec sleep 600", "once", "-keep", "1h", "-keep-failed").start()
	c.awaitJob(t)
	masters.overwriteLock(t)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Zero(t, masters.holds(t, "lock#done"))
}

// If redlock lacks the permission to kill the job, it reports the surviving process and exits with
// the status of a lost lock.
func TestProcessThatCannotBeKilled(t *testing.T) {
	other := []string{"setpriv", "--reuid=65534", "--clear-groups"}
	masters := start(t)
	c := masters.command(t, slices.Concat([]string{"run"}, expiring(time.Second), []string{"lock"}, other, []string{"sh", "-c", "echo $$; exec cat"})...)
	c.under("setpriv", "--bounding-set=-kill")
	// The job waits for the end of its input, so it lives for as long as this test, however long
	// the serial tests delay it.
	input, keptOpen, err := os.Pipe()
	require.NoError(t, err)
	defer input.Close()
	defer keptOpen.Close()
	c.cmd.Stdin = input
	c.start()
	c.awaitJob(t)
	pid := strings.TrimSpace(c.output())

	allow(t, "-", masters)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.False(t, hasEnded(pid))
	assert.Contains(t, c.errors(), "pid="+pid)
}
