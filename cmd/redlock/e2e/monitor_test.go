package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// statusArgs returns the example's status arguments, with the metrics file in a temporary
// directory.
func (s scheduler) statusArgs(t *testing.T) (args []string, file string) {
	t.Helper()
	args = slices.Clone(s.status)
	i := slices.Index(args, "-metrics-file") + 1
	require.Equal(t, ".prom", filepath.Ext(args[i]), "node_exporter ignores other files")
	args[i] = filepath.Join(t.TempDir(), filepath.Base(args[i]))
	return args, args[i]
}

// assertStatus runs the example's status command, and checks that its metrics fire
// RedlockJobOverdue unless the exit status is 0.
func (d *deployment) assertStatus(want int) {
	d.t.Helper()
	args, file := d.statusArgs(d.t)
	require.Equal(d.t, want, d.masters.command(d.t, args...).run())
	if want != 0 {
		assert.Contains(d.t, strings.Fields(setting(d.t, "status.service", `SuccessExitStatus=(.*)`)), strconv.Itoa(want))
	}
	var firing []string
	if want != 0 {
		firing = []string{"settle"}
	}
	d.t.Run("alert", func(t *testing.T) { assertAlerts(t, read(t, file), firing...) })
}

// assertAlerts checks for which jobs the alert fires if "redlock status" keeps writing the same
// metrics for 20 minutes.
func assertAlerts(t *testing.T, metrics string, jobs ...string) {
	t.Helper()
	var want []string
	for _, job := range jobs {
		want = append(want, fmt.Sprintf("{name=%q}", job))
	}
	assertQuery(t, `count by (name) (ALERTS{alertname="RedlockJobOverdue", alertstate="firing"})`, want, metrics)
}

// assertQuery gives promtool each of the metrics files for 20 minutes. At the end, the query must
// return the value 1 for exactly the given label sets.
func assertQuery(t *testing.T, query string, labelSets []string, files ...string) {
	t.Helper()
	promtool, err := exec.LookPath("promtool")
	testbed.Need(t, "promtool", err)
	rules, err := filepath.Abs("../../../docs/alerts.yaml")
	require.NoError(t, err)

	const minutes = 20
	values := map[string][]string{} // by series, with one value per minute
	for i, metrics := range files {
		samples := regexp.MustCompile(`(?m)^(redlock_.*) (\S+)$`).FindAllStringSubmatch(metrics, -1)
		require.NotEmpty(t, samples)
		for _, sample := range samples {
			name, value := sample[1], sample[2]
			if values[name] == nil {
				values[name] = slices.Repeat([]string{"_"}, minutes*len(files))
			}
			for minute := i * minutes; minute < (i+1)*minutes; minute++ {
				if strings.HasPrefix(name, "redlock_job_checked_timestamp_seconds") {
					value = strconv.Itoa(60 * minute) // promtool's clock starts at 0
				}
				values[name][minute] = value
			}
		}
	}
	var series, want string
	for name, all := range values {
		series += fmt.Sprintf("{series: %q, values: %q}, ", name, strings.Join(all, " "))
	}
	for _, labels := range labelSets {
		want += fmt.Sprintf("{labels: %q, value: 1}, ", labels)
	}
	test := fmt.Sprintf(`
rule_files: [%q]
tests:
  - interval: 1m
    input_series: [%s]
    promql_expr_test:
      - expr: %q
        eval_time: %dm
        exp_samples: [%s]
`, rules, series, query, minutes*len(files), want)
	file := filepath.Join(t.TempDir(), "test.yaml")
	require.NoError(t, os.WriteFile(file, []byte(test), 0o600))
	output, err := exec.Command(promtool, "test", "rules", file).CombinedOutput()
	assert.NoError(t, err, string(output))
}

func TestDeploymentsAlertUnlessTheJobIsKnownToBeDone(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		d.assertStatus(1) // the job has never run

		require.Equal(t, 3, d.command("exit 3").run())
		d.assertStatus(1)

		require.Zero(t, d.command("true").run())
		d.assertStatus(0)

		for _, s := range d.masters[1:] {
			require.NoError(t, s.Kill())
		}
		d.assertStatus(69)
	})
}

