package redlockotel

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/quorumlock/redlock"
)

// start starts a span for the named lock.
func (t *Telemetry) start(ctx context.Context, what, name string, at time.Time) trace.Span {
	_, span := t.tracer.Start(ctx, "redlock."+what, trace.WithTimestamp(at), trace.WithAttributes(text("redlock.lock", name)))
	return span
}

// end ends a span with the outcome of err.
func end(span trace.Span, err error) {
	span.SetAttributes(result(err)...)
	if isFailure(err) {
		span.SetStatus(codes.Error, validUTF8(err.Error()))
	}
	span.End()
}

func (t *Telemetry) acquireStart(ctx context.Context, i redlock.AcquireStartInfo) {
	t.waiting.Add(ctx, 1, t.of(i.Name))
	if span := t.start(ctx, "acquire", i.Name, time.Now()); span.IsRecording() {
		t.acquiring.Store(i.Call, span)
	}
}

// event adds an event to the span of an acquisition.
func (t *Telemetry) event(call uint64, what string, attributes ...attribute.KeyValue) {
	if span, ok := t.acquiring.Load(call); ok {
		span.(trace.Span).AddEvent("redlock."+what, trace.WithAttributes(attributes...))
	}
}

func (t *Telemetry) attempted(ctx context.Context, i redlock.AttemptInfo) {
	t.endDelay(ctx, i.Call)
	t.attempt.Record(ctx, i.Elapsed.Seconds(), t.of(i.Name, result(i.Err)...))
	t.event(i.Call, "attempt", outcome(i.Err), attribute.Float64("redlock.elapsed", i.Elapsed.Seconds()))
}

func (t *Telemetry) wait(_ context.Context, i redlock.WaitInfo) {
	if i.Node != "" {
		t.event(i.Call, "wait", onNode(i.Node))
		return
	}
	t.event(i.Call, "wait", attribute.Float64("redlock.duration", i.Duration.Seconds()))
}

func (t *Telemetry) acquireDone(ctx context.Context, i redlock.AcquireDoneInfo) {
	t.endDelay(ctx, i.Call) // an interrupted attempt is not traced
	t.waiting.Add(ctx, -1, t.of(i.Name))
	t.acquire.Record(ctx, i.Elapsed.Seconds(), t.of(i.Name, result(i.Err)...))
	if span, ok := t.acquiring.LoadAndDelete(i.Call); ok {
		var q *redlock.QuorumError
		if errors.As(i.Err, &q) {
			span.(trace.Span).SetAttributes(attribute.Int("redlock.quorum", q.Need))
			if holder := q.Holder(); holder != "" {
				span.(trace.Span).SetAttributes(text("redlock.holder", holder))
			}
		}
		end(span.(trace.Span), i.Err)
	}
	if i.Err != nil {
		return
	}
	t.held.Add(ctx, 1, t.of(i.Name))
	if span := t.start(ctx, "hold", i.Name, i.Since); span.IsRecording() {
		if i.Fence > 0 {
			span.SetAttributes(attribute.Int64("redlock.fence", i.Fence))
		}
		t.holding.Store(i.Token, span)
	}
}

func (t *Telemetry) extended(ctx context.Context, i redlock.ExtendedInfo) {
	t.extend.Record(ctx, i.Elapsed.Seconds(), t.of(i.Name, result(i.Err)...))
	if span, ok := t.holding.Load(i.Token); ok {
		span.(trace.Span).AddEvent("redlock.extend", trace.WithAttributes(outcome(i.Err),
			attribute.Float64("redlock.elapsed", i.Elapsed.Seconds()), attribute.Float64("redlock.remaining", i.Remaining.Seconds())))
	}
}

func (t *Telemetry) repaired(ctx context.Context, i redlock.RepairedInfo) {
	t.heals.Add(ctx, 1, t.of(i.Name, onNode(i.Node), attribute.Bool("redlock.forgot", i.Forgot)))
	if span, ok := t.holding.Load(i.Token); ok {
		span.(trace.Span).AddEvent("redlock.heal", trace.WithAttributes(onNode(i.Node)))
	}
}

func (t *Telemetry) ended(ctx context.Context, i redlock.EndedInfo) {
	t.held.Add(ctx, -1, t.of(i.Name))
	t.hold.Record(ctx, i.Held.Seconds(), t.of(i.Name, result(i.Err)...))
	t.leastRemaining.Record(ctx, i.LeastRemaining.Seconds()/i.TTL.Seconds(), t.of(i.Name))
	if span, ok := t.holding.LoadAndDelete(i.Token); ok {
		end(span.(trace.Span), i.Err)
	}
}

func (t *Telemetry) released(ctx context.Context, i redlock.ReleasedInfo) {
	t.release.Record(ctx, i.Elapsed.Seconds(), t.of(i.Name, result(i.Err)...))
	end(t.start(ctx, "release", i.Name, time.Now().Add(-i.Elapsed)), i.Err)
}
