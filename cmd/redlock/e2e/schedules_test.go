package e2e_test

import (
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// An entry is a line of "Common schedules" that runs a job.
type entry struct {
	job     string // the name that the line passes to redlock once
	program string // the path of the job's program
	command string
	period  string // the value of -for in command
}

var (
	loggedEntry  = regexp.MustCompile(`^(.*) 2>&1 \| logger -t (\S+)$`)
	programOfJob = regexp.MustCompile(`/opt/\w+/run`)
)

// recentMonday returns a Monday that is 6 to 12 days ago.
func recentMonday() time.Time {
	now := time.Now().UTC()
	return now.AddDate(0, 0, -6-int(now.Weekday()))
}

// entriesOf returns the hourly entries of a crontab, without the pipe to logger. Each of them runs for
// a recent Monday, so that the job is due and the test can cross the end of a period.
func entriesOf(t *testing.T, crontab recipe.Crontab) (entries []entry) {
	t.Helper()
	monday := recentMonday().Format(time.DateOnly) + "T20:00:00Z"
	for _, line := range crontab.Hourly {
		parts := loggedEntry.FindStringSubmatch(line)
		require.NotNil(t, parts, line)
		entries = append(entries, entry{
			job:     parts[2],
			program: programOfJob.FindString(line),
			command: "exec " + strings.Replace(parts[1], "redlock once", "redlock once -for "+monday, 1),
			period:  monday,
		})
	}
	return entries
}

// periodPattern returns a regular expression for the period IDs of a job of the common schedules.
func periodPattern(job string) string {
	switch job {
	case "poll":
		return `\d{4}-\d\d-\d\dT\d\d:\d[05]:00Z`
	case "rollup":
		return `\d{4}-\d\d-\d\dT\d\d:00:00Z`
	case "digest":
		return `\d{4}-W\d\d`
	default: // a day or a month
		return `\d{4}-[\d-]+`
	}
}

// This test runs each entry once. The tests of package run check the days and hours in fake time.
func TestCommonSchedulesWorkInARealShell(t *testing.T) {
	h := startHost(t)
	metrics := h.runCrontab(recipe.CommonSchedules(t))
	jobs := strings.Fields("poll rollup backup report digest sync-am sync-pm invoice export import vacuum")
	assert.Len(t, healthyJob.FindAllString(metrics, -1), len(jobs))
	for _, job := range jobs {
		if job != "report" { // today may be a day off; see the next test
			program, _, _ := strings.Cut(job, "-")
			assert.Regexp(t, `^`+program+` `+periodPattern(job)+`\n$`, h.journal(job))
		}
	}
	assert.Empty(t, h.journal("redlock"))

	// node_exporter rejects a series that two files have.
	series := map[string]bool{}
	for _, name := range regexp.MustCompile(`(?m)^redlock_\S+`).FindAllString(metrics, -1) {
		assert.False(t, series[name], "%s is in two files", name)
		series[name] = true
	}
}

func TestTheWeekdayScheduleWorksInARealShell(t *testing.T) {
	h := startHost(t)
	entry := recipe.Schedules(t, "Weekdays").Hourly[0]
	monday := recentMonday()
	sunday := monday.AddDate(0, 0, -1)
	for _, day := range []time.Time{sunday, monday} {
		h.run(0, strings.Replace(entry, "redlock once", "redlock once -for "+day.Format(time.DateOnly), 1))
	}
	assert.Equal(t, "report "+monday.Format(time.DateOnly)+"\n", h.journal("report"))
}

func TestCommonSchedulesPassTheFencingTokenToTheJob(t *testing.T) {
	h := startHost(t)
	for _, e := range entriesOf(t, recipe.CommonSchedules(t)) {
		h.write(e.program, "#!/bin/sh\necho $REDLOCK_NAME $REDLOCK_FENCE")
		command := strings.Replace(e.command, "redlock once", "redlock once -fencing", 1)
		assert.Regexp(t, `^`+e.job+` \d{16}\n$`, h.run(0, command))
	}
}

func init() { reexec.Register("linger", linger) }

// linger is a job that prints each SIGTERM. It exits 100 ms after the last SIGTERM.
func linger(string) int {
	terminated := make(chan os.Signal, 16)
	signal.Notify(terminated, syscall.SIGTERM)
	for <-terminated; ; {
		fmt.Println("SIGTERM")
		select {
		case <-terminated:
		case <-time.After(100 * time.Millisecond):
			return 0
		}
	}
}

func TestTheTimeoutOfCommonSchedulesSendsOneSIGTERM(t *testing.T) {
	h := startHost(t)
	for _, e := range entriesOf(t, recipe.CommonSchedules(t)) {
		h.write(e.program, "#!/bin/sh\nexec '"+strings.Join(role(t, "linger", ""), "' '")+"'")
		require.Contains(t, e.command, "-timeout 2h")

		// On a slow machine, the signal can kill the job before it has a handler. It then prints nothing.
		var said string
		for timeout := 200 * time.Millisecond; !strings.Contains(said, "SIGTERM") && timeout < limit; timeout *= 2 {
			said = h.run(124, strings.Replace(e.command, "-timeout 2h", "-grace 1m -timeout "+timeout.String(), 1))
		}
		assert.Equal(t, 1, strings.Count(said, "SIGTERM\n"), "%s: %s", e.job, said)
	}
}
