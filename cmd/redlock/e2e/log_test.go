package e2e_test

import (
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
