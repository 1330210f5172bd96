package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

func init() { reexec.Register("hold", hold) }

// hold is a job that prints how many masters have its lock, once at startup and repeatedly for a
// while after SIGTERM. It then exits with status 3.
func hold(masters string) int {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	say := func() {
		has := 0
		for addr := range strings.SplitSeq(masters, ",") {
			value, _, _, _ := process.Look(addr, os.Getenv("REDLOCK_NAME"))
			if strings.HasPrefix(value, os.Getenv("REDLOCK_TOKEN")+"/") {
				has++
			}
		}
		fmt.Println("lock on", has)
	}
	say()
	<-terminated
	for range 20 {
		say()
		time.Sleep(10 * time.Millisecond)
	}
	return 3
}

func (f fleet) addresses() string { return strings.ReplaceAll(f.urls(), "redis://", "") }

func TestLockIsHeldUntilTheJobHasEnded(t *testing.T) {
	masters := start(t)
	c := masters.command(t, append([]string{"run", "lock"}, role(t, "hold", masters.addresses())...)...).start()
	c.awaitJob(t)

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.Equal(t, 3, c.end())
	assert.Regexp(t, heldUntilTheEnd, c.output())
	masters.assertReleased(t)
}

// systemd, for example, sends SIGTERM to all processes of a service.
func TestSignalToAllProcesses(t *testing.T) {
	masters := start(t)
	sent := filepath.Join(t.TempDir(), "sent") // the job waits until all signals are sent
	c := masters.command(t, "run", "lock", "sh", "-c", `trap 'got=1' TERM; echo $$; until [ "$got" ] && [ -e "$0" ]; do sleep 0.01; done; exit 3`, sent).start()
	c.awaitJob(t)
	job, err := strconv.Atoi(strings.TrimSpace(c.output()))
	require.NoError(t, err)
	for _, pid := range []int{guardOf(c), c.Pid(), job} {
		require.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
	}
	require.NoError(t, os.WriteFile(sent, nil, 0o600))
	assert.Equal(t, 3, c.end())
}

func TestIgnoredSignalsAreIgnoredByTheJob(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "kill -HUP $PPID $$; echo lives")
	c.cmd.Args = append([]string{"nohup", c.cmd.Path}, c.cmd.Args[1:]...)
	c.cmd.Path = "/usr/bin/nohup"
	assert.Equal(t, 0, c.run())
	assert.Equal(t, "lives\n", c.output())
}

func TestSIGQUITGivesTheStatusOfAShell(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "ulimit -c 0; echo runs; exec sleep 600").start()
	c.awaitJob(t)

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGQUIT))

	assert.Equal(t, 131, c.end())
	assert.Empty(t, c.errors())
	masters.assertReleased(t)
}

func TestGuardThatIsKilled(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "echo runs; sleep 600").start()
	c.awaitJob(t)
	require.NoError(t, syscall.Kill(guardOf(c), syscall.SIGKILL))
	assert.Equal(t, 70, c.end())
	masters.assertReleased(t)
}

// A signal during the acquisition must neither let the job run without the lock nor leak the lock.
func TestSignalAroundTheAcquisition(t *testing.T) {
	masters := start(t)
	for range 15 { // TestSoakNoKeyIsLeftOnAnyNode makes more attempts
		signalAroundAcquisition(t, masters)
		masters.assertReleased(t)
	}
}

// signalAroundAcquisition sends redlock SIGTERM at a random time after its start, and checks
// that the job either did not start or ran under the lock.
func signalAroundAcquisition(t *testing.T, masters fleet) {
	t.Helper()
	c := masters.command(t, append([]string{"run", "lock"}, role(t, "hold", masters.addresses())...)...).start()
	eventually(t, "the acquisition is near", func() bool { return len(children(c.Pid())) > 0 })
	time.Sleep(rand.N(80 * time.Millisecond))

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	status := c.end()
	if said := c.output(); said != "" {
		assert.Regexp(t, "^(lock on [23]\n)+$", said)
		assert.Equal(t, 3, status)
	} else {
		assert.Equal(t, int(syscall.SIGTERM)-256, status)
	}
}

func TestFirstProcessOfAContainer(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", `
		i=0; while [ $i -lt 200 ]; do (true &); i=$((i+1)); done
		while grep -q ') Z ' /proc/[0-9]*/stat; do :; done
		trap 'exit 9' TERM
		echo $(cat /proc/1/comm) $$
		while :; do sleep 0.01; done`)
	c.inContainer()
	eventually(t, "no zombie is left", func() bool { return c.output() != "" })

	require.NoError(t, syscall.Kill(holderOf(c), syscall.SIGTERM))

	assert.Equal(t, 9, c.end())
}

// redlock and its guard raise their own scheduling priority, but the job's priority is unchanged.
func TestPriorities(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "nice; sleep 600").start()
	c.awaitJob(t)
	own, err := exec.Command("nice").Output()
	require.NoError(t, err)
	assert.Equal(t, string(own), c.output())

	higher, err := exec.Command("nice", "-n", "-1", "nice").Output()
	require.NoError(t, err)
	if string(higher) == string(own) {
		t.Skip("this user may not have a higher priority")
	}
	for _, pid := range []int{holderOf(c), guardOf(c)} {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
		require.NoError(t, err)
		assert.NotEmpty(t, threads)
		for _, thread := range threads {
			id, _ := strconv.Atoi(filepath.Base(thread))
			// The guard raises its priority only after it has started the job.
			eventually(t, thread+" has the highest priority", func() bool {
				priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id)
				return err == nil && priority == 20-(-20) // the raw syscall returns 20 minus the nice value
			})
		}
	}
}

func TestEachSignalArrivesOnce(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", `
		trap 'n=$((n+1)); echo $n; [ $n = 1 ] || exit 3' TERM
		echo runs; while :; do sleep 0.01; done`).start()
	for _, said := range []string{"runs\n", "runs\n1\n"} {
		eventually(t, "the job says "+said, func() bool { return c.output() == said })
		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	}
	assert.Equal(t, 3, c.end())
	assert.Equal(t, "runs\n1\n2\n", c.output())
}

// A stopped process handles SIGTERM only after SIGCONT.
func TestAJobThatSomebodyStoppedCanCleanUp(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-grace", "1m", "lock", "sh", "-c", `trap 'echo cleaned up; exit' TERM; echo $$; kill -STOP $$; sleep 600`).start()
	c.awaitJob(t)
	pid := strings.TrimSpace(c.output())
	eventually(t, "the job is stopped", func() bool { return strings.Contains(read(t, "/proc/"+pid+"/stat"), ") T ") })

	require.NoError(t, c.Kill()) // the guard now ends the job

	eventually(t, "the job exits", func() bool { return hasEnded(pid) })
	assert.Equal(t, pid+"\ncleaned up\n", c.output())
}
