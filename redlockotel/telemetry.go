// Package redlockotel records OpenTelemetry spans and metrics for a redlock client:
//
//	client, err := redlock.Open(urls, &redlock.Options{Trace: redlockotel.New(nil).Trace()})
//
// The package uses only the OpenTelemetry API. Nothing is recorded unless the program configures
// an SDK.
//
// # Spans
//
// Each span is a child of the span in the caller's context.
//
//	redlock.acquire   an acquisition by Acquire, TryAcquire, Do or TryDo; events: attempts, waits
//	redlock.hold      from acquisition to release or loss; events: extensions, repairs
//	redlock.release   a call of Release
//
// Every span has the attributes redlock.lock, the lock name, and redlock.outcome, a result of
// [redlock.Outcome]. A hold span also has redlock.fence if the lock has a fencing token. An
// acquire span that failed with a [redlock.QuorumError] has redlock.quorum, and redlock.holder
// if the holder is known.
//
// When [redlock.Options.LossGuard] delays an attempt, the acquire span gets the event
// redlock.delay. Its attributes are redlock.missing, the nodes that have not voted, and
// redlock.duration, the seconds that remain unless one of those nodes votes.
//
// # Metrics
//
//	redlock.acquire.duration      s         acquisition latency, including waits
//	redlock.acquire.active        {call}    acquisitions in progress
//	redlock.attempt.duration      s         time for the nodes to decide an attempt
//	redlock.hold.duration         s         time for which a lock was held
//	redlock.hold.active           {lock}    locks currently held
//	redlock.hold.least_remaining  1         a lock's lowest remaining validity, divided by its TTL
//	redlock.extend.duration       s         extension latency
//	redlock.release.duration      s         Release latency
//	redlock.node.duration         s         node response time, by redlock.op and redlock.vote
//	redlock.node.changes          {change}  node state changes, by redlock.state
//	redlock.node.votes_at         s         Unix time from which a restarted node votes again
//	redlock.node.delays           {delay}   delays by the loss guard that lacked the node's vote
//	redlock.node.delay_time       s         total duration of those delays, added as each ends
//	redlock.node.healed           {key}     keys of held locks and job records repaired, by redlock.forgot
//	redlock.node.orphans          {key}     cleanups of orphaned keys, by redlock.state
//	redlock.stale_writes          {write}   writes with a stale token; see [Telemetry.StaleWrite]
//
// The redlock.node.* metrics have the attribute redlock.node, and redlock.node.duration includes
// timeouts. All other durations have redlock.outcome, which for redlock.hold.duration says how
// the lock ended. Lock names often contain dates or IDs, so by default they are not used as
// metric attributes. Set [Options.Lock] to derive an attribute from the name.
//
// # Errors
//
// An operation fails only by an outage (no_quorum, late) or a lost lock (expired, denied, limit,
// or closed while the lock was held). Its span then has the status Error, and both the span and
// the duration have the outcome as error.type. A held lock and a cancellation are not failures.
// On redlock.node.duration, a failed request has the error.type timeout, config (an error that
// wraps [node.ErrConfig]) or _OTHER.
//
// Invalid UTF-8 in an attribute or a status description is replaced with U+FFFD.
package redlockotel

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
)

const scope = "github.com/quorumlock/redlock/redlockotel"

// Options configures [New]. A nil or zero Options selects the defaults.
type Options struct {
	// TracerProvider creates the spans. If nil, the global provider is used.
	TracerProvider trace.TracerProvider

	// MeterProvider creates the metrics. If nil, the global provider is used.
	MeterProvider metric.MeterProvider

	// Lock maps a lock name to the redlock.lock attribute of metrics. It must return few
	// distinct values, for example "settle" for "settle:2026-06-30". The client calls it
	// synchronously and from several goroutines. If Lock is nil, metrics omit the attribute.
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

// Telemetry records the activity of one or more clients as spans and metrics.
type Telemetry struct {
	tracer trace.Tracer
	lock   func(name string) string
	labels labelSet // results of lock
	instruments

	acquiring sync.Map // acquire spans by call number
	delaying  sync.Map // delays by call number
	holding   sync.Map // hold spans by lock token
}

// New returns a Telemetry, which several clients may share. opts may be nil.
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
		labels:      labelSet{limit: cmp.Or(opts.MaxLockLabels, DefaultMaxLockLabels), seen: map[string]string{}},
		instruments: newInstruments(meters.Meter(scope)),
	}
}

// Trace returns the hooks that record spans and metrics, for use as [redlock.Options.Trace].
// Several clients may share them.
func (t *Telemetry) Trace() *redlock.Trace {
	return &redlock.Trace{
		AcquireStart: t.acquireStart,
		Attempt:      t.attempted,
		Wait:         t.wait,
		Delayed:      t.delayed,
		AcquireDone:  t.acquireDone,
		Extended:     t.extended,
		Ended:        t.ended,
		Released:     t.released,
		Answered:     t.answered,
		NodeChanged:  t.nodeChanged,
		Repaired:     t.repaired,
		Orphan:       t.orphan,
	}
}

// StaleWrite counts a stale write to the named store if err wraps [fence.ErrStale]. It returns
// err unchanged:
//
//	err := telemetry.StaleWrite(ctx, "ledger", guard.Claim(ctx, tx, name, lock.Fence()))
func (t *Telemetry) StaleWrite(ctx context.Context, store string, err error) error {
	if errors.Is(err, fence.ErrStale) {
		t.staleWrites.Add(ctx, 1, metric.WithAttributes(text("redlock.store", strings.Clone(store)))) // a new series keeps the string
	}
	return err
}
