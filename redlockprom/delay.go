package redlockprom

import (
	"context"
	"time"

	"github.com/quorumlock/redlock"
)

// A delay is a delay by the loss guard that has not ended.
type delay struct {
	since   time.Time
	missing []redlock.NodeResult
}

func (m *Metrics) delayed(_ context.Context, i redlock.DelayedInfo) {
	m.delaying.Store(i.Call, delay{time.Now(), i.Missing})
	for _, n := range i.Missing {
		m.delays.WithLabelValues(validLabel(n.Node)).Inc()
	}
}

// endDelay records the duration of the call's delay, if there is one.
func (m *Metrics) endDelay(call uint64) {
	if d, ok := m.delaying.LoadAndDelete(call); ok {
		for _, n := range d.(delay).missing {
			m.delaySeconds.WithLabelValues(validLabel(n.Node)).Add(time.Since(d.(delay).since).Seconds())
		}
	}
}
