package model

import (
	"slices"
	"time"
)

// This file tracks when each node could serve a client.

// setFailing records that node i fails from now on. executes means that only its replies are affected.
func (m *lockModel) setFailing(i int, executes bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failedUntil[i] = time.Hour
	if !executes {
		m.unreachableUntil[i] = time.Hour
	}
}

// setRecovered records that the fault of node i has ended.
func (m *lockModel) setRecovered(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failedUntil[i] = m.log.now()
	m.unreachableUntil[i] = min(m.unreachableUntil[i], m.log.now())
	m.noteRecoveryLocked(i)
}

// setRestarted records that node i restarts now.
func (m *lockModel) setRestarted(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.youngUntil[i] = m.log.now() + modelGuardWindow
	m.unreachableUntil[i] = max(m.unreachableUntil[i], m.log.now()) // a restart breaks the connections
}

// A modelContact identifies a client's connection to a node.
type modelContact struct {
	owner string
	node  int
}

// noteContact records that a request of p reaches node i now.
func (m *lockModel) noteContact(p *modelProcess, i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	contact := modelContact{owner: p.name, node: i}
	if m.contactedAt[contact] < m.failedUntil[i] {
		m.contactedAt[contact] = m.log.now()
	}
}

// wasUnseenLocked reports whether node i has failed, and no request of p reached it between its
// recovery and the given time.
func (m *lockModel) wasUnseenLocked(p *modelProcess, i int, at time.Duration) bool {
	contactedAt := m.contactedAt[modelContact{owner: p.name, node: i}]
	return m.failedUntil[i] > 0 && (contactedAt < m.failedUntil[i] || contactedAt > at)
}

// healthyNodes returns how many nodes could vote for p without interruption since start. A fault
// counts until the requests that it affected have timed out, and a paused process reads no reply
// in time.
func (m *lockModel) healthyNodes(p *modelProcess, start time.Duration) int {
	start = max(start-m.scenario.settle(), 0)
	if p.hasPausedSince(start) {
		return 0
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	return m.healthyNodesLocked(start)
}

func (m *lockModel) healthyNodesLocked(start time.Duration) (count int) {
	for i := range m.nodes {
		if m.isHealthyLocked(i, start) {
			count++
		}
	}
	return count
}

// isHealthyLocked reports whether node i could vote without interruption since start.
func (m *lockModel) isHealthyLocked(i int, start time.Duration) bool {
	return m.failedUntil[i] <= start && m.youngUntil[i] <= start
}

// mayMissRecovery reports whether a call of p with the given time limit may report an outage that has
// ended. The client learns of each recovery only from a later request, so the faults need not even
// have overlapped.
func (m *lockModel) mayMissRecovery(p *modelProcess, limit time.Duration) bool {
	return limit < modelSettle && m.healthyNodes(p, 0) < m.scenario.quorum()
}

// countAfterFaultLocked records that the named check applies although a node has failed temporarily
// or lost its data, or p has paused.
func (m *lockModel) countAfterFaultLocked(check string, p *modelProcess) {
	now := m.log.now()
	hasEnded := func(until time.Duration) bool { return until > 0 && until <= now }
	if slices.ContainsFunc(m.failedUntil, hasEnded) {
		m.log.count(check + " after a fault")
	}
	if p.hasPausedSince(0) {
		m.log.count(check + " after a pause")
	}
}
