package e2e_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnceLogsWhyAPeriodHasFailed(t *testing.T) {
	masters := start(t)
	day := time.Now().UTC().AddDate(0, 0, -2).Format(time.DateOnly)
	for _, test := range []struct {
		script string
		status int
		log    string
	}{
		{script: "exit 3", status: 3, log: "the job failed.* period=" + day + " status=3\n$"},
		{script: "kill -KILL $$", status: 137, log: "the job failed.* period=" + day + " signal=killed\n$"},
		{script: "true", status: 0, log: "^$"},
	} {
		once := masters.command(t, "once", "-period", "day", "-for", day, "-wait", "1m", "settle", "sh", "-c", test.script)
		require.Equal(t, test.status, once.run())
		assert.Regexp(t, test.log, once.errors())

		run := masters.command(t, "run", "-wait", "1m", "lock", "sh", "-c", test.script)
		require.Equal(t, test.status, run.run())
		assert.Empty(t, run.errors(), "run is as silent as flock")
	}
}

func TestQuietDoesNotHideWhyAPeriodHasFailed(t *testing.T) {
	day := time.Now().UTC().AddDate(0, 0, -2).Format(time.DateOnly)
	once := start(t).command(t, "once", "-q", "-period", "day", "-for", day, "-wait", "1m", "settle", "sh", "-c", "exit 3")
	require.Equal(t, 3, once.run())
	assert.Regexp(t, "the job failed.* period="+day+" status=3\n$", once.errors())
}

func TestOnlyABackfillWarnsThatItsPeriodIsSkipped(t *testing.T) {
	masters := start(t)
	now := time.Now().UTC()
	today := now.Format(time.DateOnly)
	offset := time.Duration(now.Hour()-12) * time.Hour // keeps the test in the middle of a period
	logOf := func(command string, args ...string) string {
		c := masters.command(t, append([]string{command, "-period", "day", "-offset", offset.String()}, args...)...)
		require.Zero(t, c.run())
		return c.errors()
	}
	logOf("skip", "-for", today, "-reason", "bad run", "settle")

	assert.Empty(t, logOf("once", "settle", "false"))
	assert.Regexp(t, "does not run.*bad run.*unlock 'settle#done:"+today, logOf("once", "-for", today, "settle", "false"))
}

func TestAWaitingCommandNamesTheNodesThatLeaveNoQuorum(t *testing.T) {
	for _, line := range []string{"run", "once -period day -skew 0"} {
		masters := start(t)
		failing := masters[1:]
		for _, s := range failing {
			require.NoError(t, s.Kill())
		}
		c := masters.command(t, strings.Fields(line+" -wait 1h settle true")...).start()
		c.awaitOutageOf(failing)

		require.NoError(t, failing[0].Restart(false))
		assert.Zero(t, c.end())
		assert.Equal(t, 1, strings.Count(c.errors(), "no quorum"), line)
	}
}

func TestAWaitingSkipNamesTheNodesThatLeaveNoQuorum(t *testing.T) {
	masters := start(t)
	masters.command(t, "run", "settle", "sh", "-c", "echo runs; exec sleep 600").start().awaitJob(t)
	skip := masters.command(t, strings.Fields("skip -period day -for tomorrow -reason audit -wait 1h settle")...).start()
	eventually(t, "skip waits for the lock", func() bool { return masters.hasWaiter(t) })

	for _, s := range masters {
		require.NoError(t, s.Kill())
	}
	skip.awaitOutageOf(masters)
}

func TestARefusedLoginIsNotLoggedAsAnOutageToWaitFor(t *testing.T) {
	masters := start(t)
	for _, s := range masters {
		_, err := s.Do("CONFIG", "SET", "requirepass", "secret")
		require.NoError(t, err)
	}
	for _, line := range []string{"run", "once -period day -skew 0"} {
		c := masters.command(t, strings.Fields(line+" -wait 1h settle true")...)
		assert.Equal(t, 77, c.run())
		assert.NotContains(t, c.errors(), "waiting for the nodes")
	}
}

// awaitOutageOf waits for the warning about an outage, and checks that it names the failing nodes.
func (c *call) awaitOutageOf(failing fleet) {
	c.t.Helper()
	warning := regexp.MustCompile(`WARN.*no quorum; waiting for the nodes.*\n`)
	eventually(c.t, "the outage is logged", func() bool { return warning.MatchString(c.errors()) })

	named := 0
	for _, s := range failing {
		if strings.Contains(warning.FindString(c.errors()), s.Addr()) {
			named++
		}
	}
	assert.GreaterOrEqual(c.t, named, 2, "a round ends when two of three nodes have failed")
}
