package redlockprom_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	alertsFile = "../docs/alerts.yaml"
	resolution = 5 * time.Second // of the series that promtool gets
	hour       = time.Hour
	began      = 20 * time.Minute // when the failure begins
	repaired   = 40 * time.Minute
)

// A timing says when Prometheus scrapes and when it evaluates the rules.
type timing struct {
	scrape, evaluation time.Duration // the intervals
	offset             time.Duration // from the first evaluation to the first scrape
}

// defaultTiming has Prometheus's default intervals. As on a real server, scrapes and evaluations do not coincide.
// The offset exceeds the 25 s that a fleet may need to notice a forgetful node.
var defaultTiming = timing{scrape: time.Minute, evaluation: time.Minute, offset: 40 * time.Second}

// A fleet is three servers that take locks all the time.
type fleet struct {
	t       *testing.T
	nodes   []*redlocktest.Node
	clients []*redlock.Client
}

// failures lists faults, each with the alert that must fire and the time limit for that alert.
var failures = []struct {
	name    string
	alert   string // empty if no alert may fire
	within  time.Duration
	guard   time.Duration // Options.LossGuard
	begin   func(f *fleet)
	restore func(f *fleet)
}{
	{name: "nothing"},
	{
		name: "a short failure of a node",
		begin: func(f *fleet) {
			f.nodes[0].Down()
			time.AfterFunc(time.Minute, f.nodes[0].Up)
		},
	},
	{
		name: "an outage", alert: "RedlockOutage", within: 4 * time.Minute,
		begin:   func(f *fleet) { f.each(3, (*redlocktest.Node).Down) },
		restore: func(f *fleet) { f.each(3, (*redlocktest.Node).Up) },
	},
	{
		name: "a broken minority", alert: "RedlockNoSpareNode", within: 6 * time.Minute,
		begin:   func(f *fleet) { f.each(2, (*redlocktest.Node).Hang) },
		restore: func(f *fleet) { f.each(2, (*redlocktest.Node).Up) },
	},
	{
		name: "delays by a broken minority", alert: "RedlockNoSpareNode", within: 6 * time.Minute, guard: 30 * time.Second,
		begin:   func(f *fleet) { f.each(2, (*redlocktest.Node).Down) },
		restore: func(f *fleet) { f.each(2, (*redlocktest.Node).Up) },
	},
	{
		name: "delays by foreign keys", alert: "RedlockLocksDelayed", within: 15 * time.Minute, guard: 30 * time.Second,
		begin: func(f *fleet) { f.each(2, func(n *redlocktest.Node) { n.Set("shared", "foreign", repaired-began) }) },
	},
	{
		name: "a broken node", alert: "RedlockNodeDown", within: 11 * time.Minute,
		begin:   func(f *fleet) { f.each(1, (*redlocktest.Node).Down) },
		restore: func(f *fleet) { f.each(1, (*redlocktest.Node).Up) },
	},
	{
		name: "a forgetful node", alert: "RedlockNodeForgets", within: time.Minute,
		begin: func(f *fleet) { // flush twice, because no extension may follow the first flush
			f.nodes[4].Forget()
			time.AfterFunc(15*time.Second, f.nodes[4].Forget)
		},
	},
	{
		name: "a lost lock", alert: "RedlockLockLost", within: time.Minute,
		begin: func(f *fleet) { // the lock expires, because nobody extends it
			_, err := f.clients[0].TryAcquire(context.Background(), "forgotten", 10*time.Second)
			assert.NoError(f.t, err)
		},
	},
}

func (f *fleet) each(count int, do func(*redlocktest.Node)) {
	for _, n := range f.nodes[:count] {
		do(n)
	}
}

// work repeatedly acquires the shared lock, and holds it long enough for two extensions.
func (f *fleet) work(ctx context.Context, client *redlock.Client) {
	for ctx.Err() == nil {
		_ = client.Do(ctx, "shared", 30*time.Second, func(context.Context, *redlock.Lock) error {
			time.Sleep(25 * time.Second)
			return nil
		})
		time.Sleep(time.Second)
	}
}

// readRules returns the text of the alert rules. It skips the test if promtool is missing.
func readRules(t *testing.T) string {
	_, err := exec.LookPath("promtool")
	if err != nil && !strings.Contains(os.Getenv("REDLOCK_REQUIRE"), "promtool") {
		t.Skip("needs promtool, of Debian's package prometheus")
	}
	require.NoError(t, err)
	return readFile(t, alertsFile)
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// checkRules runs promtool on the rules and the series, with the tests that expect has written.
func (tm timing) checkRules(t *testing.T, rules string, series []string, tests string) {
	directory := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(directory, "rules.yaml"), []byte(rules), 0o644))
	file := filepath.Join(directory, "test.yaml")
	text := fmt.Sprintf("rule_files: [rules.yaml]\nevaluation_interval: %v\ntests:\n- interval: %v\n  input_series:\n%s  promql_expr_test:\n%s",
		tm.evaluation, resolution, strings.Join(series, ""), tests)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))

	out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput()
	assert.NoError(t, err, string(out))
}

