// Package redlockprom exports Prometheus metrics for a redlock client:
//
//	metrics := redlockprom.New(prometheus.DefaultRegisterer, nil)
//	client, err := redlock.Open(urls, &redlock.Options{Trace: metrics.Trace()})
//
// The values of the result and reason labels are those of [redlock.Outcome].
//
//	redlock_acquisitions_total{result}        completed Acquire, TryAcquire, Do and TryDo acquisitions
//	redlock_acquire_seconds                   acquisition latency, including waits
//	redlock_waiting                           acquisitions in progress
//	redlock_tries_total{result}               attempts; several per acquisition indicate contention
//	redlock_try_seconds                       time for the nodes to decide an attempt
//	redlock_waits_total{for}                  waits between attempts: turn (queue) or pause (backoff)
//	redlock_fences_total{rounds}              fencing token votes, by rounds needed; none if failed
//	redlock_held                              locks currently held
//	redlock_hold_seconds                      time for which locks were held
//	redlock_least_remaining_ratio             a lock's lowest remaining validity, divided by its TTL
//	redlock_extensions_total{result}          extensions, by Extend or keep-alive
//	redlock_lost_total{reason}                locks lost before their release
//	redlock_releases_total{result}            calls of Release
//	redlock_node_up{node}                     1 if healthy, 0 if unresponsive or rejecting commands
//	redlock_node_seconds{node}                node response time, including timeouts
//	redlock_node_answers_total{node,op,vote}  node answers
//	redlock_node_healed_total{node}           keys of held locks and job records repaired on the node
//	redlock_node_forgotten_total{node}        repairs of keys that the node once had and lost
//	redlock_orphans_total{node,state}         cleanups of orphaned keys; see [redlock.OrphanState]
//	redlock_stale_writes_total{store}         writes with a stale token; see [Metrics.StaleWrite]
//
// With [redlock.Options.RestartGuard], redlock_node_votes_at_timestamp_seconds{node} is the Unix
// time from which a node votes after its latest restart. The node counts as up in the meantime.
//
// With [redlock.Options.LossGuard], redlock_node_delays_total{node} counts each delay as it
// begins, for every node whose vote is missing. redlock_node_delay_seconds_total{node} adds the
// delay's duration when it ends. These series are absent until the node's first delay.
//
// [Metrics.WatchJob] adds the series of "redlock status -metrics-file" for a job of package once:
//
//	redlock_job_healthy{lock,prefix}                    1 if healthy, 0 if failing or unknown
//	redlock_job_state{lock,prefix,state}                1; the state is that of once.Health.Status, or "none"
//	redlock_job_checked_timestamp_seconds{lock,prefix}  when the job was last checked
//
// Lock names often contain dates or IDs, so by default the other metrics omit them. Set
// [Options.Lock] to derive a label from the name. Invalid UTF-8 in a label value is replaced
// with U+FFFD.
//
// # Early signs of trouble
//
//   - Extensions are late if redlock_least_remaining_ratio falls below 0.5.
//   - A node is slow if the p99 of redlock_node_seconds nears NodeTimeout, or 500 ms with the
//     default timeout for one node.
//   - Waiters are not queueing if "pause" dominates redlock_waits_total.
//   - Client clocks differ if more than a few percent of redlock_fences_total take two rounds.
//   - Cleanups are "dropped" in redlock_orphans_total if a node has over 10,000 pending or is silent
//     for twice the TTL. The keys still expire.
package redlockprom

import (
	"cmp"
	"errors"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock/fence"
)

// Options configures [New]. A nil or zero Options selects the defaults.
type Options struct {
	// Lock maps a lock name to the value of the "lock" label on lock metrics. It must return few
	// distinct values, for example "settle" for "settle:2026-06-30". The client calls it
	// synchronously and from several goroutines. If Lock is nil, the label is omitted.
	Lock func(name string) string

	// MaxLockLabels limits the distinct results of Lock that one Metrics uses as labels. Each
	// costs about 90 series. Once the limit is reached, new results are counted under
	// [OverflowLabel]. Zero means [DefaultMaxLockLabels]; a negative value means no limit.
	MaxLockLabels int
}

