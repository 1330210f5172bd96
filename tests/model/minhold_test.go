package model

import "time"

// This file has the check of lockModel for Options.MinHold.

// A modelMarker describes the markers that a release must leave.
type modelMarker struct {
	releasedAt time.Duration
	until      time.Duration // the markers do not expire before then
	nodes      []int         // the nodes that had the key at the release, and kept it long enough
}

// expectedMarkerLocked returns the markers for releasing h now, or nil if MinHold has passed.
func (m *lockModel) expectedMarkerLocked(h *modelHold) *modelMarker {
	now, start := m.log.now(), h.since
	if m.scenario.guards && h.call.skipHeld { // the loss guard's delay counts toward MinHold
		start = h.call.began
	}
	left := start + h.call.minHold - now
	if left <= 0 {
		return nil
	}

	// The marker's TTL is rounded down to milliseconds and runs on the node's clock.
	marker := &modelMarker{releasedAt: now, until: now + m.scenario.onNode(left-time.Millisecond)}
	for i, n := range m.nodes {
		// A marker replaces the key only if it arrives before the key expires.
		value, ttl, _ := n.Get(h.call.name)
		if value == h.value && m.scenario.onNode(ttl) > modelNodeTimeout {
			marker.nodes = append(marker.nodes, i)
		}
	}
	return marker
}

// checkMinHoldLocked checks that h was not granted while the markers of previous left no quorum.
func (m *lockModel) checkMinHoldLocked(previous, h *modelHold) {
	marker, p := previous.marker, previous.call.process
	if marker == nil || p.closing.Load() { // Close drops unsent markers
		return
	}

	// A client waits for a quorum of connections before it releases, and sends nothing during a pause.
	faultsEnded := max(marker.releasedAt-m.scenario.settle(), 0)
	if m.healthyNodesLocked(faultsEnded) < m.scenario.quorum() || p.hasPausedSince(marker.releasedAt) {
		return
	}

	// A node that has failed may have missed its marker, or lost it.
	free := len(m.nodes)
	for _, i := range marker.nodes {
		if m.failedUntil[i] <= faultsEnded {
			free--
		}
	}
	if free >= m.scenario.quorum() {
		return
	}

	m.log.count("MinHold")
	m.countAfterFaultLocked("MinHold", p)
	if h.since < marker.until {
		m.log.failf("MinHold", "%v was granted while %v keeps others out until %v", h, previous, marker.until)
	}
}
