//go:build linux

package run

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

// longSchedules returns the common schedules whose periods are a day or longer.
func longSchedules(t *testing.T) recipe.Crontab {
	crontab := recipe.Schedules(t, "Daily", "Weekdays", "Weekly", "Monthly", "Yesterday's data", "No overlap", "Twice a day")
	require.Equal(t, recipe.CommonSchedules(t).Hourly, crontab.Hourly, "a heading is missing")
	return crontab
}

// An expectation is what docs/schedules.md says about one job of longSchedules.
type expectation struct {
	job, program string
	hour         int // in Berlin
	isDue        func(day time.Time) bool
	period       func(day time.Time) string
}

func everyDay(time.Time) bool { return true }
func isWeekday(day time.Time) bool {
	return day.Weekday() != time.Saturday && day.Weekday() != time.Sunday
}
func isWednesday(day time.Time) bool    { return day.Weekday() == time.Wednesday }
func isFirstOfMonth(day time.Time) bool { return day.Day() == 1 }

func dateOf(day time.Time) string     { return day.Format(time.DateOnly) }
func dateBefore(day time.Time) string { return dateOf(day.AddDate(0, 0, -1)) }
func monthOf(day time.Time) string    { return day.Format("2006-01") }

func weekOf(day time.Time) string {
	year, week := day.ISOWeek()
	return fmt.Sprintf("%d-W%02d", year, week)
}

var expectations = []expectation{
	{"backup", "backup", 2, everyDay, dateOf},
	{"report", "report", 7, isWeekday, dateOf},
	{"sync-am", "sync", 9, everyDay, dateOf},
	{"sync-pm", "sync", 17, everyDay, dateOf},
	{"digest", "digest", 4, isWednesday, weekOf},
	{"invoice", "invoice", 6, isFirstOfMonth, monthOf},
	{"export", "export", 3, everyDay, dateBefore},
	{"import", "import", 1, everyDay, dateOf},
	{"vacuum", "vacuum", 1, everyDay, dateOf},
}

// inBerlin returns the start of a day of 2026 in Berlin.
func inBerlin(t *testing.T, month time.Month, day int) time.Time {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	return time.Date(2026, month, day, 0, 0, 0, 0, berlin)
}

func describeRun(program string, day time.Time, hour int, period string) string {
	return fmt.Sprintf("%s on %s at %02d:00 for %s", program, dateOf(day), hour, period)
}

// expectedRuns describes the runs from the day start until the day before end.
func expectedRuns(start, end time.Time) (runs []string) {
	for day := start; day.Before(end); day = day.AddDate(0, 0, 1) {
		for _, e := range expectations {
			hour := e.hour
			if hour == 2 && dateOf(day) == "2026-03-29" { // the clock jumps from 02:00 to 03:00
				hour = 3
			}
			if e.isDue(day) {
				runs = append(runs, describeRun(e.program, day, hour, e.period(day)))
			}
		}
	}
	return runs
}

// install runs the crontab during the day before start, because a new job runs at its first tick. It
// forgets those runs.
func (in *installation) install(start time.Time) {
	in.runCron(start.AddDate(0, 0, -1), start, func() {})
	in.runs = nil
}

func TestCommonSchedulesRunOnTheIntendedDaysWithoutAnAlert(t *testing.T) {
	spring := inBerlin(t, time.March, 29)
	autumn := inBerlin(t, time.October, 25)
	if sampling.Enabled() {
		assertSchedules(t, spring, spring, spring.AddDate(0, 0, 1))
		return
	}
	assertSchedules(t, spring, spring.AddDate(0, 0, -20), spring.AddDate(0, 0, 15))
	assertSchedules(t, autumn, autumn.AddDate(0, 0, -1), autumn.AddDate(0, 0, 2))
}

// assertSchedules checks every run from the day start until the day before end. The monitors
// take most of the test's time. They run every hour in the days next to the clock change, and
// otherwise every seventh hour, which reaches each hour of the day once a week.
func assertSchedules(t *testing.T, clockChange, start, end time.Time) {
	allHealthy := map[string]bool{}
	for _, e := range expectations {
		allHealthy[e.job] = true
	}
	simulateCrontab(t, longSchedules(t), func(in *installation) {
		in.install(start)
		in.runCron(start, end, func() {
			hours := int(time.Since(clockChange).Hours())
			if hours >= -24 && hours < 48 || hours%7 == 0 {
				require.Equal(in.t, allHealthy, in.health(), time.Now())
			}
		})

		var runs []string
		for _, r := range in.runs {
			started := r.started.In(start.Location())
			runs = append(runs, describeRun(r.program, started, started.Hour(), r.period))
		}
		assert.ElementsMatch(in.t, expectedRuns(start, end), runs)
		in.assertNoOverlap("import", "vacuum")
	})
}

