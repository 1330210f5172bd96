package redlockotel

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

var (
	// durations are buckets that range from a local round trip to an hour-long job.
	durations = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600}
	ratios    = []float64{.1, .2, .3, .4, .5, .6, .7, .8, .9, 1}
)

type instruments struct {
	acquire, attempt, hold, leastRemaining, extend, release, node metric.Float64Histogram
	waiting, held                                                 metric.Int64UpDownCounter
	changes, delays, heals, orphans, staleWrites                  metric.Int64Counter
	votesAt                                                       metric.Float64Gauge
	delayTime                                                     metric.Float64Counter
}

func newInstruments(m metric.Meter) instruments {
	duration := func(name, description string) metric.Float64Histogram {
		h, err := m.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(description),
			metric.WithExplicitBucketBoundaries(durations...))
		return made(h, err)
	}
	counter := func(name, unit, description string) metric.Int64Counter {
		c, err := m.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(description))
		return made(c, err)
	}
	active := func(name, unit, description string) metric.Int64UpDownCounter {
		c, err := m.Int64UpDownCounter(name, metric.WithUnit(unit), metric.WithDescription(description))
		return made(c, err)
	}
	timestamp := func(name, description string) metric.Float64Gauge {
		g, err := m.Float64Gauge(name, metric.WithUnit("s"), metric.WithDescription(description))
		return made(g, err)
	}
	ratio, err := m.Float64Histogram("redlock.hold.least_remaining", metric.WithUnit("1"),
		metric.WithDescription("The least that was left of a lock's TTL while it was held."),
		metric.WithExplicitBucketBoundaries(ratios...))
	delayTime, delayErr := m.Float64Counter("redlock.node.delay_time", metric.WithUnit("s"),
		metric.WithDescription("Duration of the ended delays in redlock.node.delays."))
	return instruments{
		acquire:        duration("redlock.acquire.duration", "Time from the call to the result of an acquisition."),
		attempt:        duration("redlock.attempt.duration", "Time that the nodes took to decide an attempt."),
		hold:           duration("redlock.hold.duration", "Time for which a lock was held."),
		extend:         duration("redlock.extend.duration", "Time that an extension took."),
		release:        duration("redlock.release.duration", "Time that a call of Release took."),
		node:           duration("redlock.node.duration", "Time from the first send of a round to the node's answer or its timeout."),
		leastRemaining: made(ratio, err),
		waiting:        active("redlock.acquire.active", "{call}", "Acquisitions in progress."),
		held:           active("redlock.hold.active", "{lock}", "Locks held now."),
		changes:        counter("redlock.node.changes", "{change}", "Changes of a node's state."),
		votesAt:        timestamp("redlock.node.votes_at", "Unix time from which the node votes after its latest restart."),
		delays:         counter("redlock.node.delays", "{delay}", "Attempts that the loss guard delayed while the node's vote was missing."),
		delayTime:      made(delayTime, delayErr),
		heals:          counter("redlock.node.healed", "{key}", "Keys of held locks and job records that the node was given later than others, or again."),
		orphans:        counter("redlock.node.orphans", "{key}", "Keys that a failed attempt or release may have left, by how far the search for them is."),
		staleWrites:    counter("redlock.stale_writes", "{write}", "Writes that a store refused because a newer holder had been there."),
	}
}

// made returns instrument, and reports any error from its creation to the global error handler.
func made[I any](instrument I, err error) I {
	if err != nil {
		otel.Handle(err)
	}
	return instrument
}

// of returns the metric attributes for the named lock.
func (t *Telemetry) of(name string, more ...attribute.KeyValue) metric.MeasurementOption {
	if t.lock != nil {
		more = append(more, attribute.String("redlock.lock", t.labels.admit(t.lock(name))))
	}
	return metric.WithAttributes(more...)
}

func outcome(err error) attribute.KeyValue {
	return attribute.String("redlock.outcome", redlock.Outcome(err))
}

// isFailure reports whether err is an outage or a lost lock. Contention and cancellation are
// normal results.
func isFailure(err error) bool {
	word := redlock.Outcome(err)
	return word == "no_quorum" || word == "late" || errors.Is(err, redlock.ErrLost)
}

const errorType = attribute.Key("error.type")

// result returns the attributes that an operation's span and its duration have in common.
func result(err error) []attribute.KeyValue {
	if isFailure(err) {
		return []attribute.KeyValue{outcome(err), errorType.String(redlock.Outcome(err))}
	}
	return []attribute.KeyValue{outcome(err)}
}

// nodeErrorType returns the error.type of a failed request to a node.
func nodeErrorType(err error) string {
	switch {
	case errors.Is(err, node.ErrTimeout):
		return "timeout"
	case errors.Is(err, node.ErrConfig):
		return "config"
	default:
		return "_OTHER"
	}
}

func onNode(name string) attribute.KeyValue { return text("redlock.node", name) }

func (t *Telemetry) answered(i redlock.AnsweredInfo) {
	if i.Op == node.OpQueue || i.Vote == node.VoteNotSent { // neither measures the node's latency
		return
	}
	attributes := append(make([]attribute.KeyValue, 0, 4),
		onNode(i.Node), attribute.String("redlock.op", i.Op.String()), attribute.String("redlock.vote", i.Vote.String()))
	if i.Vote.Failed() {
		attributes = append(attributes, errorType.String(nodeErrorType(i.Err)))
	}
	t.node.Record(context.Background(), i.Elapsed.Seconds(), metric.WithAttributes(attributes...))
}

func (t *Telemetry) nodeChanged(h redlock.NodeHealth) {
	t.changes.Add(context.Background(), 1, metric.WithAttributes(onNode(h.Node), attribute.String("redlock.state", h.State.String())))
	if !h.VotesAt.IsZero() {
		t.votesAt.Record(context.Background(), float64(h.VotesAt.UnixMilli())/1000, metric.WithAttributes(onNode(h.Node)))
	}
}

func (t *Telemetry) orphan(i redlock.OrphanInfo) {
	t.orphans.Add(context.Background(), 1, metric.WithAttributes(onNode(i.Node), attribute.String("redlock.state", i.State.String())))
}
