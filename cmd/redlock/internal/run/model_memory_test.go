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

// mayBeUndone reports whether a kept Job may restore the record after an unlock. As docs/once.md says, that
// happens if the nodes lose the period's attempt between two ticks of the Job, and the unlock falls between
// them too. The nodes then store nothing that could tell the Job of the unlock.
func (m *modelTruth) mayBeUndone(unlock *modelOperation) bool {
	reads := map[*modelProcess][]time.Time{} // in order of time
	for _, c := range m.calls {
		if c.keepsJob {
			reads[c.modelProcess] = append(reads[c.modelProcess], c.reads[unlock.id]...)
		}
	}

	for _, times := range reads {
		times = slices.DeleteFunc(times, func(t time.Time) bool { return !m.reachable(t, t.Add(modelLatency)) })
		next, _ := slices.BinarySearchFunc(times, unlock.ended, time.Time.Compare)
		if next == 0 || next == len(times) {
			continue
		}

		before, after := times[next-1], times[next]
		hasKeptData := func(n int) bool { return !m.wiped(n, before, after) }
		if !slices.ContainsFunc(m.steady(after, after.Add(modelLatency)), hasKeptData) {
			return true
		}
	}
	return false
}
