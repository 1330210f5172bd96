package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/reexec"
)

func init() { reexec.Register("hold", hold) }

// hold is a job that says on how many masters its lock is: when it begins and, after SIGTERM,
// again and again for a while. Then it ends with status 3.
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

// holds returns how many masters have the key of the lock "lock".
func (f fleet) holds(t *testing.T) (n int) {
	t.Helper()
	for _, s := range f {
		_, ok, err := s.Get("lock")
		require.NoError(t, err)
		if ok {
			n++
		}
	}
	return n
}

func TestLockIsHeldUntilTheJobHasEnded(t *testing.T) {
	masters := start(t)
	c := masters.command(t, append([]string{"run", "lock"}, role(t, "hold", masters.addresses())...)...).start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.Equal(t, 3, c.end())
	assert.Regexp(t, "^(lock on [23]\n){21}$", c.output())
	assert.Zero(t, masters.holds(t))
}

// systemd, for one, sends SIGTERM to all processes of a service.
func TestSignalToAllProcesses(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "trap 'exit 3' TERM; echo $$; while :; do sleep 0.01; done").start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })
	job, err := strconv.Atoi(strings.TrimSpace(c.output()))
	require.NoError(t, err)
	for _, pid := range []int{guardOf(c), c.Pid(), job} {
		require.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
	}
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

func TestGuardThatIsKilledOrStopped(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "echo runs; sleep 600").start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })
	require.NoError(t, syscall.Kill(guardOf(c), syscall.SIGKILL))
	assert.Equal(t, 70, c.end())
	assert.Zero(t, masters.holds(t))

	c, lock, written := startWriter(t, masters, nil, inGroup)
	free := freeAt(t, masters, lock)
	require.NoError(t, syscall.Kill(guardOf(c), syscall.SIGSTOP))
	allow(t, "-", masters)
	assert.Equal(t, 76, c.end())
	last, err := os.Stat(written)
	require.NoError(t, err)
	assert.Less(t, last.ModTime(), <-free)
}

// A signal that comes at any time around the acquisition leaves neither a job without a lock
// nor a lock without a job.
func TestSignalAroundTheAcquisition(t *testing.T) {
	masters := start(t)
	args := append([]string{"run", "-ttl", "10m", "lock"}, role(t, "hold", masters.addresses())...)
	ran := 0
	for range 50 {
		c := masters.command(t, args...).start()
		eventually(t, "the acquisition is near", func() bool { return len(children(c.Pid())) > 0 })
		time.Sleep(rand.N(80 * time.Millisecond))

		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

		status := c.end()
		if said := c.output(); said != "" {
			ran++
			assert.Regexp(t, "^(lock on [23]\n)+$", said)
			assert.Equal(t, 3, status)
		} else {
			assert.Equal(t, int(syscall.SIGTERM)-256, status)
		}
		assert.Zero(t, masters.holds(t))
	}
	t.Logf("%d of 50 jobs ran", ran)
}

func TestFirstProcessOfAContainer(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", `
		i=0; while [ $i -lt 200 ]; do (true &); i=$((i+1)); done
		while grep -q ') Z ' /proc/[0-9]*/stat; do :; done
		echo $(cat /proc/1/comm) $$
		trap 'exit 9' TERM; while :; do sleep 0.01; done`)
	c.inContainer()
	eventually(t, "no zombie is left", func() bool { return c.output() != "" })

	require.NoError(t, syscall.Kill(holderOf(c), syscall.SIGTERM))

	assert.Equal(t, 9, c.end())
}

// On a machine that is too busy the job's watchers come first, and the job as it would alone.
func TestPriorities(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "lock", "sh", "-c", "nice; sleep 600").start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })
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
			priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id)
			require.NoError(t, err)
			assert.Equal(t, 20-(-20), priority, "as getpriority(2) returns -20")
		}
	}
}

// A process of another user's outlives a redlock that may not kill it. That is said, and the
// status is that of a lost lock.
func TestProcessThatCannotBeKilled(t *testing.T) {
	t.Parallel()
	other := []string{"setpriv", "--reuid=65534", "--clear-groups"}
	masters := start(t)
	c := masters.command(t, slices.Concat([]string{"run", "-ttl", "2s", "lock"}, other, []string{"sh", "-c", "echo $$; exec sleep 600"})...)
	c.under("setpriv", "--bounding-set=-kill")
	c.start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })
	pid := strings.TrimSpace(c.output())
	t.Cleanup(func() { _ = exec.Command("kill", "-KILL", pid).Run() })

	allow(t, "-", masters)

	assert.Equal(t, 76, c.end())
	assert.False(t, hasEnded(pid))
	assert.Contains(t, c.errors(), "pid="+pid)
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

// A process that is stopped gets SIGTERM only when it goes on.
func TestAJobThatSomebodyStoppedCanCleanUp(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-timeout", "300ms", "-grace", "5s", "lock", "sh", "-c", `trap 'echo cleaned up; exit' TERM; kill -STOP $$; sleep 600`)
	assert.Equal(t, 124, c.run())
	assert.Equal(t, "cleaned up\n", c.output())
}

func TestAJobWhoseTimeIsUpIsAskedOnceToEnd(t *testing.T) {
	masters := start(t)
	c := masters.command(t, "run", "-ttl", "5s", "-grace", "1s", "lock", "sh", "-c", "trap 'echo asked' TERM; echo runs; while :; do sleep 0.01; done").start()
	eventually(t, "the job runs", func() bool { return c.output() != "" })
	allow(t, "-", masters[1:])
	assert.Equal(t, 76, c.end())
	assert.Equal(t, "runs\nasked\n", c.output())
}
