//go:build go1.25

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

// checkRefusal checks that the call's options and the scenario justify the error of a failed
// acquisition.
func (m *lockModel) checkRefusal(ctx context.Context, call *modelCall, err error) {
	m.log.printf("%s: %s returned %v", call.caller, call.method(), err)
	m.checkSkip(call, err)
	mayGiveUp, ok := call.try || call.waitLimit > 0, false
	switch {
	case errors.Is(err, redlock.ErrClosed):
		m.log.count("ErrClosed")
		ok = call.process.closing.Load()
	case errors.Is(err, context.DeadlineExceeded):
		m.log.count("cancellation")
		ok = ctx.Err() != nil
	case errors.Is(err, redlock.ErrHeld):
		m.log.count("ErrHeld")
		ok = mayGiveUp || call.skipHeld
	case errors.Is(err, redlock.ErrSplit):
		ok = mayGiveUp
	case errors.Is(err, redlock.ErrNoQuorum): // also if WaitLimit ends before any attempt is decided
		m.log.count("ErrNoQuorum")
		ok = call.waitLimit > 0 || call.try && !m.scenario.steady()
	}
	if !ok {
		m.log.failf("result", "%s: %v returned %v", call.caller, call, err)
	}
}

func (m *lockModel) checkExtend(ctx context.Context, h *modelHold, ttl time.Duration, before modelSnapshot, err error) {
	after, ok := m.snapshot(h), false
	wanted := before.at + m.scenario.onNode(ttl) - modelRounding
	switch {
	case err == nil && wanted < before.deadline:
		m.log.count("shorter extension")
		ok = before.err == nil
	case err == nil:
		m.log.count("longer extension")
		ok = before.err == nil && (after.deadline >= wanted || after.err != nil)
	case errors.Is(err, redlock.ErrLost), errors.Is(err, redlock.ErrReleased):
		ok = after.err != nil
	case errors.Is(err, context.DeadlineExceeded):
		ok = ctx.Err() != nil
	case errors.Is(err, redlock.ErrNoQuorum):
		m.mu.Lock()
		ok = !m.isExtendableLocked(h) || h.call.process.closing.Load()
		m.mu.Unlock()
	}
	if !ok {
		m.log.failf("result", "Extend(%v) of %v returned %v; before: %v, after: %v", ttl, h, err, before, after)
	}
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
		ok = !m.scenario.steady() || closing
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
	left := &redlock.LeftError{}
	timedOut := ctx.Err() != nil && errors.Is(err, ctx.Err())
	if errors.As(err, &left) {
		m.log.count("LeftError")
	} else if err != nil && !timedOut && !errors.Is(err, redlock.ErrNoQuorum) {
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
		case timedOut:
		case closed && mustRelease:
			m.log.failf("shutdown", "Shutdown did not release %v", h)
		case (h.call.do || state.byShutdown) && m.scenario.steady():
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
