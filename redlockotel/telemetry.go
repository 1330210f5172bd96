// Package redlockotel tells OpenTelemetry what a redlock client does:
//
//	client, err := redlock.Open(urls, &redlock.Options{Trace: redlockotel.New(nil).Trace()})
//
// It needs only the API. What becomes of the spans and the metrics is for the program's SDK to
// say; without one nothing does.
//
// # Spans
//
// All are children of the span in the caller's context.
//
//	redlock.acquire   a call of Acquire, TryAcquire, Do or TryDo, with an event for each attempt and wait
//	redlock.hold      from the acquisition to the lock's end, with an event for each extension and healed key
//	redlock.release   a call of Release
//
// They have the attributes redlock.lock, the lock's name, and redlock.outcome, a word of
// [redlock.Outcome]; redlock.hold has redlock.fence if there is one, and an acquisition that
// failed redlock.holder and redlock.quorum. The status is an error if no quorum of nodes was
// there, or a lock was lost.
//
// # Metrics
//
//	redlock.acquire.duration      s           time from the call to its result
//	redlock.acquire.active        {call}      callers that wait for a lock now
//	redlock.attempt.duration      s           time that the nodes took to decide an attempt
//	redlock.hold.duration         s           time for which a lock was held; the outcome says how it ended
//	redlock.hold.active           {lock}      locks held now
//	redlock.hold.least_remaining  1           the least that was left of a lock's TTL while it was held
//	redlock.extend.duration       s           extensions
//	redlock.release.duration      s           calls of Release
//	redlock.node.duration         s           answers and timeouts of nodes, with redlock.node, redlock.op and redlock.vote
//	redlock.node.changes          {change}    changes of a node's state, with redlock.node and redlock.state
//	redlock.node.healed           {key}       keys of held locks that a node was given later than others, or again: redlock.forgot
//	redlock.node.orphans          {key}       keys that a failed attempt or release may have left, with redlock.state
//	redlock.stale_writes          {write}     writes that a store refused, see [Telemetry.StaleWrite]
//
// Durations but that of nodes have redlock.outcome. Names of locks hold dates and numbers, so
// they are no attribute of metrics, unless [Options.Lock] makes one of them.
//
// Invalid UTF-8 in an attribute or a status description is replaced with U+FFFD.
package redlockotel

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
)

const scope = "github.com/quorumlock/redlock/redlockotel"

// Options are the settings of New. The zero value, and nil, mean the defaults.
type Options struct {
	// TracerProvider makes the spans; nil means the global one.
	TracerProvider trace.TracerProvider

	// MeterProvider makes the metrics; nil means the global one.
	MeterProvider metric.MeterProvider

	// Lock makes the attribute redlock.lock of metrics from a lock's name. It must return few
	// different values: "settle" for "settle:2026-06-30". It is called in the middle of the
	// client's work, from several goroutines. Nil: metrics have no such attribute.
	Lock func(name string) string

	// MaxLockLabels limits the distinct results of Lock that one Telemetry uses in metrics.
	// Once the limit is reached, new results are recorded as [OverflowLabel]. Spans are not
	// affected. Zero means [DefaultMaxLockLabels]; a negative value means no limit.
	MaxLockLabels int
}

const (
	// DefaultMaxLockLabels is the default of [Options.MaxLockLabels].
	DefaultMaxLockLabels = 1000

	// OverflowLabel is the redlock.lock attribute, in metrics, of all locks beyond
	// [Options.MaxLockLabels].
	OverflowLabel = "_overflow"
)

// Telemetry tells OpenTelemetry what clients do.
type Telemetry struct {
	tracer trace.Tracer
	lock   func(name string) string
	labels labelSet // results of lock
	instruments

	acquiring sync.Map // spans by the number of the call
	holding   sync.Map // spans by the lock's token
}

// New returns a Telemetry. Several clients may share it.
func New(opts *Options) *Telemetry {
	if opts == nil {
		opts = &Options{}
	}
	tracers, meters := opts.TracerProvider, opts.MeterProvider
	if tracers == nil {
		tracers = otel.GetTracerProvider()
	}
	if meters == nil {
		meters = otel.GetMeterProvider()
	}
	return &Telemetry{
		tracer:      tracers.Tracer(scope),
		lock:        opts.Lock,
		labels:      labelSet{limit: cmp.Or(opts.MaxLockLabels, DefaultMaxLockLabels), seen: map[string]bool{}},
		instruments: newInstruments(meters.Meter(scope)),
	}
}

// Trace returns what tells OpenTelemetry of a client. Several clients may have it.
func (t *Telemetry) Trace() *redlock.Trace {
	return &redlock.Trace{
		AcquireStart: t.acquireStart,
		Attempt:      t.attempted,
		Wait:         t.wait,
		AcquireDone:  t.acquireDone,
		Extended:     t.extended,
		Ended:        t.ended,
		Released:     t.released,
		Answered:     t.answered,
		NodeChanged:  t.nodeChanged,
		Healed:       t.healed,
		Orphan:       t.orphan,
	}
}

// StaleWrite counts err for the store if it wraps [fence.ErrStale], and returns it:
//
//	err := telemetry.StaleWrite(ctx, "ledger", guard.Claim(ctx, tx, name, lock.Fence()))
func (t *Telemetry) StaleWrite(ctx context.Context, store string, err error) error {
	if errors.Is(err, fence.ErrStale) {
		t.staleWrites.Add(ctx, 1, metric.WithAttributes(text("redlock.store", store)))
	}
	return err
}
