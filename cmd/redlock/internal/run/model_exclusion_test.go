//go:build unix

package run

import (
	"slices"
	"strings"
	"time"
)

// A modelLoss is a restart or a flush that erased an unexpired key of the job's lock.
type modelLoss struct {
	modelEvent
	node int
}

// losses returns the events up to t that erased a key of the lock under which a was made.
func (m *modelTruth) losses(a *modelAttempt, t time.Time) (all []modelLoss) {
	for _, h := range m.holds {
		if !strings.HasPrefix(h.value, a.token) {
			continue
		}

		events := m.events[h.node]
		first := slices.IndexFunc(events, func(e modelEvent) bool { return e.at.After(h.from) && (e.kind == "restart" || e.kind == "flush") })
		if first >= 0 && !events[first].at.After(h.to) && !events[first].at.After(t) {
			all = append(all, modelLoss{modelEvent: events[first], node: h.node})
		}
	}
	return all
}

// mayShareLock reports whether docs/guarantees.md allows the hosts of two attempts to hold the lock
// together at t. That takes a loss of one of their own keys, which the guards do not cover.
func (m *modelTruth) mayShareLock(a, b *modelAttempt, t time.Time) bool {
	losses := slices.Concat(m.losses(a, t), m.losses(b, t))
	if m.restartGuard > 0 { // it covers any number of restarts, but no flush
		losses = slices.DeleteFunc(losses, func(l modelLoss) bool { return l.kind == "restart" })
	}
	if m.lossGuard == 0 {
		return len(losses) > 0
	}

	// The loss guard covers the losses of one node in any period of the guard plus drift.
	window := m.lossGuard + m.lossGuard/50
	return slices.ContainsFunc(losses, func(first modelLoss) bool {
		return slices.ContainsFunc(losses, func(second modelLoss) bool {
			return second.node != first.node && modelWithin(second.at, first.at, first.at.Add(window))
		})
	})
}

// mayHaveRival reports whether another host may have made an attempt on the same period while the
// host of a held the lock, up to t.
func (m *modelTruth) mayHaveRival(a *modelAttempt, t time.Time) bool {
	return slices.ContainsFunc(m.attemptsOn(a.id, t), func(b *modelAttempt) bool {
		return b.call != a.call && b.call.ended.After(a.acquired) && m.mayShareLock(a, b, t)
	})
}

// checkExclusion checks that the job of a did not start while another job ran under the lock.
func (m *modelChecker) checkExclusion(a *modelAttempt) {
	if a.run == nil {
		return
	}

	began := a.run.began
	for _, b := range m.attempts {
		other := b.run
		if b == a || other == nil || other.began.After(began) || !other.ended.After(began) {
			continue
		}

		outlivedLock := other.stubborn && other.lost
		if !outlivedLock && !m.mayShareLock(a, b, began) {
			m.failf(a.call, a.id, "started while %s ran the job", b.call.name)
		}
	}
}
