package e2e_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
)

// A system is a simulated operating system, on which the guard sees less than on a usual Linux.
type system struct {
	program string // redlock, built for that system
	hidepid bool   // /proc hides the processes that are not dumpable
}

const superviseSource = "../internal/supervise/"

// buildWith compiles the command with other contents for files of package supervise.
func buildWith(t *testing.T, files map[string]string) string {
	t.Helper()
	replace := map[string]string{}
	for name, content := range files {
		path, err := filepath.Abs(superviseSource + name)
		require.NoError(t, err)
		replace[path] = writeFile(t, content)
	}

	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	require.NoError(t, err)
	return build(t, "-overlay", writeFile(t, string(overlay)))
}

// buildForBSD compiles the code for macOS and BSD, which also works on Linux, with the given path for ps.
func buildForBSD(t *testing.T, ps string) string {
	t.Helper()
	testbed.Need(t, "process", exec.Command("/bin/ps", "-A").Run())

	forLinux := func(name string) string { return strings.Replace(read(t, superviseSource+name), " && !linux", "", 1) }
	return buildWith(t, map[string]string{
		"os_linux.go":   forLinux("os_other.go"),
		"proc_linux.go": strings.Replace(forLinux("ps_other.go"), "/bin/ps", ps, 1),
	})
}

// buildWithoutChildrenFiles compiles a command that finds no /proc/PID/task/TID/children, as on a kernel
// without CONFIG_PROC_CHILDREN. No mount can hide those files, because each process has its own.
func buildWithoutChildrenFiles(t *testing.T) string {
	t.Helper()
	source := read(t, superviseSource+"proc_linux.go")
	require.Contains(t, source, `/children"`)
	return buildWith(t, map[string]string{"proc_linux.go": strings.ReplaceAll(source, `/children"`, `/missing"`)})
}

// startSystem is process 1 of a system. It runs redlock as an ordinary user, reaps orphans, and then says
// whether a process of the job has outlived redlock. $0 is a directory, and $1 the value of hidepid.
const startSystem = `
	mount -t proc -o hidepid=$1 proc /proc && shift
	install -m 755 "$1" "$0/redlock" && shift
	install -m 711 /bin/sh "$0/hidden-sh" # a program that its user cannot read is not dumpable
	install -m 666 /dev/null "$0/alive"
	PATH=$0:$PATH ALIVE=$0/alive setpriv --reuid=65534 --regid=65534 --clear-groups redlock "$@"
	status=$?
	flock -n "$0/alive" true || echo survivor
	exit $status`

// start runs a script under the lock, in a new PID namespace. The script can call signal to send a signal
// to redlock, and work to start a worker that prints a line for each SIGTERM that it ignores.
func (s system) start(t *testing.T, masters fleet, flags []string, script string) *call {
	t.Helper()

	directory, err := os.MkdirTemp("", "system") // the user cannot enter t.TempDir
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(directory) })
	require.NoError(t, os.Chmod(directory, 0o755))

	const functions = `
		exec 9<"$ALIVE" && flock 9 # every process of the job inherits this flock
		signal() { read -r _ _ _ redlock _ </proc/$PPID/stat; kill -$1 $redlock; }
		work() {
			worker='trap "echo ignored >&3" TERM; echo runs; exec >&-; while :; do sleep 0.01; done'
			{ ready=$("$@" hidden-sh -c "$worker" &); } 3>&1
			echo $ready
		}
	`
	hidepid := map[bool]string{false: "0", true: "2"}[s.hidepid]
	c := masters.command(t)
	c.cmd.Path = "sh"
	c.cmd.Args = slices.Concat([]string{"sh", "-c", startSystem, directory, hidepid, s.program, "run"}, flags, []string{"lock", "sh", "-c", functions + script})
	c.under("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
	return c.start()
}

// A stubbornJob is a script whose worker ignores SIGTERM, and outlives the script.
type stubbornJob struct {
	system
	name, script string
}

// assertAllHoldTheLock checks that each worker gets SIGTERM and keeps the lock, and that it is killed
// when the lock is lost.
func assertAllHoldTheLock(t *testing.T, jobs []stubbornJob) {
	t.Helper()
	var calls []*call
	for _, job := range jobs {
		masters := start(t)
		c := job.start(t, masters, expiring(50*time.Millisecond), job.script)
		c.awaitLog(lingers)
		eventually(t, job.name+": the worker gets SIGTERM", func() bool { return strings.Contains(c.output(), "ignored") })
		assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2, job.name)

		masters.overwriteLock(t)
		calls = append(calls, c)
	}

	t.Parallel() // wait for the loss in parallel with other tests; see func expiring
	for i, c := range calls {
		assert.Equal(t, 76, c.end(), jobs[i].name)
		assert.Contains(t, c.errors(), "the job was stopped", jobs[i].name)
		assert.NotContains(t, c.output(), "survivor", jobs[i].name)
	}
}

