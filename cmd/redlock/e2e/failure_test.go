package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// sentSIGTERM starts the log message about a process that redlock has stopped, up to its process id.
const sentSIGTERM = `sent SIGTERM to a process that outlived the job" lock=lock pid=`

// startDaemon is a shell command that starts a daemon, and prints its process id once it has its own
// session.
const startDaemon = `echo $(setsid -f sh -c 'echo $$; exec sleep 600 >/dev/null')`

// firstPid returns the process id on the first line of the job's output. That process is killed when
// the test ends.
func (c *call) firstPid() string {
	c.t.Helper()
	line, _, _ := strings.Cut(c.output(), "\n")
	pid, err := strconv.Atoi(line)
	require.NoError(c.t, err)

	c.t.Cleanup(func() {
		if !hasEnded(line) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	return line
}

func TestTheWorkOfAFailedScriptEndsUnderTheLock(t *testing.T) {
	masters := start(t)
	fail := filepath.Join(t.TempDir(), "fail")
	script := []string{"sh", "-ec", `"$@" & until [ -e "$0" ]; do sleep 0.01; done; false; wait`, fail}
	job := slices.Concat(script, role(t, "hold", masters.addresses()))
	c := masters.command(t, runWithShortGrace("lock", job...)...).start()
	c.awaitJob(t)

	require.NoError(t, os.WriteFile(fail, nil, 0o600))

	assert.Equal(t, 1, c.end())
	assert.Regexp(t, heldUntilTheEnd, c.output())
	masters.assertReleased(t)
}

func TestTheWorkOfAScriptThatTrapsCtrlCEndsUnderTheLock(t *testing.T) {
	// The work has its own session, so Ctrl-C does not reach it. The script exits on a later signal, which
	// shows that redlock has handled Ctrl-C.
	const script = `trap : INT; trap 'exit $0' USR1; setsid -f sh -c "$1"; while :; do sleep 0.01; done`
	for _, status := range []int{0, 1} {
		masters := start(t)
		c := masters.command(t, runWithShortGrace("lock", "sh", "-c", script, strconv.Itoa(status), survivor)...)
		c.onTerminal()
		eventually(t, "the job runs", c.shows("\n"))

		c.types("\x03")
		eventually(t, "the terminal has sent the signal", c.shows("^C"))
		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGUSR1))
		eventually(t, "the work gets SIGTERM", c.shows("ignored"))
		assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2)

		c.types("\x03")
		assert.Equal(t, status, c.end())
		masters.assertReleased(t)
	}
}

func TestABackgroundProcessSurvivesOnlyASuccessOrLeftoversWarn(t *testing.T) {
	const script = `nohup sleep 600 >/dev/null 2>&1 & echo $!; exit $0`
	masters := start(t)
	for _, c := range []struct {
		policy   string
		status   int
		survives bool
	}{
		{status: 0, survives: true},
		{status: 1},
		{status: 255},
		{policy: "warn", status: 1, survives: true},
	} {
		job := masters.command(t, runWithShortGrace("lock", "sh", "-c", script, strconv.Itoa(c.status))...)
		job.cmd.Env = append(job.cmd.Env, "REDLOCK_LEFTOVERS="+c.policy)

		assert.Equal(t, c.status, job.run())

		pid := job.firstPid()
		assert.Equal(t, c.survives, !hasEnded(pid), "%+v", c)
		assert.Equal(t, c.survives, !strings.Contains(job.errors(), sentSIGTERM+pid), "%+v", c)
	}
}

func TestADaemonSurvivesAFailureThatLeavesOtherWork(t *testing.T) {
	masters := start(t)
	script := startDaemon + `; trap '' TERM; sleep 600 & exit 1`
	c := masters.command(t, runWithShortGrace("lock", "sh", "-c", script)...).start()
	c.awaitLog(lingers)
	assert.Regexp(t, `(?s)sent SIGTERM.*`+lingers, c.errors())
	daemon := c.firstPid()

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGHUP))

	assert.Equal(t, 1, c.end())
	assert.False(t, hasEnded(daemon))
	masters.assertReleased(t)
}

func TestALogFilterWritesTheLastLineOfAFailure(t *testing.T) {
	c := start(t).command(t, "run", "-grace", "1m", "lock", "bash", "-c", `exec > >(sleep 0.3; cat); echo disk full; exit 3`)

	assert.Equal(t, 3, c.run())
	assert.Equal(t, "disk full\n", c.output())
	assert.Empty(t, c.errors())
}

// restartsAService is a job whose TERM trap starts a daemon.
const restartsAService = `restart() { ` + startDaemon + `; exit 1; }; trap restart TERM; echo >"$0"; while :; do sleep 0.01; done`

func TestAServiceThatATrapRestartsIsNamedWhenItIsStopped(t *testing.T) {
	ready := filepath.Join(t.TempDir(), "ready")
	c := start(t).command(t, "run", "lock", "sh", "-c", restartsAService, ready).start()
	eventually(t, "the job runs", func() bool { return fileSize(ready) > 0 })

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.Equal(t, 1, c.end())
	assert.True(t, hasEnded(c.firstPid()))
	assert.Contains(t, c.errors(), sentSIGTERM+c.firstPid())
}

func TestAProcessThatIsKilledAfterALossIsNamed(t *testing.T) {
	masters := start(t)
	c := masters.expiringScript(t, `trap '' TERM; sleep 600 & echo $!; exit 1`, "run", "-leftovers", "wait").start()
	c.awaitJob(t)
	masters.overwriteLock(t)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Contains(t, c.errors(), `sent SIGKILL to a process that outlived the job" lock=lock pid=`+c.firstPid())
}
