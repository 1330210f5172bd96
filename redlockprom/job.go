package redlockprom

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

// checkInterval is the time between two checks of a job, and the timeout of each.
const checkInterval = time.Minute

// WatchJob exports the job's health, for the alert RedlockJobOverdue in docs/alerts.yaml. Call it once
// for each job, on every host. within is the deadline of [once.Job.Health]; WatchJob panics if it is
// negative.
//
// WatchJob returns at once. A goroutine checks the job now and then every minute, so a scrape reads no
// node. If a check cannot tell, as in an outage, the job counts as unhealthy, and its state is
// "unknown". When ctx ends, the goroutine removes the job's series and exits. It also does so at the
// first check after the job's client has been closed.
func (m *Metrics) WatchJob(ctx context.Context, job *once.Job, within time.Duration) {
	if within < 0 {
		panic("redlockprom: WatchJob with a negative deadline")
	}

	// New does not register these metrics, because a registerer may add a label "prefix" of its own.
	w := &jobWatcher{
		job: job, within: within,
		healthy: m.registry.gauge("job_healthy", "1 if the job is healthy, 0 if it is failing or unknown.", "lock", "prefix"),
		state:   m.registry.gauge("job_state", "State of the period that decides the job's health.", "lock", "prefix", "state"),
		checked: m.registry.gauge("job_checked_timestamp_seconds", "When the job was last checked.", "lock", "prefix"),
	}
	go w.run(ctx)
}

// A jobWatcher keeps the series of one job up to date.
type jobWatcher struct {
	job    *once.Job
	within time.Duration

	healthy, state, checked *prometheus.GaugeVec

	// The label values of the job's series. They are empty before the first check has ended.
	lock, prefix, lastState string
}

func (w *jobWatcher) run(ctx context.Context) {
	defer w.remove()
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()

	for {
		health, err := w.check(ctx)
		if ctx.Err() != nil || errors.Is(err, redlock.ErrClosed) {
			return
		}
		w.export(&health) // any other error is part of health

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

func (w *jobWatcher) export(health *once.Health) {
	w.lock, w.prefix = validLabel(health.Name), validLabel(health.Prefix)

	state := string(cmp.Or(health.Status.State, "none"))
	if state != w.lastState {
		w.state.DeleteLabelValues(w.lock, w.prefix, w.lastState)
		w.state.WithLabelValues(w.lock, w.prefix, state).Set(1)
		w.lastState = state
	}

	healthy := 0.0
	if health.OK {
		healthy = 1
	}
	w.healthy.WithLabelValues(w.lock, w.prefix).Set(healthy)
	w.checked.WithLabelValues(w.lock, w.prefix).SetToCurrentTime()
}

func (w *jobWatcher) remove() {
	w.healthy.DeleteLabelValues(w.lock, w.prefix)
	w.state.DeleteLabelValues(w.lock, w.prefix, w.lastState)
	w.checked.DeleteLabelValues(w.lock, w.prefix)
}