func TestOnBSDTheLockIsHeldUntilTheProcessGroupHasExited(t *testing.T) {
	bsd := system{program: buildForBSD(t, "/bin/ps")}
	masters := start(t)
	for _, c := range []struct {
		flags, script string
		status        int
		output        string
	}{
		{flags: "-leftovers wait", script: "(sleep 0.3; echo finished) &", output: "finished\n"},
		{flags: "-leftovers kill -grace 50ms", script: "trap '' TERM; sleep 600 &"},
		{flags: "-timeout 200ms -grace 50ms", script: "(trap '' TERM; sleep 600) & wait", status: 124},
		{script: "sleep 600 &", output: "survivor\n"},
		{flags: "-leftovers warn", script: "sleep 600 & exit 1", status: 1, output: "survivor\n"},
		// redlock forwards SIGUSR1 only after the guard has reported the job's process ID.
		{script: "sleep 600 & trap 'kill -KILL $PPID' USR1; signal USR1; wait; wait", status: 70},
	} {
		job := bsd.start(t, masters, strings.Fields(c.flags), c.script)
		assert.Equal(t, c.status, job.end(), "%+v", c)
		assert.Equal(t, c.output, job.output(), "%+v", c)
		masters.assertReleased(t)
	}

	assertAllHoldTheLock(t, []stubbornJob{
		{bsd, "a failure", "work; exit 1"},
		{bsd, "SIGTERM", "work; signal TERM; sleep 600"},
	})
}

// inScriptOnTerminal lets a script on a terminal run the command. The script first starts an unrelated
// process in the same process group, and writes its ID to the file. All processes ignore SIGHUP, which
// the terminal would send them when redlock exits.
func (c *call) inScriptOnTerminal(pidFile string) *call {
	c.t.Helper()
	outer, inner, err := pty.Open()
	require.NoError(c.t, err)
	c.t.Cleanup(func() {
		_ = inner.Close()
		_ = outer.Close() // ends the unrelated process, which reads the terminal
	})

	const script = `trap '' HUP; (cat </dev/tty & printf $! >"$0"); exec "$@"`
	c.cmd.Args = slices.Concat([]string{"sh", "-c", script, pidFile, c.cmd.Path}, c.cmd.Args[1:])
	c.cmd.Path = "/bin/sh"
	c.cmd.Stdin = inner
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	return c
}

func TestOnBSDTheCommandsOfAScriptOnATerminalEndUnderTheLock(t *testing.T) {
	program := buildForBSD(t, "/bin/ps")
	neighbor := filepath.Join(t.TempDir(), "pid")
	command := func(t *testing.T, masters fleet, work ...string) *call {
		c := masters.command(t, runWithShortGrace("lock", scriptAround(work...)...)...)
		c.cmd.Path = program
		return c.inScriptOnTerminal(neighbor)
	}

	for name, work := range map[string][]string{
		"-timeout":                  {"sh", "-c", survivor},
		"-timeout, another session": {"setsid", "sh", "-c", survivor},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			c := startWithTimeout(t, func() *call { return command(t, masters, work...) })

			assert.Equal(t, 124, c.end())
			assert.True(t, hasEnded(c.firstPid()))
			assert.False(t, hasEnded(read(t, neighbor)))
		})
	}

	t.Run("SIGTERM", func(t *testing.T) {
		masters := start(t)
		c := command(t, masters, "sh", "-c", survivor).start()
		c.awaitJob(t)
		work := c.firstPid()

		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
		c.awaitLog(lingers + `" lock=lock pid=` + work + " command=sh")
		assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2)

		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGKILL))
		eventually(t, "the guard kills the work", func() bool { return hasEnded(work) })
		assert.False(t, hasEnded(read(t, neighbor)))
	})
}

func TestOnBSDAScriptCannotStartACommandWhilePSRuns(t *testing.T) {
	ps := writeFile(t, "#!/bin/sh\n"+`/bin/ps "$@"; : >"$0.listed"; /bin/sleep 0.3`)
	require.NoError(t, os.Chmod(ps, 0o700))
	program := buildForBSD(t, ps)

	const script = `until [ -e "$0" ]; do :; done; echo missed`
	c := start(t).command(t, "run", "-timeout", "200ms", "lock", "sh", "-c", script, ps+".listed")
	c.cmd.Path = program
	c.inScriptOnTerminal(filepath.Join(t.TempDir(), "pid"))

	assert.Equal(t, 124, c.run())
	assert.NotContains(t, c.output(), "missed")

	// Without ps, the guard still stops the main process.
	require.NoError(t, os.Remove(ps))
	blind := c.masters.command(t, "run", "-timeout", "200ms", "lock", "sleep", "600")
	blind.cmd.Path = program
	assert.Equal(t, 124, blind.run())
	assert.Contains(t, blind.errors(), "the job was stopped")
}

func TestTheGuardFindsProcessesThatProcDoesNotList(t *testing.T) {
	small := system{program: buildWithoutChildrenFiles(t)}
	hardened := system{program: build(t), hidepid: true}
	both := system{program: small.program, hidepid: true}

	assertAllHoldTheLock(t, []stubbornJob{
		{small, "no children files, a failure", "work; exit 1"},
		{small, "no children files, another session", "work setsid; kill -KILL $$"},
		{hardened, "hidepid, a failure", "work; exit 1"},
		{hardened, "hidepid, SIGTERM", "work; signal TERM; sleep 600"},
		{hardened, "hidepid, another session", "work setsid; signal TERM; sleep 600"},
		{both, "both, a failure", "work; exit 1"},
	})
}

// Without children files, nothing reveals the ID of a hidden process that has left the job's group.
func TestTheGuardDoesNotClaimToStopAProcessThatItCannotFind(t *testing.T) {
	masters := start(t)
	blind := system{program: buildWithoutChildrenFiles(t), hidepid: true}
	c := blind.start(t, masters, expiring(50*time.Millisecond), "work setsid; kill -KILL $$")
	c.awaitLog(lingers)
	masters.overwriteLock(t)

	t.Parallel()
	assert.Equal(t, 76, c.end())
	assert.Contains(t, c.errors(), "the job could not be stopped")
	assert.Contains(t, c.output(), "survivor")
}
