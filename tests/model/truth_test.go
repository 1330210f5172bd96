package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// This file has the checks of lockModel that compare a result with what the nodes really stored.
// The other checks accept any result that is safe, even if it is inaccurate.

// modelGhost is the owner of stale keys. No client has that name.
const modelGhost = "ghost"

// A modelCopy identifies a value on one node.
type modelCopy struct {
	node        int
	name, value string
}

// sample records what the nodes store. It runs before and after every request.
func (m *lockModel) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sampleLocked()
}

func (m *lockModel) sampleLocked() {
	now := m.log.now()
	for _, name := range m.scenario.names {
		h, copies := m.latest[name], map[string]int{}
		for i, n := range m.nodes {
			value, _, ok := n.Get(name)
			if ok {
				copies[value]++
				m.storedAt[modelCopy{i, name, value}] = now
			}
			if h == nil || value == h.value {
				continue
			}

			h.missingAt[i] = now
			if h.released {
				h.freed[i] = true
			}
		}
		m.noteDisplacementLocked(copies)
		if h != nil {
			m.updateProofLocked(h)
		}
	}
}

// sampleBacklog is like sample, for a node i that may just have ended a hang. Such a node executes
// its whole backlog in one step, so a value that the backlog both sets and deletes shows only in
// the node's answers.
func (m *lockModel) sampleBacklog(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sampleLocked()
	now := time.Now()
	for _, r := range m.nodes[i].Commands() {
		if r.Done.Equal(now) && r.Answer.Value != "" {
			m.storedAt[modelCopy{i, r.Key, r.Answer.Value}] = m.log.now()
		}
	}
}

// erase deletes the key of the named lock's current holder from some nodes. That violates the
// library's safety assumptions, but its calls must still report the loss accurately.
func (m *lockModel) erase(name string, nodes []int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.latest[name]
	if h == nil || h.lock == nil || h.released || h.ended != nil {
		return
	}
	m.sampleLocked()
	for _, i := range nodes {
		if value, _, _ := m.nodes[i].Get(name); value == h.value {
			m.nodes[i].Delete(name)
			m.log.printf("%v: erased on %v", h, m.nodes[i])
			h.erased = true
			m.expectReportLocked(h, i)
		}
	}
	m.checkDeadlineLocked(h)
}

// lose applies a fault that erases all keys of node i.
func (m *lockModel) lose(i int, feature string, fault func(*redlocktest.Node)) {
	m.mu.Lock()
	m.sampleLocked()
	m.failedUntil[i] = max(m.failedUntil[i], m.log.now())
	for _, name := range m.scenario.names {
		value, _, _ := m.nodes[i].Get(name)
		m.erased[modelToken(value)] = true
		if h := m.holds[modelToken(value)]; h != nil {
			// During a release, the copies that are left no longer show whether there was a quorum.
			h.erased, h.quorumLost = true, h.quorumLost || h.released
			m.log.count(feature + " under a holder")
			if feature == "flush" {
				m.expectReportLocked(h, i)
			}
		}
	}
	m.mu.Unlock()
	m.log.printf("%v: %s", m.nodes[i], feature)
	fault(m.nodes[i]) // may answer requests and run hooks, so mu must not be held
	m.checkDeadlines()
}

// plant sets a key without a holder on each of the given nodes that is free, as if the node had
// missed a release.
func (m *lockModel) plant(name string, nodes []int, r modelRand) {
	value, ttl := fmt.Sprintf("%040x/%s", r.Uint64(), modelGhost), r.between(100*time.Millisecond, 700*time.Millisecond)
	for _, i := range nodes {
		if _, _, ok := m.nodes[i].Get(name); !ok {
			m.nodes[i].Set(name, value, ttl)
			m.log.printf("%v: stale key for %q, TTL %v", m.nodes[i], name, ttl)
			m.log.count("stale key")
		}
	}
}

