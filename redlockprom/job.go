package redlockprom

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

// checkInterval is the time between two checks of a job, and the timeout of each.
const checkInterval = time.Minute

// WatchJob exports the job's health, for the alert RedlockJobOverdue in docs/alerts.yaml. Call it on
// every host. within is the deadline of [once.Job.Health]; WatchJob panics if it is negative.
//
// WatchJob returns at once. A goroutine checks the job immediately and once a minute, so a scrape does
// not contact the nodes. If a check fails, as in an outage, the job counts as unhealthy, and its state is
// "unknown". When ctx ends, the goroutine removes the job's series and exits. It also does so at the
// first check after the job's client has been closed.
//
// If several calls watch the same name and prefix, the job counts as healthy only if every call finds
// it healthy.
func (m *Metrics) WatchJob(ctx context.Context, job *once.Job, within time.Duration) {
	if within < 0 {
		panic("redlockprom: WatchJob with a negative deadline")
	}

	// New does not register these metrics, because a registerer may add a label "prefix" of its own.
	jobs := register(m.registry, &jobCollector{latest: map[*jobWatcher]jobCheck{}})
	go (&jobWatcher{job: job, within: within, jobs: jobs}).run(ctx)
}

// A jobWatcher checks one job repeatedly, and passes the results to a collector.
type jobWatcher struct {
	job    *once.Job
	within time.Duration
	jobs   *jobCollector
}

func (w *jobWatcher) run(ctx context.Context) {
	defer w.jobs.remove(w)
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()

	for {
		health, err := w.check(ctx)
		if ctx.Err() != nil || errors.Is(err, redlock.ErrClosed) {
			return
		}
		w.jobs.set(w, &health) // after any other error, health has the state "unknown"

		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (w *jobWatcher) check(ctx context.Context) (once.Health, error) {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	return w.job.Health(ctx, w.within)
}

var (
	jobHealthy = prometheus.NewDesc("redlock_job_healthy",
		"1 if the job is healthy, 0 if it is failing or unknown.", []string{"lock", "prefix"}, nil)
	jobState = prometheus.NewDesc("redlock_job_state",
		"State of the period that decides the job's health.", []string{"lock", "prefix", "state"}, nil)
	jobChecked = prometheus.NewDesc("redlock_job_checked_timestamp_seconds",
		"When the job was last checked.", []string{"lock", "prefix"}, nil)
)

// A jobCollector exports the latest check of each job. Two watchers can have the same labels, for example
// while a program replaces its client. With plain gauges, they would delete each other's series.
type jobCollector struct {
	mu     sync.Mutex
	latest map[*jobWatcher]jobCheck
}

// A jobCheck is the result of one check, as the metrics show it.
type jobCheck struct {
	job     jobLabels
	healthy float64 // 1 or 0
	state   string
	ended   time.Time
}

type jobLabels struct{ lock, prefix string }

// outranks reports whether to export c instead of other. An unhealthy check takes precedence. So does a
// failure over an unknown state, which the alert ignores if another host finds the job healthy. Otherwise
// the more recent check does.
func (c jobCheck) outranks(other jobCheck) bool {
	switch {
	case c.healthy != other.healthy:
		return c.healthy < other.healthy
	case c.isUnknown() != other.isUnknown():
		return other.isUnknown()
	default:
		return c.ended.After(other.ended)
	}
}

func (c jobCheck) isUnknown() bool { return c.state == string(once.StateUnknown) }

func (c *jobCollector) set(w *jobWatcher, health *once.Health) {
	check := jobCheck{
		job:   jobLabels{lock: validLabel(health.Name), prefix: validLabel(health.Prefix)},
		state: string(cmp.Or(health.Status.State, "none")),
		ended: time.Now(),
	}
	if health.OK {
		check.healthy = 1
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest[w] = check
}

func (c *jobCollector) remove(w *jobWatcher) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.latest, w)
}

// byJob returns the check that decides each job's series.
func (c *jobCollector) byJob() map[jobLabels]jobCheck {
	c.mu.Lock()
	defer c.mu.Unlock()

	checks := map[jobLabels]jobCheck{}
	for _, check := range c.latest {
		if other, found := checks[check.job]; !found || check.outranks(other) {
			checks[check.job] = check
		}
	}
	return checks
}

func (c *jobCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- jobHealthy
	descs <- jobState
	descs <- jobChecked
}

func (c *jobCollector) Collect(metrics chan<- prometheus.Metric) {
	for job, check := range c.byJob() {
		metrics <- prometheus.MustNewConstMetric(jobHealthy, prometheus.GaugeValue, check.healthy, job.lock, job.prefix)
		metrics <- prometheus.MustNewConstMetric(jobState, prometheus.GaugeValue, 1, job.lock, job.prefix, check.state)
		metrics <- prometheus.MustNewConstMetric(jobChecked, prometheus.GaugeValue, float64(check.ended.Unix()), job.lock, job.prefix)
	}
}
