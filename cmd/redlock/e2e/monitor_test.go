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

	"github.com/quorumlock/redlock/chaos/testbed"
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
	promtool, err := exec.LookPath("promtool")
	testbed.Need(t, "promtool", err)
	rules, err := filepath.Abs("../../../docs/alerts.yaml")
	require.NoError(t, err)

	var series, want string
	samples := regexp.MustCompile(`(?m)^(redlock_.*) (\S+)$`).FindAllStringSubmatch(metrics, -1)
	require.NotEmpty(t, samples)
	for _, sample := range samples {
		values := sample[2] + "x20"
		if strings.HasPrefix(sample[1], "redlock_job_checked_timestamp_seconds") {
			values = "0+60x20" // promtool's clock starts at 0
		}
		series += fmt.Sprintf("{series: %q, values: %q}, ", sample[1], values)
	}
	for _, job := range jobs {
		want += fmt.Sprintf(`{labels: '{name=%q}', value: 1}, `, job)
	}
	test := fmt.Sprintf(`
rule_files: [%q]
tests:
  - interval: 1m
    input_series: [%s]
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="RedlockJobOverdue", alertstate="firing"})
        eval_time: 20m
        exp_samples: [%s]
`, rules, series, want)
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
		require.Zero(t, d.masters.command(t, "once", "-period", "day", "-offset", offset, "-for", "previous", "settle", "true").run())
		d.assertStatus(1)
	})
}

func TestSystemdRunsStatusBeforeItsMetricsGoStale(t *testing.T) {
	assert.Equal(t, "minutely", setting(t, "status.timer", `OnCalendar=(.*)`))
}