func TestDeploymentsAlertOnTheDayThatNoHostStartsTheJob(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		offset := fmt.Sprintf("%dh", (time.Now().UTC().Hour()+12)%24) // the period began 12 hours ago
		d.status = append(slices.Clone(d.status), "-offset", offset)
		require.Zero(t, d.masters.command(t, "once", "-period", "day", "-offset", offset, "-for", "previous", "settle", "true").run())
		d.assertStatus(1)
	})
}

func TestDeploymentsGiveTheMonitorTheScheduleOfTheJob(t *testing.T) {
	scheduleFlag := regexp.MustCompile(`-(period|tz|offset|since) \S+`)
	for name, s := range schedulers(t) {
		want := scheduleFlag.FindAllString(strings.Join(s.args, " "), -1)
		require.NotEmpty(t, want, name)
		assert.Equal(t, want, scheduleFlag.FindAllString(strings.Join(s.status, " "), -1), name)
		assert.Contains(t, recipe.File(t, oncePage), "redlock status -q "+strings.Join(want, " "))
	}
}

func TestTheDocumentedMonitorCostsTheSameBesideAMillionKeys(t *testing.T) {
	masters := fleet(process.Nodes(t, 1, process.Config{}))
	cron := schedulers(t)["cron"]
	d := &deployment{cron, t, masters, filepath.Join(t.TempDir(), "ledger")}
	require.Zero(t, d.command("true", "-for", "previous").run())
	require.Zero(t, d.command("true").run())
	args, _ := cron.statusArgs(t)

	// The number of HELLOs is that of the connections, which depends on how the reads overlap.
	commands := func() []string {
		masters.do(t, "CONFIG RESETSTAT")
		require.Zero(t, masters.command(t, args...).run())
		stats, err := masters[0].Do("INFO", "commandstats")
		require.NoError(t, err)
		calls := regexp.MustCompile(`cmdstat_\S+?:calls=\d+`).FindAllString(fmt.Sprint(stats), -1)
		return slices.DeleteFunc(calls, regexp.MustCompile(`^cmdstat_(hello|config)`).MatchString)
	}
	want := []string{"cmdstat_get:calls=24"} // a record and an attempt for 2 recent and 10 later periods
	assert.Equal(t, want, commands())

	masters.do(t, "CONFIG SET maxmemory 0")
	const fill = `for i = 1, 10000 do redis.call('SET', ARGV[1]..':'..i, '') end return 1`
	for batch := range 100 {
		_, err := masters[0].Do("EVAL", fill, "0", strconv.Itoa(batch))
		require.NoError(t, err)
	}
	assert.Equal(t, want, commands())
}

func TestTheMetricsOfStatusFireOneAlertForALostNode(t *testing.T) {
	for size, alert := range map[int]string{3: "RedlockNoSpareNode", 5: "RedlockNodeDown"} {
		d := &daily{T: t, masters: process.Nodes(t, size, process.Config{}), began: time.Now().UTC()}
		d.once(0, "settle true")
		d.once(0, "backup true")
		const firing = `count by (alertname, node) (ALERTS{alertstate="firing"})`
		_, metrics := d.status(0, d.schedule()+" settle backup")
		assertQuery(t, firing, nil, metrics)

		require.NoError(t, d.masters[0].Kill())
		_, metrics = d.status(0, d.schedule()+" settle backup")
		assertQuery(t, firing, []string{fmt.Sprintf("{alertname=%q, node=%q}", alert, d.masters[0].Addr())}, metrics)
	}
}

// Two sets of nodes show the same hung job before and after the end of its period.
func TestTheAlertForAHungJobStaysOnWhenTheNextPeriodBegins(t *testing.T) {
	before := startDaily(t)
	before.startJob("", "job")
	_, first := before.status(1, before.schedule()+" -within 3h job")

	after := startDaily(t)
	justBegun := fmt.Sprintf(" -offset %dh", after.began.Hour()-1)
	after.startJob(justBegun+" -for previous", "job")
	jobs, second := after.status(1, after.schedule()+justBegun+" -within 3h job")
	require.Equal(t, "due running", jobs["job"].States())

	// The alert starts at minute 15, and would otherwise end at minute 35.
	const everyMinute = `count by (name) (count_over_time(ALERTS{alertstate="firing"}[24m30s]) == 25)`
	assertQuery(t, everyMinute, []string{`{name="job"}`}, first, second)
}

func TestSystemdRunsStatusBeforeItsMetricsGoStale(t *testing.T) {
	assert.Equal(t, "minutely", setting(t, "status.timer", `OnCalendar=(.*)`))
}