// checkSkip checks that an ErrHeld is justified. During the call, the owner that it names must have
// had a lock, an attempt that the loss guard delayed, a marker, an attempt that seemed to extend its
// key, a delayed extension during its Release, or a value on a quorum. A client cannot distinguish the
// last three cases from a live holder.
func (m *lockModel) checkSkip(call *modelCall, err error) {
	var q *redlock.QuorumError
	if !errors.As(err, &q) || !errors.Is(err, redlock.ErrHeld) || !call.skipHeld && (!call.try || q.Unconfirmed) {
		return
	}
	m.log.count("skip")
	m.mu.Lock()
	defer m.mu.Unlock()
	copies := map[string]int{}
	for c, at := range m.storedAt {
		if c.name == call.name && at >= call.began {
			copies[c.value]++
		}
	}
	for value, count := range copies {
		token, owner, _ := strings.Cut(value, "/")
		h := m.holds[token]
		live := h != nil && (h.ended == nil || h.endedAt >= call.began)
		delayed := h == nil && m.scenario.guards && m.extendedAt[token] > call.began
		stalled := h == nil && m.seemedExtendedLocked(token, call, q)
		named := slices.ContainsFunc(q.Nodes, func(n redlock.NodeResult) bool { return n.Holder == owner })
		if named && (live || delayed || stalled || count >= m.scenario.quorum() || strings.HasSuffix(value, node.MarkSuffix)) {
			return
		}
		if named && h != nil && m.wasExtendedInReleaseLocked(h, call) {
			return
		}
	}
	m.log.failf("true skip", "%s: %v returned %+v, but the nodes stored only %v", call.caller, call, err, copies)
}

// seemedExtendedLocked reports whether call, which returned q, may have mistaken the attempt of token
// for a holder that extends its key. An attempt raises the TTL of its queue grant. If it then stalls,
// the node shows the same as for a holder that crashes after an extension. SkipHeld waits NodeTimeout
// for the attempt's rollback, unless the call runs out of time.
func (m *lockModel) seemedExtendedLocked(token string, call *modelCall, q *redlock.QuorumError) bool {
	raisedAt := m.raisedAt[token]
	waited := m.log.now()-raisedAt >= modelNodeTimeout || modelRanOutOfTime(q)
	return call.skipHeld && raisedAt > call.began && waited
}

// wasExtendedInReleaseLocked reports whether call began before the Release of h returned, and a delayed
// extension of h reached a node during call. SkipHeld takes the growing TTL as proof of a holder. That result
// is correct, because the release had not finished.
func (m *lockModel) wasExtendedInReleaseLocked(h *modelHold, call *modelCall) bool {
	if !call.skipHeld || h.releaseEnd <= call.began {
		return false
	}

	isDelayedExtension := func(r redlocktest.Record) bool {
		hasExtended := r.Op == node.OpExtend && r.Value == h.value && r.Answer.Vote == node.VoteYes
		return hasExtended && r.Arrived.Sub(m.log.start) <= h.endedAt && r.Done.Sub(m.log.start) > call.began
	}
	return slices.ContainsFunc(m.nodes, func(n *redlocktest.Node) bool {
		return slices.ContainsFunc(n.Commands(), isDelayedExtension)
	})
}

// checkLossReported checks err, the result of an operation on h that began at start. It must
// wrap ErrLost if the nodes that the client could reach have lacked the key since then, or have served a rival.
func (m *lockModel) checkLossReported(op string, h *modelHold, start time.Duration, err error) {
	p := h.call.process
	if p.closing.Load() || p.hasPausedSince(start-modelSettle) {
		return
	}
	health := p.Health()
	m.mu.Lock()
	defer m.mu.Unlock()
	var lacking []int
	for i := range m.nodes {
		reachable := m.failedUntil[i] <= max(start-modelSettle, 0) && health[i].State == redlock.NodeUp && health[i].Since.Before(m.log.start.Add(start))
		if reachable && m.hasLackedKeyLocked(h, i, start) {
			lacking = append(lacking, i+1)
		}
	}
	if start >= h.deadline-modelSettle || len(m.nodes)-len(lacking) >= m.scenario.quorum() {
		return
	}
	m.log.count("loss proved by " + op)
	if h.rivalNodes != nil {
		m.log.count("rival found by " + op)
	}
	if !errors.Is(err, redlock.ErrLost) {
		m.log.failf("true loss", "%s of %v returned %+v, but nodes %v have lacked the key or served a rival before %v", op, h, err, lacking, start)
	}
}

// hasLostQuorum reports whether h may have been without a quorum, as far as its client can know.
func (m *lockModel) hasLostQuorum(h *modelHold) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return h.quorumLost || h.seemsLost || h.mayBeLost
}

// needsUnconfirmedRepairLocked reports whether h lacks a quorum without the nodes that have failed since they
// last lacked its key. Such a node may have executed a repair, but the client may have missed the reply.
func (m *lockModel) needsUnconfirmedRepairLocked(h *modelHold) bool {
	if !h.erased {
		return false
	}

	m.sampleLocked()
	confirmed := 0
	for i, n := range m.nodes {
		value, _, _ := n.Get(h.call.name)
		mayBeUnconfirmed := h.missingAt[i] > 0 && m.failedUntil[i] > h.missingAt[i]
		if value == h.value && !mayBeUnconfirmed {
			confirmed++
		}
	}
	return confirmed < m.scenario.quorum()
}
