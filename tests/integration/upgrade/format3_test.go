package upgrade

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	statusRecordedFailure = 65
	statusHeld            = 75
)

// calendars has the flags and job name for each kind of period. Each kind has its own ID format.
var calendars = []string{
	"-period hour hourly", "-period day daily", "-period week weekly", "-period month monthly", "-period 15m often",
	"-period hour -tz Asia/Kolkata local", "-period day -tz Europe/Berlin -offset 2h shifted",
}

// The -for flag fixes the period, so the test cannot cross a period boundary.
func testPeriodRecords(t *testing.T, c *cluster, a, b version) {
	earlier := time.Now().Add(-2 * time.Hour).Format(time.RFC3339)
	once := func(v version, wantStatus int, flags string, job ...string) string {
		return c.runCLI(v, wantStatus, "once", slices.Concat([]string{"-for", earlier, "-wait", "1m"}, strings.Fields(flags), job)...)
	}
	ranAgain := filepath.Join(t.TempDir(), "again")
	for _, flags := range calendars {
		once(a, 0, flags, "true")
		assert.Contains(t, once(b, 0, flags, "touch", ranAgain), a.name, flags)
	}
	once(a, 1, "-period day -keep-failed bad", "false")
	once(b, statusRecordedFailure, "-period day bad", "touch", ranAgain)
	assert.NoFileExists(t, ranAgain)
}

// The once package and the "redlock once" command share the records of a job.
func testGoRecords(t *testing.T, c *cluster, a, b version) {
	earlier := time.Now().Add(-2 * time.Hour).Format(time.RFC3339)
	args := func(flags string, job ...string) []string {
		return slices.Concat([]string{"-for", earlier}, strings.Fields(flags), job)
	}
	cli := func(v version, flags string, job ...string) []string {
		return c.commandLine(v, "once", args(flags, job...)...)
	}
	goJob := func(v version, flags string, job ...string) []string { return c.goOnceLine(v, args(flags, job...)...) }

	// The job "false" fails the test unless it is skipped.
	for _, flags := range calendars {
		c.run(0, goJob(a, flags, "true"))
		c.run(0, goJob(b, flags, "false"))
		assert.Contains(t, c.run(0, cli(b, flags, "false")), a.name, flags)

		c.run(0, cli(a, flags+"-cli", "true"))
		c.run(0, goJob(b, flags+"-cli", "false"))
	}
	c.run(1, cli(a, "-period day -keep-failed bad", "false"))
	assert.Contains(t, c.run(1, goJob(b, "-period day bad", "true")), "recorded as failed")
}

// The once package and the "redlock once" command share the lock of a job.
func testRunningGoPeriods(t *testing.T, c *cluster, a, b version) {
	flags := []string{"-period", "day", "-for", time.Now().UTC().Format(time.DateOnly)}
	other := c.commandLine(b, "once", with(flags, "-wait 0 -held-exit 0 job false")...)
	assert.Contains(t, c.run(0, c.goOnceLine(a, slices.Concat(flags, []string{"job"}, other)...)), "the lock is held")
}

// The flag -held-exit 0 applies only if the holder's owner string names the same period.
func testRunningPeriods(t *testing.T, c *cluster, a, b version) {
	flags := []string{"-period", "day", "-for", time.Now().UTC().Format(time.DateOnly), "-wait", "0", "-held-exit", "0", "job"}
	// Version a runs version b as its job. Unsetting REDLOCK_TOKEN hides that the call is nested.
	other := c.commandLine(b, "once", append(flags, "false")...)
	assert.Contains(t, c.runCLI(a, 0, "once", slices.Concat(flags, []string{"env", "-u", "REDLOCK_TOKEN"}, other)...), "the lock is held")
}

func testTickets(t *testing.T, c *cluster, a, b version) {
	first := c.startClient(a, clientOptions{owner: "first"})
	second := c.startClient(b, clientOptions{owner: "second"})
	first.must("acquire job")
	ticket := first.call("detach")
	second.must("resume " + ticket)
	assert.Contains(t, first.call("resume "+ticket), "lock lost")
	require.Equal(t, "held by second", first.call("try job"))
	second.must("extend")

	first.must("acquire other")
	second.must("discard " + first.call("detach"))
	c.awaitOwner("other", first.owner, 0)
}

func testUnlockMarkers(t *testing.T, c *cluster, a, b version) {
	holder := c.startClient(b, clientOptions{owner: "holder"})
	holder.must("acquire job")
	value := c.leaveUnlockMarker(a, holder)

	assert.Contains(t, holder.call("extend"), "lock lost")
	requireUnlockMarker(t, c, b, value)
}

// unlockArgs returns the arguments with which "redlock unlock" frees the lock "job".
func unlockArgs(value, delay string) []string {
	return []string{"-token", value, "-yes", "-reason", "test", "-even-if-alive", "-delay", delay, "job"}
}

// leaveUnlockMarker lets version v replace the holder's lock "job" with a marker that lasts for
// an hour. It returns the value of the lock.
func (c *cluster) leaveUnlockMarker(v version, holder *client) string {
	c.t.Helper()
	c.awaitOwner("job", holder.owner, len(c.nodes))
	value := c.nodes[0].Get(c.t.Context(), keyPrefix+"job").Val()
	c.runUntilOwner(c.commandLine(v, "unlock", unlockArgs(value, "1h")...), holder.owner+" (forced unlock) (finished)")
	return value
}

// requireUnlockMarker checks that version v honors the marker of the lock "job", and can remove it.
func requireUnlockMarker(t *testing.T, c *cluster, v version, value string) {
	t.Helper()
	other := c.startClient(v, clientOptions{owner: "other"})
	assert.Equal(t, "held by holder (forced unlock) (finished)", other.call("try job"))
	assert.Contains(t, c.runCLI(v, 0, "inspect", "job"), "unlocking")

	c.runCLI(v, 0, "unlock", unlockArgs(value, "1ms")...) // shortens the delay
	other.must("acquire job")
}