// assertNoOverlap checks that at most one run of the two programs is in progress at any time.
func (in *installation) assertNoOverlap(a, b string) {
	var free time.Time
	for _, r := range in.runs {
		if r.program == a || r.program == b {
			assert.False(in.t, r.started.Before(free), "%s starts at %v, during another run", r.program, r.started)
			free = r.started.Add(in.programTime)
		}
	}
}

// Both names of the job that runs twice a day are due at the first tick.
func TestCommonSchedulesDoNotOverlapWhenTheyAreInstalled(t *testing.T) {
	start := inBerlin(t, time.April, 1)
	simulateCrontab(t, longSchedules(t), func(in *installation) {
		in.runCron(start, start.Add(time.Hour), func() {})
		require.Len(in.t, in.runs, len(expectations))
		in.assertNoOverlap("sync", "sync")
	})
}

// April 1 is a Wednesday, so every job is due. No host starts a job in the 24 hours from its time.
func TestTheMonitorsOfCommonSchedulesAlertIfARunIsMissing(t *testing.T) {
	day := inBerlin(t, time.April, 1)
	due := map[string]time.Time{}
	for _, e := range expectations {
		due[e.job] = day.Add(time.Duration(e.hour) * time.Hour)
	}
	simulateCrontab(t, longSchedules(t), func(in *installation) {
		in.install(day)
		in.isDropped = func(job string) bool {
			late := time.Since(due[job])
			return late >= 0 && late < 24*time.Hour
		}
		in.runCron(day, day.Add(43*time.Hour), func() { // until the last job has run again
			health := in.health()
			require.Len(in.t, health, len(expectations))
			for job, isHealthy := range health {
				switch late := time.Since(due[job]); {
				case late < 3*time.Hour, late > 25*time.Hour:
					assert.True(in.t, isHealthy, "%s, %v after its time", job, late)
				case late > 5*time.Hour && late < 24*time.Hour: // the deadlines are 3 to 5 hours after that time
					assert.False(in.t, isHealthy, "%s, %v after its time", job, late)
				}
			}
		})
	})
}

func TestShortSchedulesRunOncePerPeriodAndAlertIfARunIsMissing(t *testing.T) {
	for _, c := range []struct {
		heading, job   string
		period, within time.Duration
	}{
		{heading: "Every five minutes", job: "poll", period: 5 * time.Minute, within: 5 * time.Minute},
		{heading: "Hourly", job: "rollup", period: time.Hour, within: 20 * time.Minute},
	} {
		t.Run(c.heading, func(t *testing.T) {
			const periods = 3
			start := january(1, "23:00:00")
			end := start.Add(periods * c.period)

			simulateCrontab(t, recipe.Schedules(t, c.heading), func(in *installation) {
				in.isDropped = func(string) bool { return !time.Now().Before(end) }
				in.runCron(start, end.Add(2*c.within), func() {
					isOverdue := time.Since(end) > c.within
					assert.Equal(in.t, map[string]bool{c.job: !isOverdue}, in.health(), time.Now())
				})

				require.Len(in.t, in.runs, periods)
				for i, r := range in.runs {
					due := start.Add(time.Duration(i) * c.period)
					assert.Equal(in.t, due.Format(time.RFC3339), r.period)
					assert.WithinDuration(in.t, due, r.started, time.Minute)
				}
			})
		})
	}
}

