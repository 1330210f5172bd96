package model

import (
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

// This file has the checks of lockModel that read the nodes' keys.

func modelToken(value string) string {
	token, _, _ := strings.Cut(value, "/")
	return token
}

// expiries returns when the lock's key expires on each node that has it, ignoring MinHold markers.
func (m *lockModel) expiries(h *modelHold) (all []time.Duration) {
	for _, n := range m.nodes {
		value, left, ok := n.Get(h.call.name)
		if ok && modelToken(value) == h.token && !strings.HasSuffix(value, node.MarkSuffix) {
			all = append(all, m.log.now()+m.scenario.onNode(left))
		}
	}
	return all
}

// checkDeadlines runs after every request, because a request can shorten or delete a key.
func (m *lockModel) checkDeadlines() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, h := range m.latest {
		m.checkDeadlineLocked(h)
	}
}

// checkDeadlineLocked checks that a quorum of nodes keeps the key until the lock's deadline.
func (m *lockModel) checkDeadlineLocked(h *modelHold) {
	if h.released || h.deadline <= m.log.now()+modelRounding {
		return
	}
	expiries, covered := m.expiries(h), 0
	for _, expiry := range expiries {
		if h.deadline <= expiry+modelRounding {
			covered++
		}
	}
	if covered >= m.scenario.quorum() {
		return
	}
	if h.quorumLost = h.erased; !h.erased {
		m.log.failf("deadline", "%v is valid until %v, but its keys expire at %v and the quorum is %d", h, h.deadline, expiries, m.scenario.quorum())
	}
}

// checkKeyTTLLocked checks that the keys of a new lock expire within its TTL or MinHold, so that a
// crashed holder blocks others no longer than that.
func (m *lockModel) checkKeyTTLLocked(h *modelHold) {
	limit := m.log.now() + m.scenario.onNode(max(h.call.ttl, h.call.minHold)) + modelRounding
	if expiries := m.expiries(h); len(expiries) > 0 && slices.Max(expiries) > limit {
		m.log.failf("key TTL", "%v has a TTL of %v, but its keys expire at %v", h, h.call.ttl, expiries)
	}
}

// checkDeleted checks that a quorum of nodes is free of a released lock's key, or was during the
// release. Repairs and the loss guard repeat a SET that has timed out, so a node that gets requests
// late can execute one SET before the delete and another after it.
func (m *lockModel) checkDeleted(check string, h *modelHold) {
	m.mu.Lock()
	defer m.mu.Unlock()
	left := len(m.expiries(h))
	if m.scenario.faults {
		left = min(left, len(m.nodes)-len(h.freed))
	}
	if len(m.nodes)-left < m.scenario.quorum() {
		m.log.failf(check, "%v was released, but %d nodes still have its key", h, left)
	}
}

// watchLeftovers checks that every key without a holder is soon gone, whether a
// release, a failed attempt or a cancellation left it.
func (m *lockModel) watchLeftovers() {
	firstSeen := map[modelCopy]time.Duration{}
	for ; m.log.now() < modelLength+modelSettle; time.Sleep(modelSettle / 4) {
		for i, n := range m.nodes {
			for _, name := range m.scenario.names {
				value, _, ok := n.Get(name)
				k := modelCopy{i, name, value}
				if !ok || m.mayRemain(i, value) {
					delete(firstSeen, k)
					continue
				}
				if since, seen := firstSeen[k]; !seen {
					firstSeen[k] = m.log.now()
				} else if m.log.now()-since >= m.scenario.settle() {
					m.log.failf("leftover", "%v has had key %q = %q without a holder since %v", n, name, value, since)
				}
			}
		}
	}
}

// mayRemain reports whether node i has a reason to keep value now.
func (m *lockModel) mayRemain(i int, value string) bool {
	token, owner, _ := strings.Cut(strings.TrimSuffix(value, node.MarkSuffix), "/")
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.holds[token]
	switch {
	case m.closed[owner], owner == modelGhost: // a closed client deletes nothing
		return true
	case m.unreachableUntil[i] > max(m.log.now()-modelCleanupBackoff, 0):
		return true // the first delete may not have been executed, and its retry may not be due
	case m.processes[owner].hasPausedSince(m.log.now() - modelSettle): // a paused client sends nothing
		return true
	case !m.deleted[token] && m.healthyNodesLocked(max(m.log.now()-modelSettle, 0)) < m.scenario.quorum():
		return true // a client waits for a quorum of connections before it releases, or uses a grant
	case h == nil:
		return m.mayBeUnnoticedGrantLocked(i, token) || m.mayBeDelayedLocked(token) || m.mayBeInGraceLocked(token)
	case strings.HasSuffix(value, node.MarkSuffix):
		return m.log.now() < h.since+h.call.minHold
	default:
		return !h.released
	}
}

// mayBeUnnoticedGrantLocked reports whether node i may have granted the key to token without its
// client's knowledge: the notification was lost, or a poll arrived after the cleanup had ended.
// Such a grant expires within a second.
func (m *lockModel) mayBeUnnoticedGrantLocked(i int, token string) bool {
	polledAt, polled := m.polledAt[token]
	lostNotification := !m.deleted[token] && m.failedUntil[i] > polledAt
	latePoll := m.unreachableUntil[i] > polledAt
	return polled && (lostNotification || latePoll)
}

// mayBeDelayedLocked reports whether the loss guard may be delaying the attempt of token, which
// keeps its keys meanwhile.
func (m *lockModel) mayBeDelayedLocked(token string) bool {
	return m.scenario.guards && !m.deleted[token]
}
