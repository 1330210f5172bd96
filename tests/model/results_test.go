package model

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
)

// This file has the methods of lockModel that check the return values of the API.

// observe checks that Err, Done and Remaining agree with each other and with the model,
// and returns the result of Err. The lock may end or be extended between two readings.
func (m *lockModel) observe(h *modelHold) error {
	m.mu.Lock()
	before := *h
	m.mu.Unlock()
	lock, now := before.lock, m.log.now()
	doneBefore := modelIsDone(lock)
	errBefore, remaining, err := lock.Err(), lock.Remaining(), lock.Err()
	doneAfter := modelIsDone(lock)

	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case doneBefore && errBefore == nil, err != nil && !doneAfter:
		m.log.failf("state", "Done and Err of %v disagree: %v", h, err)
	case err == nil && remaining <= modelStopMargin:
		m.log.failf("state", "%v is held with %v left", h, remaining)
	case errors.Is(errBefore, redlock.ErrReleased) && remaining > 0:
		m.log.failf("state", "%v is released with %v left", h, remaining)
	case before.ended != nil && !errors.Is(err, before.ended):
		m.log.failf("state", "%v ended with %v, but Err now returns %v", h, before.ended, err)
	case remaining > 0 && now+remaining < before.deadline, remaining == 0 && now < before.deadline && err == nil:
		m.log.failf("state", "the deadline of %v moved back from %v to %v", h, before.deadline, now+remaining)
	case before.ended != nil && before.deadline > 0 && now+remaining > max(before.deadline, now) && !m.scenario.pauses && !h.call.process.closing.Load():
		m.log.failf("state", "the deadline of %v moved to %v after it had ended", h, now+remaining)
	case lock.Token() != h.token || lock.Fence() != h.fence:
		m.log.failf("state", "%v changed its token or fence", h)
	}
	m.advanceLocked(h, remaining)
	return err
}

func modelIsDone(lock *redlock.Lock) bool {
	select {
	case <-lock.Done():
		return true
	default:
		return false
	}
}

// A modelSnapshot is a lock's state just before a call.
type modelSnapshot struct {
	at, deadline time.Duration
	err          error
}

func (m *lockModel) snapshot(h *modelHold) modelSnapshot {
	err := m.observe(h)
	m.mu.Lock()
	defer m.mu.Unlock()
	return modelSnapshot{at: m.log.now(), deadline: h.deadline, err: err}
}

func (m *lockModel) checkRelease(h *modelHold, before modelSnapshot, err error) {
	late, closing, ok := before.at >= before.deadline, h.call.process.closing.Load(), false
	switch {
	case err == nil:
		m.log.count("clean release")
		m.checkDeleted("leftover", h)
		ok = !late
	case errors.Is(err, redlock.ErrClosed), errors.Is(err, redlock.ErrReleased):
		ok = closing
	case errors.Is(err, redlock.ErrLost):
		m.log.count("late release")
		ok = late || closing || m.hasLostQuorum(h)
	case errors.Is(err, redlock.ErrNoQuorum):
		ok = m.healthyNodes(h.call.process, h.call.began) < m.scenario.quorum()
	}
	if !ok {
		m.log.failf("result", "Release of %v at %v with deadline %v returned %v", h, before.at, before.deadline, err)
	}
	m.checkLossReported("release", h, before.at, err)
	if m.observe(h) == nil || h.lock.Remaining() > 0 {
		m.log.failf("state", "%v is valid after Release", h)
	}
}

// holdsOf returns the locks that callers have received from p, or from any process if p is nil.
func (m *lockModel) holdsOf(p *modelProcess) (holds []*modelHold) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, h := range m.holds {
		if h.lock != nil && (p == nil || h.call.process == p) {
			holds = append(holds, h)
		}
	}
	return holds
}

// checkClosed checks that a client that was closed or shut down holds and grants nothing.
func (m *lockModel) checkClosed(p *modelProcess) {
	m.mu.Lock()
	m.closed[p.name] = true
	m.mu.Unlock()
	for _, h := range m.holdsOf(p) {
		if m.observe(h) == nil {
			m.log.failf("shutdown", "%v is held after its client was closed", h)
		}
	}
	call := &modelCall{caller: p.name, process: p, name: "closed", ttl: modelGuard, try: true}
	if _, err := p.TryAcquire(context.WithValue(context.Background(), modelCallKey{}, call), call.name, call.ttl); !errors.Is(err, redlock.ErrClosed) {
		m.log.failf("shutdown", "TryAcquire on %s, which is closed, returned %v", p.name, err)
	}
}

// checkShutdown checks that Shutdown released the locks that it may release, and named the others.
func (m *lockModel) checkShutdown(ctx context.Context, p *modelProcess, err error) {
	start, _ := p.shutdownTime()
	deadline, _ := ctx.Deadline()
	mayReportOutage := m.healthyNodes(p, start) < m.scenario.quorum() || m.mayMissRecovery(p, deadline.Sub(m.log.start)-start)

	left := &redlock.LeftError{}
	timedOut := ctx.Err() != nil && errors.Is(err, ctx.Err())
	noQuorum := errors.Is(err, redlock.ErrNoQuorum)
	switch {
	case noQuorum && !mayReportOutage:
		m.log.failf("true outage", "Shutdown of %s returned %+v on a healthy quorum", p.name, err)
	case errors.As(err, &left):
		m.log.count("LeftError")
	case err != nil && !timedOut && !noQuorum:
		m.log.failf("result", "Shutdown of %s returned %v", p.name, err)
	}
	for _, h := range m.holdsOf(p) {
		m.mu.Lock()
		state := *h
		m.mu.Unlock()
		mustRelease := h.call.do || h.call.releaseOnShutdown
		switch closed := errors.Is(state.lock.Err(), redlock.ErrClosed); {
		case closed && !slices.Contains(left.Names, h.call.name):
			m.log.failf("shutdown", "%v was left, but Shutdown returned %v", h, err)
		case timedOut: // the caller gave Shutdown no time for the releases
		case closed && mustRelease:
			m.log.failf("shutdown", "Shutdown did not release %v", h)
		case (h.call.do || state.byShutdown) && !noQuorum:
			m.checkDeleted("shutdown", h)
		}
	}
}

// checkAllEnded checks at the end of a run that the end of each lock was reported and is final.
func (m *lockModel) checkAllEnded() {
	for _, h := range m.holdsOf(nil) {
		if m.observe(h) == nil {
			m.log.failf("state", "%v is held at the end of the run", h)
		}
	}
}
