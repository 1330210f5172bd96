package e2e_test

import (
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/recipe"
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

// stopBadRun follows "Stop a bad run" in the runbook, for a job whose own lock has the given number
// of waiters. It returns another host's tick, which arrives during the procedure.
func (h *host) stopBadRun(e entry, waiters int) (lateTick *call) {
	h.Helper()
	line := documentedSkip.FindStringSubmatch(recipe.File(h.T, runbook))
	require.NotNil(h, line)
	skip := h.shell(strings.Replace(line[1], "2026-06-30", e.period, 1) + " " + e.job).start()

	for ; waiters > 0; waiters-- {
		shown := h.awaitWaiters(e.job, waiters+1)
		h.signal(shownWaiter.FindStringSubmatch(shown)[1], syscall.SIGTERM)
	}
	shown := h.awaitWaiters(e.job, 1)
	require.Contains(h, shown, "next operator")
	assert.Contains(h, shown, "[period ")

	lateTick = h.shell(e.command).start()
	h.signal(shownHolder.FindStringSubmatch(shown)[1], syscall.SIGTERM)
	assert.Zero(h, skip.end())
	assert.Contains(h, skip.output(), "No host will run "+e.job)
	return lateTick
}

// hangs is a program that starts, and then runs until it is stopped.
const hangs = "#!/bin/sh\necho runs; exec sleep 600"

func TestABadRunIsStoppedWithoutARestart(t *testing.T) {
	h := startHost(t)
	bad := entriesOf(t, recipe.ParseCrontab(t, read(t, deploy+"crontab")))[0]
	h.write(bad.program, hangs)
	holder := h.shell(bad.command).start()
	holder.awaitJob(t)
	waiters := []*call{h.shell(bad.command).start(), h.shell(bad.command).start()}
	h.awaitWaiters(bad.job, len(waiters))

	lateTick := h.stopBadRun(bad, len(waiters))

	assert.NotZero(t, holder.end())
	for _, waiter := range waiters {
		assert.NotZero(t, waiter.end())
		assert.Empty(t, waiter.output())
	}
	assert.Zero(t, lateTick.end())
	assert.Empty(t, lateTick.output())
}

func TestStoppingABadRunUnderASharedLockLetsTheOtherJobRun(t *testing.T) {
	h := startHost(t)
	entries := entriesOf(t, recipe.Schedules(t, "No overlap"))
	bad, healthy := entries[0], entries[1]
	h.write(bad.program, hangs)
	holder := h.shell(bad.command).start()
	holder.awaitJob(t)
	badWaiter := h.shell(bad.command).start()
	h.awaitWaiters("database", 1)
	healthyWaiter := h.shell(healthy.command).start()
	h.awaitWaiters("database", 2)

	lateTick := h.stopBadRun(bad, 0)

	assert.NotZero(t, holder.end())
	for _, tick := range []*call{badWaiter, lateTick} {
		assert.Zero(t, tick.end())
		assert.Empty(t, tick.output())
	}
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