// An installation may still have lines that take the shared lock inside "redlock once". They lock in
// the opposite order, so only the short -wait of the current lines ends a deadlock.
func TestSharedLocksWorkBesideLinesWithTheOppositeOrder(t *testing.T) {
	crontab := recipe.Schedules(t, "No overlap")
	for _, job := range []string{"import", "vacuum"} {
		crontab.Hourly = append(crontab.Hourly, fmt.Sprintf(
			"redlock once -period day -tz Europe/Berlin -offset 1h -wait 55m -timeout 4h %s "+
				"redlock run -wait forever -fail-interrupted database /opt/%[1]s/run", job))
	}

	tick := inBerlin(t, time.April, 1).Add(time.Hour)
	simulateCrontab(t, crontab, func(in *installation) {
		in.mayBeHeld = true
		in.runCron(tick, tick.Add(2*time.Hour), func() {})

		require.Len(in.t, in.runs, 2)
		assert.NotEqual(in.t, in.runs[0].program, in.runs[1].program)
		in.assertNoOverlap("import", "vacuum")
		longestDelay := 2 * cronHosts * (2*time.Minute + time.Second) // for each job and changed host
		assert.WithinDuration(in.t, tick, in.runs[1].started, in.programTime+longestDelay)
	})
}

func TestSinceKeepsTheMonthlyScheduleFromRunningWhenItIsInstalled(t *testing.T) {
	advice := regexp.MustCompile("`(-period month -since 2026-07-01)`").FindStringSubmatch(recipe.File(t, recipe.SchedulesPage))
	require.NotNil(t, advice)
	crontab := recipe.Schedules(t, "Monthly")
	crontab.Hourly[0] = strings.Replace(crontab.Hourly[0], "-period month", advice[1], 1)
	crontab.Minutely[0] = strings.Replace(crontab.Minutely[0], "-period month", advice[1], 1)

	installed := inBerlin(t, time.June, 30).Add(20 * time.Hour)
	simulateCrontab(t, crontab, func(in *installation) {
		in.runCron(installed, installed.Add(15*time.Hour), func() {
			assert.Equal(in.t, map[string]bool{"invoice": true}, in.health(), time.Now())
		})
		require.Len(in.t, in.runs, 1)
		assert.Equal(in.t, "2026-07", in.runs[0].period)
		assert.WithinDuration(in.t, installed.Add(10*time.Hour), in.runs[0].started, time.Minute)
	})
}

// The manual moves a daily job from 17:00 to 09:00.
func TestMovingADailyJobToAnEarlierHour(t *testing.T) {
	const before, after = "-period day -offset 17h", "-period day -offset 9h"
	simulate(t, func(c *cluster) {
		require.True(c.t, c.at(january(1, "17:00:00"), before, fate{}).ran)
		assert.False(c.t, c.at(january(1, "18:00:00"), after, fate{}).ran, "after the day's run")
		assert.False(c.t, c.at(january(2, "12:00:00"), after+" -since 2026-01-03", fate{}).ran, "at noon, with -since")
		assert.True(c.t, c.at(january(2, "12:01:00"), after, fate{}).ran, "at noon")
	})
}

// The hosts wait for each other, so each of them uses one attempt per tick.
func TestTheDocumentedAttemptLimitLastsForThreeTicks(t *testing.T) {
	advice := regexp.MustCompile("`(-max-attempts \\d+)` lets three hosts try at three hourly ticks")
	limit := advice.FindStringSubmatch(recipe.File(t, "docs/once.md"))
	require.NotNil(t, limit)
	simulate(t, func(c *cluster) {
		for hour, want := range []int{3, 3, 3, 0} {
			tick := january(1, "02:00:00").Add(time.Duration(hour) * time.Hour)
			var hosts []<-chan result
			for range 3 {
				hosts = append(hosts, c.start(tick, "-period day -offset 2h -wait 55m "+limit[1], fate{fails: true}))
			}
			starts := 0
			for _, host := range hosts {
				if (<-host).ran {
					starts++
				}
			}
			assert.Equal(c.t, want, starts, tick)
		}
	})
}

func TestSinceKeepsANewOffsetFromRepeatingAnHour(t *testing.T) {
	simulate(t, func(c *cluster) {
		require.True(c.t, c.at(january(1, "10:00:00"), "-period hour", fate{}).ran)
		const moved = "-period hour -offset 30m -since 2026-01-01T11:30:00Z"
		assert.False(c.t, c.at(january(1, "10:30:00"), moved, fate{}).ran)
		assert.True(c.t, c.at(january(1, "10:31:00"), "-period hour -offset 30m", fate{}).ran, "without -since")
		assert.True(c.t, c.at(january(1, "11:30:00"), moved, fate{}).ran)
	})
}
