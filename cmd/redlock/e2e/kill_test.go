package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A killCase is a fault after which the job must die before another client can get the lock.
type killCase struct {
	wrapper []string // the command that starts the job
	on      place
	fault   func(c *call)
}

// killCases returns the faults that hit redlock or its guard.
func killCases() map[string]killCase {
	direct := []string{}
	setsid := []string{"sh", "-c", `setsid "$@" & wait`, "sh"}
	flight := []string{"sh", "-c", `trap "" TERM; export f='echo >>$written; export n=$((n+1)); [ $n -lt 3000 ] && setsid sh -c "$f" &'; for i in 1 2 3 4; do sh -c "$f"; done; sleep 600`}
	doubleFork := []string{"sh", "-c", `(setsid "$@" &) & sleep 600`, "sh"}
	orphans := []string{"sh", "-c", `for i in $(seq 200); do (sleep 600 &); done; "$@"`, "sh"}
	send := func(c *call, pid int, s syscall.Signal) { require.NoError(c.t, syscall.Kill(pid, s)) }
	stop := func(c *call) { send(c, holderOf(c), syscall.SIGSTOP) }
	kill := func(c *call) { send(c, holderOf(c), syscall.SIGKILL) }
	killGuard := func(c *call) { send(c, guardOf(c), syscall.SIGKILL) }
	return map[string]killCase{
		"holder stopped":                  {direct, inGroup, stop},
		"holder killed":                   {direct, inGroup, kill},
		"guard killed":                    {direct, inGroup, killGuard},
		"both killed":                     {direct, inGroup, func(c *call) { killGuard(c); _ = syscall.Kill(holderOf(c), syscall.SIGKILL) }}, // the holder may have exited already
		"holder stopped, guard killed":    {direct, inGroup, func(c *call) { stop(c); killGuard(c) }},
		"holder stopped, setsid":          {setsid, inGroup, stop},
		"holder killed, setsid":           {setsid, inGroup, kill},
		"guard killed, setsid":            {setsid, inGroup, killGuard},
		"holder stopped, double fork":     {doubleFork, inGroup, stop},
		"holder killed, double fork":      {doubleFork, inGroup, kill},
		"guard killed, double fork":       {doubleFork, inGroup, killGuard},
		"holder stopped, job in flight":   {flight, withoutPriority, stop},
		"holder killed, job in flight":    {flight, withoutPriority, kill},
		"guard killed, job in flight":     {flight, withoutPriority, killGuard},
		"Ctrl-Z":                          {direct, onTerminal, func(c *call) { c.types("\x1a") }},
		"the group of the holder stopped": {direct, inGroup, func(c *call) { send(c, -c.Pid(), syscall.SIGSTOP) }},
		"process 1 stopped, 200 orphans":  {orphans, inContainer, stop},
	}
}

// refusalCases returns the faults in which the nodes refuse extensions. Each case needs its
// own fleet.
func refusalCases() map[string]killCase {
	return map[string]killCase{
		"a quorum refuses": {nil, inGroup, func(c *call) { allow(c.t, "-", c.masters[1:]) }},
		"all refuse, guard stopped": {nil, inGroup, func(c *call) {
			require.NoError(c.t, syscall.Kill(guardOf(c), syscall.SIGSTOP))
			allow(c.t, "-", c.masters)
		}},
	}
}

func TestKillInTime(t *testing.T) { testKills(t, inGroup, onTerminal) }

func TestKillInTimeInAContainer(t *testing.T) { testKills(t, inContainer) }

// testKills runs the kill cases that start redlock in one of the given environments.
// TestSoakKillInTime runs all cases with tight margins, including those whose job forks
// continuously.
func testKills(t *testing.T, places ...place) {
	masters := start(t)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	for name, test := range killCases() {
		if slices.Contains(places, test.on) {
			_, watch := test.inject(t, masters, name)
			watchers.Go(watch)
		}
	}
	t.Parallel() // wait for the expiry in parallel with other tests; see func expiring
}

func TestJobIsDeadBeforeALockThatCannotBeExtendedRunsOut(t *testing.T) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	calls := map[string]*call{}
	for name, test := range refusalCases() {
		c, watch := test.inject(t, start(t), name)
		calls[name] = c
		watchers.Go(watch)
	}
	t.Parallel() // wait for the expiry in parallel with other tests; see func expiring
	for name, c := range calls {
		assert.Equal(t, 76, c.end(), name)
	}
}

// inject starts a job that ignores signals, and applies the fault. The returned function waits
// for the job to die, and fails the test if the lock is free first.
func (k killCase) inject(t *testing.T, masters fleet, lock string) (c *call, watch func()) {
	t.Helper()
	// Every process of the job inherits a flock on this file, so the flock is free only when all of
	// them are dead.
	alive := filepath.Join(t.TempDir(), "alive")
	c = masters.command(t, slices.Concat(
		[]string{"run"}, expiring(time.Second), []string{lock},
		[]string{"sh", "-c", `exec 9>"$0" && flock 9 && exec "$@"`, alive},
		k.wrapper,
		[]string{"sh", "-c", `trap '' TERM HUP INT TSTP; echo runs >&9; exec sleep 600`},
	)...)
	c.startIn(k.on)
	eventually(t, "the job starts", func() bool { return fileSize(alive) > 0 })
	file, err := os.Open(alive)
	require.NoError(t, err)
	t.Cleanup(func() { _ = file.Close() })
	isDead := func() bool { return syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil }
	require.False(t, isDead(), lock)

	k.fault(c)

	return c, func() {
		deadline := time.Now().Add(limit)
		for pause := time.Millisecond; time.Now().Before(deadline); pause = min(2*pause, 250*time.Millisecond) {
			held := masters.holds(t, lock) // read before isDead, so that a delay cannot cause a false failure
			if isDead() || !assert.Greater(t, held, len(masters)/2, "%s: the job outlived its lock", lock) {
				return
			}
			time.Sleep(pause)
		}
		t.Errorf("%s: the job was not killed", lock)
	}
}

// fileSize returns 0 for a file that does not exist yet.
func fileSize(name string) int64 {
	info, err := os.Stat(name)
	if err != nil {
		return 0
	}
	return info.Size()
}
