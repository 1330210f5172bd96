//go:build unix && go1.25

package run

import (
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/jobrun"
)

// A modelWrite is an interval in which a host had to store something about a period. Who must see it
// follows from the faults alone, so a write that the host omits or botches excuses nothing. The zero
// modelWrite reaches no node.
type modelWrite struct {
	id       string
	from, to time.Time
	onQuorum bool // the host has acted on a quorum's confirmation
}

// keepers returns the nodes that must have w at t, because they were up for the write or for a
// repair that had to find it, and have kept their keys since.
func (m *modelTruth) keepers(w modelWrite, t time.Time) (nodes []int) {
	add := func(from, to time.Time) {
		if m.reachable(from, to) {
			nodes = append(nodes, slices.DeleteFunc(m.steady(from, to), func(n int) bool { return m.wiped(n, from, t) })...)
		}
	}
	if w.from.IsZero() || t.Sub(w.from) > m.retention-time.Second {
		return nil
	}
	add(w.from, w.to)
	if p, _ := m.calendar.Named(w.id); modelWithin(p.Start, m.origin, m.origin.Add(2*m.length)) {
		for _, o := range m.operationsOn("repair", "") {
			if o.began.After(w.to) && o.ended.Before(t) && m.reaches(w, o.began, o.ended.Add(-1)) {
				add(o.began, o.ended)
			}
		}
	}
	return nodes
}

// reaches reports whether a successful read during the interval asks a node that keeps w.
func (m *modelTruth) reaches(w modelWrite, from, to time.Time) bool {
	if w.onQuorum && !m.wiped(-1, w.from, to) && to.Sub(w.from) < m.retention-time.Second {
		return true
	}
	steady := m.steady(from, to)
	return slices.ContainsFunc(m.keepers(w, to), func(n int) bool { return slices.Contains(steady, n) })
}

// sees reports whether a successful read during the interval must find w, or a successor of w.
func (m *modelTruth) sees(w modelWrite, from, to time.Time) bool {
	return !w.to.After(from) && m.reaches(w, from, to)
}

// opening returns the write that precedes the job. With a limit, the job starts only after a quorum has it.
func (m *modelTruth) opening(a *modelAttempt) modelWrite {
	if a.run == nil {
		return modelWrite{}
	}
	return modelWrite{a.id, modelLatest(a.decided, a.run.began.Add(-modelMoment)), a.run.began, m.maxAttempts > 0}
}

// closing returns the writes that follow the job.
func (a *modelAttempt) closing() modelWrite {
	if a.run == nil || a.call.crashed && a.call.crashedAt.Before(a.run.ended.Add(modelMoment)) {
		return modelWrite{}
	}
	return modelWrite{id: a.id, from: a.run.ended, to: a.run.ended.Add(modelMoment)}
}

// follows reports whether the host of a had to find the earlier attempt when it decided to start.
func (m *modelTruth) follows(a, earlier *modelAttempt) bool {
	from := modelLatest(a.acquired, a.decided.Add(-modelMoment))
	return a != earlier && m.sees(m.opening(earlier), from, a.decided)
}

// attemptsOn returns the attempts on a period until t.
func (m *modelTruth) attemptsOn(id string, t time.Time) []*modelAttempt {
	return slices.DeleteFunc(slices.Clone(m.attempts), func(a *modelAttempt) bool { return id == "" || a.id != id || a.decided.After(t) })
}

func (m *modelTruth) operationsOn(api, id string) []*modelOperation {
	return slices.DeleteFunc(slices.Clone(m.operations), func(o *modelOperation) bool { return o.api != api || o.id != id })
}

// mayBeReset reports whether an unlock of the period was in progress during the interval.
func (m *modelTruth) mayBeReset(id string, from, to time.Time) bool {
	return slices.ContainsFunc(m.operationsOn("unlock", id), func(o *modelOperation) bool { return !o.began.After(to) && !o.ended.Before(from) })
}

// wasReset reports whether an unlock within the interval must have taken full effect. A node that it
// misses keeps the record, and a concurrent call may write the record again.
func (m *modelTruth) wasReset(id string, from, to time.Time) bool {
	return slices.ContainsFunc(m.operationsOn("unlock", id), func(o *modelOperation) bool {
		overlaps := func(c *modelCall) bool { return !c.began.After(o.ended) && !c.ended.Before(o.began) }
		return o.err == nil && o.began.After(from) && o.ended.Before(to) && len(m.steady(o.began, o.ended)) == m.nodes &&
			!slices.ContainsFunc(m.calls, func(c *modelCall) bool { return overlaps(c) && len(c.reads[id]) > 0 }) &&
			!slices.ContainsFunc(m.operations, func(c *modelOperation) bool { return c != o && c.api != "History" && overlaps(&c.modelCall) })
	})
}

