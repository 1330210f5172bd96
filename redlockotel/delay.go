package redlockotel

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/quorumlock/redlock"
)

// A delay is a delay by the loss guard that has not ended.
type delay struct {
	since   time.Time
	missing []string // node names
}

func (t *Telemetry) delayed(ctx context.Context, i redlock.DelayedInfo) {
	d := delay{since: time.Now()}
	for _, n := range i.Missing {
		d.missing = append(d.missing, validUTF8(n.Node))
		t.delays.Add(ctx, 1, metric.WithAttributes(onNode(n.Node)))
	}
	t.delaying.Store(i.Call, d)
	t.event(i.Call, "delay", attribute.Float64("redlock.duration", i.Duration.Seconds()), attribute.StringSlice("redlock.missing", d.missing))
}

// endDelay records the duration of the call's delay, if there is one.
func (t *Telemetry) endDelay(ctx context.Context, call uint64) {
	if d, ok := t.delaying.LoadAndDelete(call); ok {
		for _, name := range d.(delay).missing {
			t.delayTime.Add(ctx, time.Since(d.(delay).since).Seconds(), metric.WithAttributes(onNode(name)))
		}
	}
}
