//go:build unix

package status_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/internal/tools/duration"
)

func TestAJobThatHangsStaysFailingAndItsHolderIsNamed(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	for _, daysAgo := range []int{1, 30} {
		name := fmt.Sprint("job", daysAgo)
		d.StartJob(fleettest.Call{Job: name, Owner: "web-1", For: d.ID(-daysAgo)})
		for _, flags := range []string{"", d.Schedule()} {
			report := d.Status(1, "-within 20h "+flags, name) // the current period is not late yet
			assert.Equal(t, "web-1", report.Jobs[name].Holder)
			assert.Equal(t, d.ID(-daysAgo), report.Jobs[name].HolderPeriod)
			assert.Contains(t, report.Stderr, "; the lock is held by web-1 for period "+d.ID(-daysAgo))
		}
	}
	assert.Empty(t, d.Status(0, "", "job1").Jobs["job1"].Holder, "without -within, a run may last a whole period")
}

func TestAJobThatKeepsFailingIsNotHealthyWhileARunOutlastsItsPeriod(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Fail(fleettest.Call{Job: "failing", For: d.ID(-2)})
	d.StartJob(fleettest.Call{Job: "failing", For: d.ID(-1)})
	d.Succeed(fleettest.Call{Job: "late", For: d.ID(-2)})
	d.StartJob(fleettest.Call{Job: "late", For: d.ID(-1)})

	for _, flags := range []string{"", "-q", "-q " + d.Schedule()} {
		assert.Contains(t, d.Run(1, "status "+flags+" failing").Stderr, "period "+d.ID(-2)+" has failed")
		d.Run(0, "status "+flags+" late")
	}
}

func TestWithinMayBeLongerThanThePeriod(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: d.ID(-12)})
	for _, flags := range []string{"-q job", "job", "", "-q " + d.Schedule() + " job"} {
		assert.Empty(t, d.Run(0, "status -within 12d "+flags).Stderr)
		d.Run(1, "status -within 11d "+flags)
	}
	assert.Contains(t, d.Run(0, "status -q -within 101d job").Stderr, "warning: job: -within")
}

func TestAMonitorWithTheScheduleListsTheSkipsOfTheNextTenPeriods(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	for _, days := range []int{1, 10, 11} {
		d.Run(0, "skip -reason holiday -for", d.ID(days), "job")
	}
	all := d.RequireStates(0, "job", "skipped skipped skipped done")
	assert.Equal(t, all[1:], d.Status(0, d.Schedule(), "job").Jobs["job"].Periods)
}

// callWithSince makes a host call a job that is first due in the given number of days.
func callWithSince(t *testing.T, d *fleettest.Daily, job string, days int) {
	t.Helper()
	calendar := d.Calendar
	calendar.Since = calendar.At(d.Began.AddDate(0, 0, days)).Start
	d.AwaitNextMillisecond()
	require.False(t, d.Try(fleettest.Call{Job: job, Calendar: calendar}))
}

func TestAMonitorWithoutSinceUsesTheValueInTheAttemptsThatItReads(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	callWithSince(t, d, "new", 10)
	d.Succeed(fleettest.Call{Job: "paused", For: d.ID(-5)})
	callWithSince(t, d, "paused", 2)
	d.AwaitNextMillisecond()
	d.Succeed(fleettest.Call{Job: "paused", For: d.ID(-7)}) // a backfill without Since
	callWithSince(t, d, "resumed", 2)
	d.AwaitNextMillisecond()
	d.Succeed(fleettest.Call{Job: "resumed", For: d.ID(-5)}) // this host has no Since

	for job, want := range map[string]int{"new": 0, "paused": 0, "resumed": 1} {
		assert.Equal(t, d.Status(want, "-within 1h", job).Jobs, d.Status(want, "-within 1h "+d.Schedule(), job).Jobs, job)
		d.Run(want, "status -q -within 1h "+d.Schedule(), job)
	}
}

func TestAJobIsFirstDueAtTheStartOfAPeriod(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	start := d.Calendar.At(d.Began.AddDate(0, 0, 3)).Start
	since := start.Add(-time.Hour).Format(time.RFC3339)

	shown := d.Run(0, "status "+d.Schedule(), "-since", since, "new").Stdout
	assert.Contains(t, shown, "first due "+start.Format(time.RFC3339))
}

func TestSinceOverridesTheStoredValue(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	callWithSince(t, d, "distant", 11)
	d.Run(1, "status "+d.Schedule(), "distant")
	firstDue := d.Calendar.At(d.Began.AddDate(0, 0, 11)).Start.Format(time.RFC3339)
	assert.Contains(t, d.Run(0, "status "+d.Schedule(), "-since", d.ID(11), "distant").Stdout, "first due "+firstDue)

	callWithSince(t, d, "near", 1)
	d.Run(1, "status "+d.Schedule(), "-since", d.ID(0), "near")

	assert.Contains(t, d.Run(64, "status -since", d.ID(0), "near").Stderr, "needs -period")
	assert.Contains(t, d.Run(64, "status -period day -since soon near").Stderr, "is not a fixed time")
}

func TestAMonitorIgnoresTheSinceOfAnotherSchedule(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: d.ID(-5)})
	d.AwaitNextMillisecond()
	everyOtherDay := period.Calendar{Length: 2 * period.Day, Zone: time.UTC, Since: d.Began.AddDate(0, 0, 2)}
	require.False(t, d.Try(fleettest.Call{Job: "job", Calendar: everyOtherDay}))
	d.Run(1, "status "+d.Schedule(), "job")
}

