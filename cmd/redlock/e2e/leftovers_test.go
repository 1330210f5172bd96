package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// heldUntilTheEnd matches the output of the job "hold" if it got SIGTERM, and finished its cleanup
// under the lock.
const heldUntilTheEnd = "^(lock on [23]\n){21}$"

// scriptAround returns a job that runs the work as a child of a shell script, and then a second step.
func scriptAround(work ...string) []string {
	return append([]string{"sh", "-c", `"$@"; echo second step`, "sh"}, work...)
}

// jobOf returns the process id of the job's main process.
func jobOf(c *call) int { return children(guardOf(c))[0] }

// runWithShortGrace returns the arguments that run a job with a -grace that is too short for its cleanup.
func runWithShortGrace(lock string, job ...string) []string {
	return append([]string{"run", "-grace", "50ms", lock}, job...)
}

func TestTheWorkOfAKilledScriptEndsUnderTheLock(t *testing.T) {
	for name, on := range map[string]place{"on a host": inGroup, "in a container": inContainer} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			job := scriptAround(role(t, "hold", masters.addresses())...)
			c := masters.command(t, runWithShortGrace("lock", job...)...)
			c.startIn(on)
			c.awaitJob(t)

			require.NoError(t, syscall.Kill(jobOf(c), syscall.SIGKILL))

			assert.Equal(t, 137, c.end())
			assert.Regexp(t, heldUntilTheEnd, c.output())
			masters.assertReleased(t)
		})
	}
}

// timeout(1) moves the work to a process group of its own, which the forwarded signal does not reach.
func TestAForwardedSignalEndsTheWorkUnderTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		on     place
		status int
	}{
		"on a host":      {on: inGroup, status: int(syscall.SIGTERM) - 256},
		"in a container": {on: inContainer, status: 143},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			job := scriptAround(append([]string{"timeout", "1h"}, role(t, "hold", masters.addresses())...)...)
			holder := masters.command(t, runWithShortGrace("lock", job...)...)
			holder.startIn(c.on)
			holder.awaitJob(t)

			require.NoError(t, syscall.Kill(holderOf(holder), syscall.SIGTERM))

			assert.Equal(t, c.status, holder.end())
			assert.Regexp(t, heldUntilTheEnd, holder.output())
			masters.assertReleased(t)
		})
	}
}

func TestTheWorkOfANestedCallEndsUnderBothLocks(t *testing.T) {
	program := build(t)
	for name, victim := range map[string]func(outerScript int) int{
		"the outer script is killed": func(outerScript int) int { return outerScript },
		"the inner script is killed": func(outerScript int) int {
			innerGuard := children(children(outerScript)[0])[0]
			return children(innerGuard)[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			cleanedUp := filepath.Join(t.TempDir(), "cleaned-up")
			work := scriptAround("sh", "-c", `
				trap 'echo cleaning up; until [ -e "$0" ]; do sleep 0.01; done; exit' TERM
				echo runs; while :; do sleep 0.01; done`, cleanedUp)
			inner := append([]string{program}, runWithShortGrace("inner", work...)...)
			c := masters.command(t, runWithShortGrace("lock", scriptAround(inner...)...)...).start()
			c.awaitJob(t)

			require.NoError(t, syscall.Kill(victim(jobOf(c)), syscall.SIGKILL))
			c.awaitLog(lingers)
			assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2)
			assert.GreaterOrEqual(t, masters.holds(t, "inner"), 2)

			require.NoError(t, os.WriteFile(cleanedUp, nil, 0o600))
			c.end()
			assert.Contains(t, c.output(), "cleaning up")
			masters.assertReleased(t)
		})
	}
}

// lingers is the log message about a process that keeps the lock.
const lingers = "has not exited after a signal, and keeps the lock"

// awaitLog waits until redlock has logged the text, and fails the test if redlock exits first.
func (c *call) awaitLog(text string) {
	c.t.Helper()
	eventually(c.t, "redlock logs "+text, func() bool { return strings.Contains(c.errors(), text) || c.hasEnded() })
	require.False(c.t, c.hasEnded(), "redlock has exited")
}

// survivor is a script that prints its process id, and then a line for each SIGTERM that it ignores.
const survivor = `trap 'echo ignored' TERM; echo $$; while :; do sleep 0.01; done`

func TestAProcessThatIgnoresSIGTERMKeepsTheLockAndIsLoggedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		victim func(*call) int
	}{
		"the script is killed":      {script: `sh -c "$0"; exit`, victim: jobOf},
		"it is in the job's group":  {script: `sh -c "$0"; exit`, victim: holderOf},
		"it is in a separate group": {script: `setsid sh -c "$0"; exit`, victim: holderOf},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			holder := masters.command(t, runWithShortGrace("lock", "sh", "-c", c.script, survivor)...).start()
			holder.awaitJob(t)
			pid := strings.TrimSpace(holder.output())
			hasIgnored := func(n int) func() bool {
				return func() bool { return strings.Count(holder.output(), "ignored") == n }
			}

			require.NoError(t, syscall.Kill(c.victim(holder), syscall.SIGTERM))
			holder.awaitLog(lingers + `" lock=lock pid=` + pid + " ")
			eventually(t, "the first signal arrives", hasIgnored(1))

			require.NoError(t, syscall.Kill(holder.Pid(), syscall.SIGTERM))
			eventually(t, "a later signal arrives", hasIgnored(2))
			assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2)

			require.NoError(t, syscall.Kill(holder.Pid(), syscall.SIGHUP))
			assert.Equal(t, int(syscall.SIGTERM)-256, holder.end())
			assert.True(t, hasEnded(pid))
			assert.Equal(t, 1, strings.Count(holder.errors(), lingers+`" lock=lock pid=`+pid+" "))
			masters.assertReleased(t)
		})
	}
}

