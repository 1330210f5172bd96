//go:build unix

package run

import (
	"slices"
	"time"
)

// checkMemory checks that the Job of r does not repeat its own success in the current period, even if
// every node has lost its keys.
func (m *modelChecker) checkMemory(r *modelRun) {
	p, _ := m.calendar.Named(r.id)
	if r.id == "" || !r.began.Before(p.End) {
		return
	}

	for _, earlier := range m.runs {
		isOwnSuccess := earlier.call.modelProcess == r.call.modelProcess && earlier.id == r.id && earlier.err == nil
		if isOwnSuccess && earlier.ended.Before(r.began) && !m.mayLookUnlocked(earlier, r) {
			m.failf(r.call, r.id, "repeated the success of %s on the same Job", earlier.call.name)
		}
	}
}

// mayLookUnlocked reports whether a node may have had an attempt without the record of a success, between
// that success and the later run. A Job takes that for an unlock.
func (m *modelTruth) mayLookUnlocked(success, later *modelRun) bool {
	id, from, to := success.id, success.ended, later.began
	hasOtherWriter := slices.ContainsFunc(m.attemptsOn(id, to), func(a *modelAttempt) bool {
		return a.run != success && a.run != later && a.call.ended.After(from)
	})
	if hasOtherWriter || m.mayBeReset(id, from, to) || len(m.skips(id, from, to)) > 0 {
		return true
	}

	// The record and the attempt are two keys, so a fault can come between their writes or repairs.
	isInterrupted := func(at time.Time) bool {
		return modelWithin(at, from, to) && m.happened(-1, at, at.Add(modelMoment), "up", "down", "pause", "restart", "flush")
	}
	return len(m.steady(from, from.Add(modelMoment))) < m.nodes ||
		slices.ContainsFunc(m.calls, func(c *modelCall) bool { return slices.ContainsFunc(c.reads[id], isInterrupted) }) ||
		slices.ContainsFunc(m.operations, func(o *modelOperation) bool { return slices.ContainsFunc(o.reads[id], isInterrupted) })
}