func TestStatusReportsALostNodeWithoutFailing(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[1].Stop()
	lost := d.Nodes[1].Addr()
	for _, flags := range []string{"", d.Schedule()} {
		assert.Regexp(t, "^redlock: warning: node "+lost+" has failed: .*refused\n$", d.Run(0, "status -q "+flags, "job").Stderr)

		report := d.Status(0, flags, "job")
		require.Len(t, report.Nodes, len(d.Nodes))
		for i, up := range []int{1, 0, 1} {
			n := report.Nodes[i]
			assert.Equal(t, d.Nodes[i].Addr(), n.Node)
			assert.Equal(t, up == 1, n.Up)
			assert.Equal(t, up == 1, n.Error == "")
			assert.Contains(t, report.Metrics, fmt.Sprintf("redlock_job_node_up{lock=\"job\",prefix=\"\",node=%q} %d\n", n.Node, up))
		}
	}
}

func TestAKeyOfAnotherTypeIsNoFailureOfItsNode(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[0].Do("LPUSH", "job#done:"+d.ID(1), "another program's data")
	assert.Zero(t, d.Run(0, "status -q "+d.Schedule(), "job"))
}

func TestNoCommandCountsANodeTwice(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[1].Stop()
	nodes := fmt.Sprintf("unix://%s,unix://%[1]s,unix://%s", d.Nodes[0].Addr(), d.Nodes[1].Addr())
	for _, args := range [][]string{
		{"status"}, {"status", "-period", "day", "job"}, {"skip", "-for", "next", "-reason", "a test", "job"},
		{"forget", "job"}, {"inspect", "job"}, {"unlock", "job"}, {"repair"}, {"plan", "-job", "1m"},
	} {
		status, _, errs := apptest.Run(append(args, "-nodes", nodes)...)
		assert.Equal(t, 64, status, args)
		assert.Contains(t, errs, "is the same server as", args)
	}
}

func TestTooManyNodesAreAUsageError(t *testing.T) {
	t.Parallel()
	var flags []string
	for i := range 65 {
		flags = append(flags, "-nodes", fmt.Sprintf("unix://%s/node%d", t.TempDir(), i))
	}
	for _, command := range [][]string{{"status", "job"}, {"forget", "job"}, {"doctor"}} {
		status, _, errs := apptest.Run(append(command, flags...)...)
		assert.Equal(t, 64, status, command)
		assert.Contains(t, errs, "too many nodes", command)
	}
}

func TestAMonitorWithAnotherScheduleNamesTheFlagsOfTheJob(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	ownFlags := fmt.Sprintf("-period day -tz UTC -offset %s", duration.Format(d.Calendar.Offset))

	for _, other := range []string{
		fmt.Sprintf("-period day -offset %v", d.Calendar.Offset+time.Hour),
		d.Schedule() + " -tz Europe/Berlin",
	} {
		for _, quiet := range []string{"", "-q "} {
			assert.Regexp(t, "^redlock: warning: job: .* pass "+ownFlags+"\n$", d.Run(0, "status "+quiet+other, "job").Stderr)
		}
	}
	for _, same := range []string{"", ownFlags, d.Schedule() + " -tz Etc/UTC", d.Schedule() + " -since " + d.ID(-3)} {
		assert.Empty(t, d.Run(0, "status "+same, "job").Stderr, same)
	}
}

func TestAMonitorWithAnotherLengthNamesTheFlagsOfTheJob(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	everyOtherDay := period.Calendar{Length: 2 * period.Day, Zone: time.UTC}
	d.Succeed(fleettest.Call{Job: "job", Calendar: everyOtherDay, For: d.Began.AddDate(0, 0, -5).Format(time.RFC3339)})
	assert.Contains(t, d.Run(1, "status -q "+d.Schedule(), "job").Stderr, "pass -period 48h -tz UTC -offset 0s\n")
}

// Another offset changes the IDs of hours, so the monitor cannot find the job's schedule.
func TestAMonitorThatFindsNoRunSuspectsItsFlags(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", Calendar: period.Calendar{Length: period.Hour, Zone: time.UTC}})
	for _, within := range []string{"", "-within 1ms"} {
		said := d.Run(1, "status -q -period hour -offset 30m "+within, "job").Stderr
		assert.Equal(t, 1, strings.Count(said, "check the name, the prefix, the schedule"), said)
	}
}

func TestTheWarningAboutAChangedScheduleEndsWithTheNextRun(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	former := d.Calendar
	former.Offset += time.Hour
	d.Succeed(fleettest.Call{Job: "job", Calendar: former, For: d.ID(-1)})
	assert.Contains(t, d.Run(0, "status -q "+d.Schedule(), "job").Stderr, "another schedule")

	d.AwaitNextMillisecond()
	d.Succeed(fleettest.Call{Job: "job"})
	assert.Empty(t, d.Run(0, "status -q "+d.Schedule(), "job").Stderr)
}

func TestJSONIsPrintedWithQuiet(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: d.ID(-5)})
	d.Succeed(fleettest.Call{Job: "job"})
	assert.Equal(t, d.Status(0, "", "job").Jobs, d.Status(0, "-q", "job").Jobs)
	assert.JSONEq(t, d.Run(0, "inspect -json lock").Stdout, d.Run(0, "inspect -q -json lock").Stdout)
}

func TestJSONListsTheNodesInAnOutage(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[0].Stop()
	d.Nodes[1].Stop()

	said := d.Run(69, "status -json")
	var report struct {
		Jobs  []fleettest.JobStatus
		Nodes []fleettest.NodeStatus
	}
	require.NoError(t, json.Unmarshal([]byte(said.Stdout), &report))
	assert.Nil(t, report.Jobs)
	require.Len(t, report.Nodes, 3)
	assert.Equal(t, []bool{false, false, true}, []bool{report.Nodes[0].Up, report.Nodes[1].Up, report.Nodes[2].Up})
	assert.NotContains(t, said.Stderr, "no job has a record")
}
