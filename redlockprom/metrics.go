// Package redlockprom counts what a redlock client does, for Prometheus:
//
//	metrics := redlockprom.New(prometheus.DefaultRegisterer, nil)
//	client, err := redlock.Open(urls, &redlock.Options{Trace: metrics.Trace()})
//
// Results are the words of [redlock.Outcome].
//
//	redlock_acquisitions_total{result}         calls of Acquire, TryAcquire, Do and TryDo that have ended
//	redlock_acquire_seconds                    how long they took, with all waits
//	redlock_waiting                            callers that wait for a lock now
//	redlock_tries_total{result}                attempts of acquisitions; several for one: contention
//	redlock_try_seconds                        how long the nodes took to decide an attempt
//	redlock_waits_total{for}                   waits between attempts: for a turn in a node's queue, or a pause
//	redlock_fences_total{rounds}               attempts with Options.Fencing, by the rounds that a number took; none: there is no number
//	redlock_held                               locks held now
//	redlock_hold_seconds                       how long locks were held
//	redlock_least_remaining_ratio              the least that was left of a lock's TTL while it was held
//	redlock_extensions_total{result}           calls of Extend, and extensions by keep-alive
//	redlock_lost_total{reason}                 locks that ended before their release
//	redlock_releases_total{result}             calls of Release
//	redlock_node_up{node}                      1, or 0 if the node does not answer or refuses commands
//	redlock_node_seconds{node}                 how long answers took; a timeout counts with its time
//	redlock_node_answers_total{node,op,vote}   answers
//	redlock_node_healed_total{node}            keys of held locks that the node was given later than others, or again
//	redlock_node_forgotten_total{node}         those of them that it had had, and lost
//	redlock_orphans_total{node,state}          keys that a failed attempt or release may have left, see [redlock.OrphanState]
//	redlock_stale_writes_total{store}          writes that a store refused, see [Metrics.StaleWrite]
//
// Names of locks hold dates and numbers, so they are no label, unless [Options.Lock] makes one
// of them. Invalid UTF-8 in a label value is replaced with U+FFFD.
package redlockprom

import (
	"cmp"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock/fence"
)

// Options are the settings of New. The zero value, and nil, mean the defaults.
type Options struct {
	// Lock makes a label, lock, of a lock's name, for the metrics that are about locks. It
	// must return few different values: "settle" for "settle:2026-06-30". It is called in
	// the middle of the client's work, from several goroutines. Nil: there is no such label.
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

// Metrics count what clients do.
type Metrics struct {
	lock        func(name string) string // nil: there is no label
	all         lockMetrics              // without a label
	byLabel     cache[*lockMetrics]
	byNode      cache[*nodeMetrics]
	orphans     *prometheus.CounterVec
	staleWrites *prometheus.CounterVec
}

// New registers the metrics with reg; nil means with none. It may be called again with the
// same reg: then both count into the same metrics. New panics if reg has others of these names,
// or the same with a label lock where there is none here, or the reverse.
func New(reg prometheus.Registerer, opts *Options) *Metrics {
	if opts == nil {
		opts = &Options{}
	}
	r := registry{reg}
	m := &Metrics{
		lock:        opts.Lock,
		orphans:     r.counter("orphans_total", "Keys that a failed attempt or release may have left, by how far the search for them is.", "node", "state"),
		staleWrites: r.counter("stale_writes_total", "Writes that a store refused because a newer holder had been there.", "store"),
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

// StaleWrite counts err for the store if it wraps [fence.ErrStale], and returns it:
//
//	err := metrics.StaleWrite("ledger", guard.Claim(ctx, tx, name, lock.Fence()))
//
// Call it for every write, so that Prometheus knows the counter before it moves.
func (m *Metrics) StaleWrite(store string, err error) error {
	counter := m.staleWrites.WithLabelValues(validLabel(store))
	if errors.Is(err, fence.ErrStale) {
		counter.Inc()
	}
	return err
}

// A registry registers metrics, unless they are there already.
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

// register returns the metrics that are registered: c, or those that were there.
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