// The terminal does not send Ctrl-C to a process in another session.
func TestCtrlCReachesAProcessThatKeepsTheLock(t *testing.T) {
	masters := start(t)
	c := masters.command(t, runWithShortGrace("lock", scriptAround("setsid", "sh", "-c", survivor)...)...)
	c.onTerminal()
	eventually(t, "the job runs", c.shows("\n"))

	require.NoError(t, syscall.Kill(jobOf(c), syscall.SIGKILL))
	eventually(t, "redlock logs the process", c.shows(lingers))
	c.types("\x03")

	assert.Equal(t, 137, c.end())
	masters.assertReleased(t)
}

// interruptedSuccess is a script that sends SIGTERM to redlock, and then exits 0. It leaves a process
// behind that ignores SIGTERM, and runs until the file $0 exists.
const interruptedSuccess = `
	trap '' TERM
	until [ -e "$0" ]; do sleep 0.01; done &
	trap 'exit 0' TERM
	read -r _ _ _ redlock _ </proc/$PPID/stat
	kill "$redlock"
	wait`

func TestOnceWritesItsRecordAfterTheRemainingProcessesHaveExited(t *testing.T) {
	masters := start(t)
	finished := filepath.Join(t.TempDir(), "finished")
	c := masters.command(t, "once", "-fail-interrupted=false", "-keep", "1h", "-grace", "50ms", "lock", "sh", "-c", interruptedSuccess, finished).start()

	c.awaitLog(lingers)
	assert.Zero(t, masters.holds(t, "lock#done"))

	require.NoError(t, os.WriteFile(finished, nil, 0o600))
	assert.Zero(t, c.end())
	assert.GreaterOrEqual(t, masters.holds(t, "lock#done"), 2)
}

func TestTimeoutEndsTheWaitForTheRemainingProcesses(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "once", "-keep", "1h", "-grace", "50ms", "-timeout", "500ms", "lock", "sh", "-c", interruptedSuccess, "/nonexistent")

	assert.Equal(t, 124, c.run())
	assert.NotContains(t, c.errors(), "still running")
	assert.Zero(t, masters.holds(t, "lock#done"))
	masters.assertReleased(t)
}

func TestALossEndsTheWaitForTheRemainingProcesses(t *testing.T) {
	masters := start(t)
	job := []string{"lock", "sh", "-c", interruptedSuccess, "/nonexistent"}
	c := masters.command(t, slices.Concat([]string{"once", "-keep", "1h"}, expiring(50*time.Millisecond), job)...).start()
	c.awaitLog(lingers)
	masters.overwriteLock(t)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.NotContains(t, c.errors(), "still running")
	assert.Zero(t, masters.holds(t, "lock#done"))
}

func TestAParentCanStopItsChildrenInOrder(t *testing.T) {
	masters := start(t)
	parent := `
		trap 'sleep 0.3; echo parent drains; kill $!; wait $!; exit' TERM
		setsid sh -c 'trap "echo child stops; exit" TERM; echo runs; while :; do sleep 0.01; done' &
		while :; do sleep 0.01; done`
	c := masters.command(t, runWithShortGrace("lock", scriptAround("sh", "-c", parent)...)...).start()
	c.awaitJob(t)

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.Equal(t, int(syscall.SIGTERM)-256, c.end())
	assert.Equal(t, "runs\nparent drains\nchild stops\n", c.output())
}

func TestAChildCanCleanUpAfterCtrlC(t *testing.T) {
	masters := start(t)
	log := filepath.Join(t.TempDir(), "log")
	child := `trap 'sleep 0.3; echo cleaned up >"$0"; exit' INT; echo runs; while :; do sleep 0.01; done`
	// Unlike a shell, xargs dies of Ctrl-C without waiting for its child.
	c := masters.command(t, "run", "-grace", "1m", "lock", "xargs", "-a", "/dev/null", "sh", "-c", child, log)
	c.onTerminal()
	eventually(t, "the job runs", c.shows("runs"))

	c.types("\x03")

	assert.Equal(t, int(syscall.SIGINT)-256, c.end())
	assert.Equal(t, "cleaned up\n", read(t, log))
}

func TestALogFilterWritesTheLastLineOfACrash(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-grace", "1m", "lock", "bash", "-c", `exec > >(sleep 0.3; cat); echo out of memory; kill -KILL $$`)

	assert.Equal(t, 137, c.run())
	assert.Equal(t, "out of memory\n", c.output())
	assert.Empty(t, c.errors())
}

func TestADaemonSurvivesUnlessASignalEndsTheJob(t *testing.T) {
	const script = startDaemon + `; exit $0`
	masters := start(t)
	for _, c := range []struct {
		policy   string
		status   int
		survives bool
	}{
		{status: 0, survives: true},
		{status: 1, survives: true},
		{status: 128, survives: true},
		{status: 129},
		{status: 141},
		{status: 159},
		{status: 160, survives: true},
		{status: 255, survives: true},
		{policy: "auto", status: 137},
		{policy: "warn", status: 137, survives: true},
	} {
		t.Run(fmt.Sprint(c.policy, c.status), func(t *testing.T) {
			job := masters.command(t, runWithShortGrace("lock", "sh", "-c", script, strconv.Itoa(c.status))...)
			job.cmd.Env = append(job.cmd.Env, "REDLOCK_LEFTOVERS="+c.policy)

			assert.Equal(t, c.status, job.run())
			masters.assertReleased(t)

			daemon := job.firstPid()
			require.Equal(t, c.survives, !hasEnded(daemon))
			if c.survives {
				assert.Contains(t, job.errors(), `still running without the lock" lock=lock pid=`+daemon)
			}
		})
	}
}