const (
	// DefaultMaxLockLabels is the default of [Options.MaxLockLabels].
	DefaultMaxLockLabels = 1000

	// OverflowLabel is the lock label of all locks beyond [Options.MaxLockLabels].
	OverflowLabel = "_overflow"
)

// Metrics records the activity of one or more clients as Prometheus metrics.
type Metrics struct {
	registry    registry
	lock        func(name string) string // nil if there is no lock label
	all         lockMetrics              // used if lock is nil
	byLabel     cache[*lockMetrics]
	byNode      cache[*nodeMetrics]
	orphans     *prometheus.CounterVec
	staleWrites *prometheus.CounterVec

	delays, delaySeconds *prometheus.CounterVec
	delaying             sync.Map // delays by call number
}

// New creates the metrics and registers them with reg. If reg is nil, they are not registered.
// opts may be nil.
//
// Calling New again with the same reg returns a Metrics that shares the existing collectors. New
// panics if reg has conflicting metrics with the same names, which includes the case where only
// one of the calls sets [Options.Lock].
func New(reg prometheus.Registerer, opts *Options) *Metrics {
	if opts == nil {
		opts = &Options{}
	}
	r := registry{reg}
	m := &Metrics{
		registry:    r,
		lock:        opts.Lock,
		orphans:     r.counter("orphans_total", "Keys that a failed attempt or release may have left, by how far the search for them is.", "node", "state"),
		staleWrites: r.counter("stale_writes_total", "Writes that a store refused because a newer holder had been there.", "store"),

		delays:       r.counter("node_delays_total", "Attempts that the loss guard delayed while the node's vote was missing.", "node"),
		delaySeconds: r.counter("node_delay_seconds_total", "Duration of the ended delays in redlock_node_delays_total.", "node"),
	}
	nodes := newNodeVectors(r)
	m.byNode.make = nodes.of
	if opts.Lock == nil {
		m.all = newLockVectors(r, nil).of(nil)
		return m
	}
	locks := newLockVectors(r, []string{"lock"})
	m.byLabel.limit = cmp.Or(opts.MaxLockLabels, DefaultMaxLockLabels)
	m.byLabel.make = func(label string) *lockMetrics {
		l := locks.of(prometheus.Labels{"lock": label})
		return &l
	}
	return m
}

// of returns the metrics of a lock.
func (m *Metrics) of(name string) *lockMetrics {
	if m.lock == nil {
		return &m.all
	}
	return m.byLabel.get(m.lock(name))
}

// StaleWrite counts a stale write to the named store if err wraps [fence.ErrStale]. It returns
// err unchanged:
//
//	err := metrics.StaleWrite("ledger", guard.Claim(ctx, tx, name, lock.Fence()))
//
// Call it for every write, so that the counter is exported at zero before its first increment.
func (m *Metrics) StaleWrite(store string, err error) error {
	counter := m.staleWrites.WithLabelValues(validLabel(strings.Clone(store))) // a new series keeps the string
	if errors.Is(err, fence.ErrStale) {
		counter.Inc()
	}
	return err
}

// A registry registers metrics, reusing those that are already registered.
type registry struct{ prometheus.Registerer }

func (r registry) counter(name, help string, labels ...string) *prometheus.CounterVec {
	return register(r, prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "redlock", Name: name, Help: help}, labels))
}

func (r registry) gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return register(r, prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: "redlock", Name: name, Help: help}, labels))
}

func (r registry) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	return register(r, prometheus.NewHistogramVec(prometheus.HistogramOpts{Namespace: "redlock", Name: name, Help: help, Buckets: buckets}, labels))
}

// register registers c and returns it, or returns the equivalent existing collector.
func register[C prometheus.Collector](r registry, c C) C {
	if r.Registerer == nil {
		return c
	}
	err := r.Register(c)
	var registered prometheus.AlreadyRegisteredError
	if errors.As(err, &registered) {
		if there, ok := registered.ExistingCollector.(C); ok {
			return there
		}
	}
	if err != nil {
		panic(err)
	}
	return c
}