// leastCount returns how many starts the hosts had to count up to and including a. Only an unlock,
// an expiry, a loss of data or, without a limit, an outage takes a start out of the count.
func (m *modelTruth) leastCount(a *modelAttempt) int {
	if m.counts[a] == 0 {
		m.counts[a] = 1
		for _, earlier := range m.attemptsOn(a.id, a.decided) {
			if m.follows(a, earlier) && !m.mayBeReset(a.id, earlier.decided, a.decided) {
				m.counts[a] = max(m.counts[a], m.leastCount(earlier)+1)
			}
		}
	}
	return m.counts[a]
}

// mostCount is the upper bound. It includes the attempts that could not start.
func (m *modelTruth) mostCount(a *modelAttempt) int {
	return len(slices.DeleteFunc(m.attemptsOn(a.id, a.decided), func(b *modelAttempt) bool { return m.wasReset(a.id, b.decided, a.decided) }))
}

// mayBeLast reports whether a may have reached the limit.
func (m *modelTruth) mayBeLast(a *modelAttempt) bool {
	return m.maxAttempts > 0 && m.mostCount(a) >= m.maxAttempts
}

func (m *modelTruth) mayBeAtLimit(id string, from, to time.Time) bool {
	return slices.ContainsFunc(m.attemptsOn(id, to), func(a *modelAttempt) bool { return m.mayBeLast(a) && !m.wasReset(id, a.decided, from) })
}

// endsAtLimit reports whether the host of r has to record even a failure.
func (m *modelTruth) endsAtLimit(r *modelRun) bool {
	return m.maxAttempts > 0 && !r.lost && slices.ContainsFunc(m.attempts, func(a *modelAttempt) bool { return a.run == r && m.leastCount(a) >= m.maxAttempts })
}

// skips returns the calls of Skip that may be in effect during the interval. A call that has failed
// under the lock may have left its record on a minority.
func (m *modelTruth) skips(id string, from, to time.Time) []*modelOperation {
	return slices.DeleteFunc(m.operationsOn("Skip", id), func(o *modelOperation) bool {
		return o.acquired.IsZero() || o.acquired.After(to) || errors.Is(o.err, jobrun.ErrDone) || m.wasReset(id, o.ended, from)
	})
}

// checkAttempt checks the attempt limit, and that only a mishap or a fault wastes an attempt.
func (m *modelChecker) checkAttempt(a *modelAttempt) {
	if n := m.leastCount(a); m.maxAttempts > 0 && n > m.maxAttempts {
		m.failf(a.call, a.id, "made attempt %d despite a limit of %d", n, m.maxAttempts)
	}
	if by := a.decided.Add(modelMoment); a.run == nil && a.call.undisturbed(by) && len(m.steady(a.acquired.Add(-m.lossGuard), by)) == m.nodes {
		m.failf(a.call, a.id, "used up an attempt without starting the job")
	}
}

// checkSkip checks that Skip refuses a period if and only if the job has succeeded.
func (m *modelChecker) checkSkip(o *modelOperation) {
	var may, must bool
	for _, a := range m.attemptsOn(o.id, o.ended) {
		if r := a.run; r != nil && r.err == nil && r.ended.Before(o.ended) && !m.wasReset(o.id, r.ended, o.began) {
			may, must = true, must || m.sees(a.closing(), o.acquired, o.ended) && !m.mayBeReset(o.id, r.ended, o.ended)
		}
	}
	// If another record came first, the success has not replaced it.
	must = must && len(m.skips(o.id, o.began, o.ended)) == 1 && !slices.ContainsFunc(m.attemptsOn(o.id, o.ended), func(a *modelAttempt) bool {
		return a.run != nil && a.run.err != nil && (a.run.recordable() || m.mayBeLast(a))
	})
	if errors.Is(o.err, jobrun.ErrDone) && !may || o.err == nil && must {
		m.failf(&o.modelCall, o.id, "returned %v (the job has succeeded: %t)", o.err, may)
	}
}
