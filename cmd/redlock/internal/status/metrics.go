package status

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/textfile"
	"github.com/quorumlock/redlock/internal/jobs/health"
)

// The metrics of -metrics-file. Package redlockprom exports all except nodeMetric.
const (
	healthyMetric = "redlock_job_healthy"
	stateMetric   = "redlock_job_state"
	nodeMetric    = "redlock_job_node_up"
	checkedMetric = "redlock_job_checked_timestamp_seconds"
)

// keepMetrics is how long the file keeps a job that no monitor checks any more. The alert treats the
// job's series as stale long before that, and remembers them for a day afterwards.
const keepMetrics = time.Hour

// sample matches a line of the file: its metric, the labels that name its job, and its value.
var sample = regexp.MustCompile(`(?m)^(redlock_job_\w+)\{(lock="(?:[^"\\\n]|\\.)*",prefix="(?:[^"\\\n]|\\.)*").*\} (\S+)$`)

// metrics merges the report into the previous content of the metrics file. Every series names a job,
// even those about nodes, so that several monitors can share a file or a directory.
func (r report) metrics(old, prefix string, now time.Time) string {
	lines := map[string][]string{} // by metric
	add := func(metric, labels string, value int64) {
		lines[metric] = append(lines[metric], fmt.Sprintf("%s{%s} %d", metric, labels, value))
	}

	oldSamples := sample.FindAllStringSubmatch(old, -1)
	isKept := recentlyChecked(oldSamples, now)
	for _, j := range r.Jobs {
		job := fmt.Sprintf(`lock="%s",prefix="%s"`, textfile.Label(display.Text(j.Name)), textfile.Label(prefix))
		delete(isKept, job)

		add(healthyMetric, job, oneIf(j.Health == health.OK))
		add(stateMetric, fmt.Sprintf("%s,state=%q", job, cmp.Or(j.decisive.State, "none")), 1)
		for _, n := range r.Nodes {
			add(nodeMetric, fmt.Sprintf(`%s,node="%s"`, job, textfile.Label(n.Node)), oneIf(n.Up))
		}
		add(checkedMetric, job, now.Unix())
	}

	for _, match := range oldSamples {
		if line, metric, job := match[0], match[1], match[2]; isKept[job] {
			lines[metric] = append(lines[metric], line)
		}
	}

	gauge := func(metric, help string) string {
		return fmt.Sprintf("# HELP %s %s\n# TYPE %[1]s gauge\n%[3]s\n", metric, help, strings.Join(lines[metric], "\n"))
	}
	return gauge(healthyMetric, "1 if the job is healthy, 0 if it is failing or unknown.") +
		gauge(stateMetric, "State of the period that decides the job's health.") +
		gauge(nodeMetric, "1 if the node answered every read of redlock status, otherwise 0.") +
		gauge(checkedMetric, "When redlock status checked the job.")
}

// recentlyChecked returns the labels of the jobs that were checked within keepMetrics.
func recentlyChecked(samples [][]string, now time.Time) map[string]bool {
	jobs := map[string]bool{}
	for _, match := range samples {
		if metric, job, value := match[1], match[2], match[3]; metric == checkedMetric {
			seconds, _ := strconv.ParseInt(value, 10, 64) // an invalid time becomes 0, which is long ago
			jobs[job] = now.Sub(time.Unix(seconds, 0)).Abs() < keepMetrics
		}
	}
	return jobs
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}
