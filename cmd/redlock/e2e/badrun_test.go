package e2e_test

import (
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

var (
	documentedSkip = regexp.MustCompile("`(redlock skip -for 2026-06-30 .*?) settle &`")
	shownHolder    = regexp.MustCompile(`held +\S+:(\d+)`)
	shownWaiter    = regexp.MustCompile(`, next (?:operator|\S+:(\d+))`)
)

// awaitWaiters waits until the lock has n waiters, and returns the output of inspect.
func (h *host) awaitWaiters(lock string, n int) (shown string) {
	h.Helper()
	eventually(h.T, "inspect shows every waiter", func() bool {
		shown = h.run(0, "redlock inspect "+lock)
		return strings.Contains(shown, " "+strconv.Itoa(n)+", next ")
	})
	return shown
}

func (h *host) signal(pid string, s syscall.Signal) {
	h.Helper()
	id, err := strconv.Atoi(pid)
	require.NoError(h, err)
	require.NoError(h, syscall.Kill(id, s))
}

// stopBadRun follows "Stop a bad run" in the runbook, for a job whose own lock has the given waiters.
// It calls meanwhile just before it stops the holder.
func (h *host) stopBadRun(e entry, waiters []*call, meanwhile func()) {
	h.Helper()
	line := documentedSkip.FindStringSubmatch(recipe.File(h.T, runbook))
	require.NotNil(h, line)
	command := strings.Replace(line[1], "2026-06-30", e.period, 1) + " " + e.job
	h.run(75, strings.Replace(command, "-wait 10m", "-wait 0s", 1))
	skip := h.shell(command).start()

	var pids []string
	for _, waiter := range waiters {
		pids = append(pids, strconv.Itoa(waiter.Pid()))
	}
	for left := len(waiters); left > 0; left-- {
		next := shownWaiter.FindStringSubmatch(h.awaitWaiters(e.job, left+1))[1]
		require.Contains(h, pids, next)
		h.signal(next, syscall.SIGTERM)
	}
	shown := h.awaitWaiters(e.job, 1)
	require.Contains(h, shown, "next operator")
	assert.Contains(h, shown, "[period ")

	meanwhile()
	h.signal(shownHolder.FindStringSubmatch(shown)[1], syscall.SIGTERM)
	assert.Zero(h, skip.end())
	assert.Contains(h, skip.output(), "No host will run "+e.job)
}

// startBadRun starts a job that runs until it is stopped, and returns its holder.
func (h *host) startBadRun(e entry) *call {
	h.Helper()
	h.write(e.program, "#!/bin/sh\necho runs; exec sleep 600")
	holder := h.shell(e.command).start()
	holder.awaitJob(h.T)
	return holder
}

// assertSkips checks that a tick succeeds without running its job.
func assertSkips(t *testing.T, tick *call) {
	t.Helper()
	assert.Zero(t, tick.end())
	assert.Empty(t, tick.output())
}

func TestABadRunIsStoppedWithoutARestart(t *testing.T) {
	h := startHost(t)
	bad := entriesOf(t, recipe.ParseCrontab(t, read(t, deploy+"crontab")))[0]
	holder := h.startBadRun(bad)
	waiters := []*call{h.shell(bad.command).start(), h.shell(bad.command).start()}
	h.awaitWaiters(bad.job, len(waiters))

	h.stopBadRun(bad, waiters, func() {})

	assert.NotZero(t, holder.end())
	for _, waiter := range waiters {
		assert.NotZero(t, waiter.end())
		assert.Empty(t, waiter.output())
	}
	assertSkips(t, h.shell(bad.command).start())
}

// This is a soak test because skip keeps its place only if it takes the lock within 1 s of the release.
func TestSoakATickDoesNotRestartABadRunThatIsBeingStopped(t *testing.T) {
	soak.Only(t)
	h := startHost(t)
	bad := entriesOf(t, recipe.ParseCrontab(t, read(t, deploy+"crontab")))[0]
	holder := h.startBadRun(bad)

	lateTick := h.shell(bad.command)
	h.stopBadRun(bad, nil, func() {
		lateTick.start()
		h.awaitWaiters(bad.job, 2) // a first attempt could overtake skip during the handoff
	})

	assert.NotZero(t, holder.end())
	assertSkips(t, lateTick)
}

// This is a soak test for the same reason as the previous test.
func TestSoakStoppingABadRunUnderASharedLockLetsTheOtherJobRun(t *testing.T) {
	soak.Only(t)
	h := startHost(t)
	entries := entriesOf(t, recipe.Schedules(t, "No overlap"))
	bad, healthy := entries[0], entries[1]
	holder := h.startBadRun(bad)
	badWaiter := h.shell(bad.command).start()
	h.awaitWaiters("database", 1)
	healthyWaiter := h.shell(healthy.command).start()
	h.awaitWaiters("database", 2)

	lateTick := h.shell(bad.command)
	h.stopBadRun(bad, nil, func() {
		lateTick.start()
		h.awaitWaiters("database", 3) // the tick queues for the shared lock, and not for the job's lock
	})

	assert.NotZero(t, holder.end())
	assertSkips(t, badWaiter)
	assertSkips(t, lateTick)
	assert.Zero(t, healthyWaiter.end())
	assert.Regexp(t, `^vacuum \S+\n$`, healthyWaiter.output())
}

// The runbook advises SIGKILL for a job that ignores SIGTERM. That job then runs for another -grace.
func TestKillingTheHolderOfAJobKeepsItsSharedLockUntilTheJobHasEnded(t *testing.T) {
	h := startHost(t)
	entries := entriesOf(t, recipe.Schedules(t, "No overlap"))
	bad, healthy := entries[0], entries[1]
	h.write(bad.program, "#!/bin/sh\ntrap '' TERM; echo $$; exec sleep 600")
	holder := h.shell("export REDLOCK_GRACE=1s; " + bad.command).start()
	holder.awaitJob(t)
	h.write(healthy.program, "#!/bin/sh\ntest -e /proc/"+strings.TrimSpace(holder.output())+" || echo alone")
	waiter := h.shell(healthy.command).start()
	h.awaitWaiters("database", 1)

	h.signal(shownHolder.FindStringSubmatch(h.run(0, "redlock inspect "+bad.job))[1], syscall.SIGKILL)

	assert.Zero(t, waiter.end())
	assert.Equal(t, "alone\n", waiter.output())
	assert.NotZero(t, holder.end())
}
