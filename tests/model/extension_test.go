package model

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
)

// This file has the checks of lockModel for extensions and keep-alive. They follow "Extending" in
// docs/algorithm.md: an extension succeeds if a quorum of nodes has the key and answers in time.

// checkExtend checks err, the result of extending h to ttl.
func (m *lockModel) checkExtend(ctx context.Context, h *modelHold, ttl time.Duration, before modelSnapshot, err error) {
	p, after := h.call.process, m.snapshot(h)
	wanted := before.at + m.scenario.onNode(ttl) - modelRounding

	m.mu.Lock()
	extendable := m.wasExtendableLocked(h, before.at)
	if extendable {
		m.countAfterFaultLocked("extension", p)
	}
	m.mu.Unlock()

	ok := false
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
		deadline, _ := ctx.Deadline()
		limit := deadline.Sub(m.log.start)
		m.checkOutageReported("Extend", p, limit, err)
		mayReportOutage := !extendable || m.mayMissRecovery(p, limit-before.at)
		ok = ctx.Err() != nil && (!errors.Is(err, redlock.ErrNoQuorum) || mayReportOutage)
	case errors.Is(err, redlock.ErrNoQuorum):
		ok = !extendable
	}
	if !ok {
		m.log.failf("result", "Extend(%v) of %v returned %+v; before: %v, after: %v", ttl, h, err, before, after)
	}
}

// mustBeRenewedLocked reports whether keep-alive has had what it needs to keep h until now. It
// retries after a quarter of the remaining time, so the last modelSettle before a loss is enough
// for a renewal, whatever has failed earlier.
func (m *lockModel) mustBeRenewedLocked(h *modelHold) bool {
	// A lock may be granted with little more validity than StopMargin, as after the loss guard's delay.
	// A renewal needs a round trip, and may wait for a node's timeout before it asks a suspect.
	hadTime := m.log.now()-h.since >= 2*modelNodeTimeout
	return h.keptAlive && hadTime && m.wasExtendableLocked(h, m.log.now()-modelSettle)
}

// wasExtendableLocked reports whether a quorum of nodes has had the key of h, and has answered its
// client in time, without interruption since start. A node whose repair was missed counts as having the key.
func (m *lockModel) wasExtendableLocked(h *modelHold, start time.Duration) bool {
	faultsEnded := max(start-m.scenario.settle(), 0) // see healthyNodes
	if m.latest[h.call.name] != h || h.call.process.hasPausedSince(faultsEnded) {
		return false
	}

	m.sampleLocked()
	voters := 0
	for i := range m.nodes {
		hasKey := h.missingAt[i] < max(start, h.since) || h.missedRepair[i] && !h.erased
		if hasKey && m.isHealthyLocked(i, faultsEnded) {
			voters++
		}
	}
	return voters >= m.scenario.quorum()
}
