//go:build unix

package status_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(content)
}

func TestMonitorsThatShareAFileKeepEachOthersJobs(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	file := filepath.Join(t.TempDir(), "jobs.prom")
	names := []string{"settle", "backup", `a",prefix="`}

	var monitors sync.WaitGroup
	for _, name := range names {
		monitors.Go(func() { d.Run(1, "status -q "+d.Schedule(), "-metrics-file", file, name) })
	}
	monitors.Wait()
	d.Succeed(fleettest.Call{Job: "settle"})
	d.Run(0, "status -q "+d.Schedule(), "-metrics-file", file, "settle")

	metrics := readFile(t, file)
	assert.Contains(t, metrics, `redlock_job_healthy{lock="settle",prefix=""} 1`)
	assert.Contains(t, metrics, `redlock_job_healthy{lock="backup",prefix=""} 0`)
	assert.Equal(t, len(names), strings.Count(metrics, "\nredlock_job_state{"), "each job has only its latest state")
	assert.Equal(t, len(names)*len(d.Nodes), strings.Count(metrics, "\nredlock_job_node_up{"))
	assert.Equal(t, 4, strings.Count(metrics, "# TYPE "))
}

func TestAFileKeepsAJobForAnHourAfterItsLastCheck(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	file := filepath.Join(t.TempDir(), "jobs.prom")
	var old strings.Builder
	for name, age := range map[string]time.Duration{"recent": 30 * time.Minute, "retired": 61 * time.Minute} {
		fmt.Fprintf(&old, "redlock_job_healthy{lock=%q,prefix=\"\"} 1\n", name)
		fmt.Fprintf(&old, "redlock_job_checked_timestamp_seconds{lock=%q,prefix=\"\"} %d\n", name, time.Now().Add(-age).Unix())
	}
	require.NoError(t, os.WriteFile(file, []byte(old.String()), 0o600))

	d.Run(1, "status -q -metrics-file", file, "settle")
	assert.Equal(t, 2, strings.Count(readFile(t, file), `lock="recent"`))
	assert.NotContains(t, readFile(t, file), "retired")
}

func TestAMonitorKeepsTheMetricsOfOtherCommands(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	file := filepath.Join(t.TempDir(), "jobs.prom")
	const ofRun = "# HELP redlock_run_exit_status Exit status.\n# TYPE redlock_run_exit_status gauge\nredlock_run_exit_status{lock=\"a\"} 0\n"
	require.NoError(t, os.WriteFile(file, []byte(ofRun), 0o600))

	for range 2 {
		d.Run(1, "status -q -metrics-file", file, "settle")
	}
	assert.Equal(t, 1, strings.Count(readFile(t, file), ofRun))
}

func TestAMonitorWithoutNamesReportsAnOutage(t *testing.T) {
	t.Parallel()
	d, otherNodes := fleettest.StartDaily(t), fleettest.StartDaily(t)
	file := filepath.Join(t.TempDir(), "jobs.prom")
	monitor := func(d *fleettest.Daily, prefix, job string) {
		d.Prefix = prefix
		d.Succeed(fleettest.Call{Job: job})
		d.Run(0, "status -q -metrics-file", file)
	}
	monitor(otherNodes, "a:", "backup")
	monitor(d, "b:", "export")
	monitor(d, "a:", "settle")

	d.Nodes[0].Stop()
	d.Nodes[1].Stop()
	for range 2 { // the second check has only the first one's output
		d.Run(69, "status -q -metrics-file", file)

		metrics := readFile(t, file)
		assert.Contains(t, metrics, `redlock_job_healthy{lock="settle",prefix="a:"} 0`)
		assert.Contains(t, metrics, `redlock_job_state{lock="settle",prefix="a:",state="unknown"} 1`)
		for i, up := range []int{0, 0, 1} {
			assert.Contains(t, metrics, fmt.Sprintf(`redlock_job_node_up{lock="settle",prefix="a:",node=%q} %d`, d.Nodes[i].Addr(), up))
		}
		assert.Contains(t, metrics, `redlock_job_healthy{lock="backup",prefix="a:"} 1`)
		assert.Contains(t, metrics, `redlock_job_healthy{lock="export",prefix="b:"} 1`)
	}

	missing := filepath.Join(t.TempDir(), "jobs.prom")
	d.Run(69, "status -q -metrics-file", missing)
	assert.NoFileExists(t, missing)
}

func TestGoAndStatusGiveTheSameVerdictOnEveryHistory(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	events := map[string]func(fleettest.Call){"nothing": func(fleettest.Call) {}, "done": d.Succeed, "failed": d.Fail, "crashed": d.Crash}
	var names []string
	for previous, yesterday := range events {
		for current, today := range events {
			name := previous + "-" + current
			yesterday(fleettest.Call{Job: name, For: "previous"})
			today(fleettest.Call{Job: name})
			names = append(names, name)
		}
		name := previous + "-running"
		yesterday(fleettest.Call{Job: name, For: "previous"})
		d.StartJob(fleettest.Call{Job: name})
		names = append(names, name)
	}

	// Only the nodes know that this job is paused.
	paused := d.Calendar
	paused.Since = d.Began.AddDate(0, 0, 3)
	require.False(t, d.Try(fleettest.Call{Job: "paused", Calendar: paused}))
	names = append(names, "paused")
	slices.Sort(names)

	limits := []time.Duration{0, time.Hour, 20 * time.Hour, 40 * time.Hour}
	for i, within := range limits {
		// A quick run checks each history with only one of the limits.
		var checked []string
		for j, name := range names {
			if !sampling.Quick() || j%len(limits) == i {
				checked = append(checked, name)
			}
		}

		flag := ""
		if within > 0 {
			flag = "-within " + within.String()
		}
		report := d.Status(1, d.Schedule()+" "+flag, checked...)
		for _, name := range checked {
			health := d.Health(fleettest.Call{Job: name}, within)
			assert.Equal(t, report.Jobs[name].Health == "ok", health.OK, "%s %s", name, flag)
			assert.Equal(t, report.Jobs[name].Problem, health.Problem, "%s %s", name, flag)

			state := regexp.MustCompile(`redlock_job_state\{lock="` + name + `",prefix="",state="(\w+)"`).FindStringSubmatch(report.Metrics)
			assert.Equal(t, strings.TrimSuffix(state[1], "none"), string(health.Status.State), "%s %s", name, flag)
		}
	}
}
