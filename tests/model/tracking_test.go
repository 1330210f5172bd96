package model

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// This file has the rule Confirm of docs/algorithm.md for losses that close no connection.

const (
	// modelPromptLosses is how many losses a lock confirms at once, within the documented burst of ten
	// confirmations. Each loss takes two, and a contended start may have taken some.
	modelPromptLosses = 3

	// modelRedialBackoff is the longest documented interval between the reads of a node that has failed.
	modelRedialBackoff = time.Second
)

// deleteUnderHolders takes locks whose renewals are far off, and deletes each key on one node after another.
// A rival tries the lock after each deletion.
func (w *modelWorld) deleteUnderHolders() {
	var rivals sync.WaitGroup
	defer rivals.Wait()

	name, holder := w.scenario.names[0], w.newCaller("holder", 0)
	for round := 1; w.log.now() < modelLength; round++ {
		r := newModelRand(holder.rand.Uint64(), holder.name)
		spacing := modelPick(r, 2*modelLatency, 2*modelLatency, modelNodeTimeout, time.Second)
		call := &modelCall{caller: holder.name, process: holder.process.Load(), name: name, ttl: modelRestartTTL, do: r.chance(0.5), timeout: time.Minute}

		holder.acquire(call, func(ctx context.Context) {
			holder.wait(ctx, call.hold, r.between(0, 3*modelFirstRepair))
			for _, i := range r.Perm(len(w.nodes))[r.IntN(len(w.nodes)/2+1):] {
				w.model.erase(name, []int{i})
				rivals.Go(w.newCaller(fmt.Sprintf("rival-%d.%d", round, i+1), 1).tryBriefly)
				time.Sleep(r.between(0, spacing))
			}
			if r.chance(0.3) {
				holder.extend(call.hold, call.ttl, time.Second)
			}
			holder.wait(ctx, call.hold, r.between(0, modelPick(r, 4*modelLatency, time.Second)))
		})
	}
}

// tryBriefly makes one attempt, and releases the lock at once.
func (c *modelCaller) tryBriefly() {
	call := &modelCall{caller: c.name, process: c.process.Load(), name: c.model.scenario.names[0], ttl: modelGuard, try: true, timeout: time.Second}
	c.acquire(call, func(context.Context) {})
}

// expectReportLocked runs when node i loses the key of h, and later checks that the holder has reacted.
func (m *lockModel) expectReportLocked(h *modelHold, i int) {
	if m.scenario.untracked {
		return
	}

	now := m.log.now()
	due := max(now, h.since+modelFirstRepair) + modelSettle
	h.losses++
	if h.losses > modelPromptLosses {
		due += modelFirstRepair
	}
	time.AfterFunc(due-now, func() { m.checkReported(h, i, now) })
}

// checkReported checks that h has ended, or has repaired node i, which lost its key at lostAt.
func (m *lockModel) checkReported(h *modelHold, i int, lostAt time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sampleLocked()
	p, quietSince := h.call.process, max(lostAt-modelRedialBackoff, 0)
	if p.closing.Load() || p.hasPausedSince(quietSince) || !m.isHealthyLocked(i, quietSince) {
		return
	}

	lacking := 0
	for j := range m.nodes {
		if m.isHealthyLocked(j, quietSince) && m.hasLackedKeyLocked(h, j, lostAt+1) {
			lacking++
		}
	}
	hasEnded := h.released || h.ended != nil

	switch {
	case len(m.nodes)-lacking < m.scenario.quorum():
		m.log.count("reported loss of a quorum")
		if !hasEnded {
			m.log.failf("report", "%v is held, although %d nodes have lacked its key since %v", h, lacking, lostAt)
		}
	case !hasEnded && m.wasExtendableLocked(h, lostAt):
		m.log.count("reported loss of a minority")
		isRepaired := m.storedAt[modelCopy{i, h.call.name, h.value}] > lostAt
		if !isRepaired && !m.hasRefusedRepair(i, h, lostAt) {
			m.log.failf("report", "%v has not repaired %v, which lost its key at %v", h, m.nodes[i], lostAt)
		}
	}
}

// hasLackedKeyLocked reports whether node i proves a loss to h from start on: it has lacked the key since
// then, or a rival has held the lock with its vote before then. A repair must not hide that rival.
func (m *lockModel) hasLackedKeyLocked(h *modelHold, i int, start time.Duration) bool {
	hasServedRival := h.rivalAt < start && slices.Contains(h.rivalNodes, i)
	return hasServedRival || m.storedAt[modelCopy{i, h.call.name, h.value}] < start
}

// noteRivalLocked runs when rival is granted, and records whether it runs beside h.
//
// A rival that has lost some of its own keys does not count. It may have collected its votes while each
// node in turn lacked the key of h, which no holder can tell from a rolling restart.
func (m *lockModel) noteRivalLocked(h, rival *modelHold) {
	var nodes []int
	for i, n := range m.nodes {
		if value, _, _ := n.Get(rival.call.name); value == rival.value {
			nodes = append(nodes, i)
		}
	}

	isHeld := !h.released && h.ended == nil && h.deadline > rival.since
	if isHeld && len(nodes) >= m.scenario.quorum() {
		m.log.count("rival")
		h.rivalAt, h.rivalNodes = rival.since, nodes
	}
}

// noteRepair records that a repair with the given value is sent to node i.
func (m *lockModel) noteRepair(value string, i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if h := m.holds[modelToken(value)]; h != nil {
		h.unproven[i] = m.log.now()
	}
}

// updateProofLocked notes whether a majority may lack the key of h at one time, as far as its holder can
// know. That counts a repaired node until the holder has had the chance to find the key on a quorum of other
// nodes, because one of those may have lost the key just before the repair arrived.
func (m *lockModel) updateProofLocked(h *modelHold) {
	if h.released { // a lock that has ended at its StopMargin can still be released cleanly
		return
	}

	now := m.log.now()
	start := now - modelSettle
	kept, witnesses := 0, 0
	for i := range m.nodes {
		if _, isUnproven := h.unproven[i]; isUnproven || h.missingAt[i] == now {
			continue
		}
		kept++
		if h.missingAt[i] < start && m.isHealthyLocked(i, start) {
			witnesses++
		}
	}
	if kept < m.scenario.quorum() && len(h.unproven) > 0 {
		h.mayBeLost = true
	}

	isYoung := start < h.since+modelFirstRepair // such a lock puts off its confirmations
	if isYoung || h.ended != nil || witnesses < m.scenario.quorum() || h.call.process.hasPausedSince(start) {
		return
	}
	for i, repairedAt := range h.unproven {
		if max(repairedAt, h.missingAt[i]) < start && m.isHealthyLocked(i, start) {
			delete(h.unproven, i)
		}
	}
}