func TestEachFaultFiresOnlyItsOwnAlert(t *testing.T) {
	rules := readRules(t)
	for i, failure := range failures {
		t.Run(failure.name, func(t *testing.T) {
			t.Parallel()
			var series []string
			synctest.Test(t, func(t *testing.T) { series = simulate(t, i, rules) })
			var b strings.Builder
			expect(&b, firing, began-defaultTiming.scrape, "")
			if failure.alert != "" {
				expect(&b, firing, began+failure.within, failure.alert)
			}
			expect(&b, firing, hour, "")
			expect(&b, `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))`, hour, failure.alert)
			defaultTiming.checkRules(t, rules, series, b.String())
		})
	}
}

// expect adds a promtool test: at the given time, expression yields alert, or nothing if alert is "".
func expect(b *strings.Builder, expression string, at time.Duration, alert string) {
	fmt.Fprintf(b, "  - {expr: '%s', eval_time: %v, exp_samples: [", expression, at)
	if alert != "" {
		fmt.Fprintf(b, `{labels: '{alertname=%q}', value: 1}`, alert)
	}
	b.WriteString("]}\n")
}

// simulate runs the fleet for an hour, and returns what Prometheus would have scraped of the
// metrics that the rules name.
func simulate(t *testing.T, failure int, rules string) []string {
	f := &fleet{t: t, nodes: redlocktest.Nodes(5)}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var registries []*prometheus.Registry
	for range 3 {
		reg := prometheus.NewRegistry()
		client := redlocktest.NewClient(t, f.nodes, &redlock.Options{
			Trace:     redlockprom.New(reg, nil).Trace(),
			LossGuard: failures[failure].guard,
			RetryMax:  10 * time.Second, // fewer polls keep the simulated hour fast
		})
		registries, f.clients = append(registries, reg), append(f.clients, client)
		go f.work(ctx, client)
	}
	if begin := failures[failure].begin; begin != nil {
		time.AfterFunc(began, func() { begin(f) })
	}
	if restore := failures[failure].restore; restore != nil {
		time.AfterFunc(repaired, func() { restore(f) })
	}
	series := defaultTiming.scrapeFor(t, "settle", hour, rules, registries...)
	cancel()
	time.Sleep(time.Minute) // lets the workers exit
	return series
}

// scrapeFor scrapes each registry as one instance of the job, and returns the series of the metrics
// that the rules name.
func (tm timing) scrapeFor(t *testing.T, job string, length time.Duration, rules string, registries ...*prometheus.Registry) []string {
	recorded := recording{start: time.Now(), values: map[string][]string{}}
	time.Sleep(tm.offset)
	for range length/tm.scrape + 1 {
		for i, reg := range registries {
			recorded.scrape(t, fmt.Sprintf(`job=%q,instance="server-%d"`, job, i+1), reg, rules)
		}
		time.Sleep(tm.scrape)
	}
	return recorded.series()
}

// A recording holds the scraped values of each series, with "_" for a missing sample.
type recording struct {
	start  time.Time // promtool's time 0
	values map[string][]string
}

// scrape adds the current values of reg, with the labels of its target.
func (r recording) scrape(t *testing.T, target string, reg prometheus.Gatherer, rules string) {
	t.Helper()
	position := int(time.Since(r.start) / resolution)
	families, err := reg.Gather()
	require.NoError(t, err)
	for _, f := range families {
		if !strings.Contains(rules, f.GetName()) {
			continue
		}
		for _, m := range f.Metric {
			value := m.GetCounter().GetValue() + m.GetGauge().GetValue() // one of the two is zero
			if strings.HasSuffix(f.GetName(), "_timestamp_seconds") && value != 0 {
				value -= float64(r.start.Unix())
			}

			labels := target
			for _, l := range m.Label {
				label := l.GetName()
				if strings.Contains(target, ","+label+"=") {
					label = "exported_" + label // as Prometheus does if the target has the label too
				}
				labels += fmt.Sprintf(",%s=%q", label, l.GetValue())
			}
			name := f.GetName() + "{" + labels + "}"
			values := r.values[name]
			for len(values) < position {
				values = append(values, "_")
			}
			r.values[name] = append(values, fmt.Sprint(value))
		}
	}
}

func (r recording) series() (all []string) {
	for name, values := range r.values {
		all = append(all, fmt.Sprintf("  - {series: '%s', values: '%s'}\n", name, strings.Join(values, " ")))
	}
	slices.Sort(all)
	return all
}

func TestEachAlertHasItsPlaceInTheRunbook(t *testing.T) {
	rules, err := os.ReadFile(alertsFile)
	require.NoError(t, err)
	runbook, err := os.ReadFile("../docs/runbook.md")
	require.NoError(t, err)
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllSubmatch(rules, -1)
	links := regexp.MustCompile(`runbook_url: \S+/docs/runbook.md#(\w+)\n`).FindAllSubmatch(rules, -1)
	require.Len(t, alerts, 8)
	require.Len(t, links, len(alerts))
	for i, alert := range alerts {
		assert.Equal(t, strings.ToLower(string(alert[1])), string(links[i][1]))
		assert.Contains(t, string(runbook), "\n### "+string(alert[1])+"\n")
	}
}
