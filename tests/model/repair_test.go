package model

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// This file tracks the rule Confirm of docs/algorithm.md for nodes that refuse an attempt. Such a node
// excuses the loss of a lock only if its holder had no chance to repair that node.

// modelFirstRepair is the documented age at which a holder first repairs a node that has refused it.
const modelFirstRepair = 250 * time.Millisecond

// watchRepairs notes the missed repairs of h, which has just been granted, whenever its age has doubled.
func (m *lockModel) watchRepairs(h *modelHold) {
	for age := modelFirstRepair; age == modelFirstRepair || age < h.call.ttl/3; age *= 2 {
		time.AfterFunc(age+modelSettle, func() { m.noteMissedRepairs(h, h.since+age) })
	}
}

// noteMissedRepairs marks each node that has refused h and is still empty, although nothing has kept
// the holder from repairing that node at the time due.
func (m *lockModel) noteMissedRepairs(h *modelHold, due time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	start := due - modelSettle // an extension that began earlier may have taken the place of the repair
	if h.released || h.ended != nil || !m.wasExtendableLocked(h, start) {
		return
	}

	for i := range m.nodes {
		if !m.hasRefusedLocked(i, h) {
			continue
		}
		m.log.count("refused holder")
		if !m.hasStoredSinceLocked(i, h.call.name, start) && !h.erased {
			m.log.printf("%v: not repaired on %v, which was due at %v", h, m.nodes[i], due)
			h.missedRepair[i] = true
		}
	}
}

// hasRefusedLocked reports whether node i has refused the attempt of h, and neither the node nor the
// client has had a fault since shortly before then.
func (m *lockModel) hasRefusedLocked(i int, h *modelHold) bool {
	return slices.ContainsFunc(m.nodes[i].Commands(), func(r redlocktest.Record) bool {
		isAttempt := r.Value == h.value && (r.Op == node.OpAcquire || r.Op == node.OpSwap)
		start := max(r.Arrived.Sub(m.log.start)-modelSettle, 0)
		return isAttempt && r.Answer.Vote.Denies() && m.isHealthyLocked(i, start) && !h.call.process.hasPausedSince(start)
	})
}

// hasStoredSinceLocked reports whether node i has had any value for name at start or later.
func (m *lockModel) hasStoredSinceLocked(i int, name string, start time.Duration) bool {
	for c, at := range m.storedAt {
		if c.node == i && c.name == name && at >= start {
			return true
		}
	}
	return false
}
