package redlockprom_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// addTeamLabel runs the command from the header of alerts.yaml on a copy of the files that it names.
// It returns the rules of both rule files, and the dashboard.
func addTeamLabel(t *testing.T) (rules, dashboard string) {
	command := regexp.MustCompile(`(?m)^#   (sed .*)$`).FindStringSubmatch(readRules(t))
	require.NotNil(t, command)

	directory := t.TempDir()
	for _, name := range []string{"alerts.yaml", "alerts_waiting.yaml", "dashboard.json"} {
		text := readFile(t, filepath.Join("../docs", name))
		require.NoError(t, os.WriteFile(filepath.Join(directory, name), []byte(text), 0o644))
	}

	shell := exec.Command("sh", "-c", command[1])
	shell.Dir = directory
	out, err := shell.CombinedOutput()
	require.NoError(t, err, string(out))

	rules = readFile(t, filepath.Join(directory, "alerts.yaml")) + groupsOf(t, filepath.Join(directory, "alerts_waiting.yaml"))
	return rules, readFile(t, filepath.Join(directory, "dashboard.json"))
}

func TestALabelAddedAsDocumentedReachesEveryAlert(t *testing.T) {
	rules, _ := addTeamLabel(t)

	// Each case has a target of its own, so that its alert suppresses no other. Values are 5 s apart.
	const zero, one, rising, clock = "0x240", "1x240", "0+1x240", "0+5x240"
	cases := []struct {
		alert  string
		series map[string]string // from a metric and its own labels to its values
	}{
		{"RedlockOutage", map[string]string{`redlock_tries_total result="no_quorum"`: rising}},
		{"RedlockNoSpareNode", map[string]string{`redlock_node_up node="1"`: zero, "redlock_node_answers_total": rising}},
		{"RedlockNoSpareNode", map[string]string{`redlock_job_node_up node="1"`: zero, "redlock_job_checked_timestamp_seconds": clock}},
		{"RedlockNodeDown", map[string]string{
			`redlock_job_node_up node="1"`: zero, `redlock_job_node_up node="2"`: one,
			`redlock_job_node_up node="3"`: one, `redlock_job_node_up node="4"`: one,
			`redlock_job_node_up node="5"`: one, "redlock_job_checked_timestamp_seconds": clock,
		}},
		{"RedlockLocksDelayed", map[string]string{"redlock_node_delays_total": rising}},
		{"RedlockNodeForgets", map[string]string{"redlock_node_forgotten_total": rising}},
		{"RedlockLockLost", map[string]string{`redlock_lost_total reason="expired"`: rising}},
		{"RedlockStaleWrite", map[string]string{"redlock_stale_writes_total": rising}},
		{"RedlockJobOverdue", map[string]string{`redlock_job_healthy lock="settle"`: zero}},
		{"RedlockJobOverdue", map[string]string{`redlock_run_known_since_timestamp_seconds lock="settle"`: "-100000x240"}},
		{"RedlockJobOverdue", map[string]string{`redlock_run_ended_timestamp_seconds lock="settle",outcome="done"`: "-100000x240"}},
		{"RedlockCallersWait", map[string]string{`redlock_waiting lock="ledger"`: one}},
	}

	var series []string
	var b strings.Builder
	for i, c := range cases {
		team := fmt.Sprintf(`team="%d"`, i) // the only label that tells the targets apart
		for name, values := range c.series {
			metric, labels, _ := strings.Cut(name, " ")
			series = append(series, fmt.Sprintf("  - {series: '%s{instance=\"a\",%s,%s}', values: '%s'}\n", metric, team, labels, values))
		}
		expect(&b, `count by (alertname) (ALERTS{alertstate="firing",`+team+`})`, 16*minute, c.alert)
	}
	defaultTiming.checkRules(t, rules, series, b.String())
}

func TestTheDashboardJudgesJobsAsTheAlertDoesAfterALabelIsAdded(t *testing.T) {
	rules, text := addTeamLabel(t)
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(text), &dashboard))

	panel := dashboard.Panels[len(dashboard.Panels)-1]
	require.Equal(t, "Scheduled jobs", panel.Title)
	layout := regexp.MustCompile(`#.*|\s`) // comments and white space
	assert.Contains(t, layout.ReplaceAllString(rules, ""), "|"+layout.ReplaceAllString(panel.Targets[0].Expr, "")+"!=1")
}
