package model

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// This file has the rules Away, Confirm and Grace of docs/algorithm.md.

const (
	// modelRestartTTL is so long that a restarted node cannot count on the next renewal.
	modelRestartTTL = 10 * time.Second

	// The documented limits: outages this close together count as one, and a client may wait this long
	// before it dials a node whose connection has ended again.
	modelRepairTime       = 250 * time.Millisecond
	modelReconnectSpacing = 500 * time.Millisecond

	// A node is away if a new connection gets no answer for modelSlowRedial. A client asks a failing node
	// again after modelRedialPause.
	modelSlowRedial  = 500 * time.Millisecond
	modelRedialPause = 40 * time.Millisecond
)

// modelGrace returns how long a waiter holds back after the outage of a majority.
func modelGrace(ttl time.Duration) time.Duration { return min(ttl/10, time.Second) + modelStopMargin }

// restartEmpty restarts the nodes without their data during the job: one after another, or all at once.
func (j *modelJob) restartEmpty() {
	w := j.world
	s, r := w.scenario, newModelRand(w.scenario.seed, "faults")
	time.Sleep(r.between(modelFirstRepair, time.Second) + modelSettle)
	holder := w.model.latestHold(s.names[0])
	for i := range w.nodes {
		w.model.awaitRepair(holder, i, 0)
	}

	isRolling := s.nodes > 1 && r.chance(0.5)
	var loading time.Duration
	if snapshot := newModelRand(s.seed, "loading"); snapshot.chance(0.5) {
		loading = snapshot.between(0, 2*modelGrace(modelRestartTTL))
		if isRolling {
			loading /= time.Duration(s.nodes) // all restarts must fit into the job
		}
	}

	if isRolling {
		for _, i := range r.Perm(s.nodes) {
			w.stopAndForget(r.between(0, 300*time.Millisecond), loading, i)
			back := w.log.now()
			time.Sleep(modelRepairTime + modelSettle)
			w.model.awaitRepair(holder, i, back)
			w.log.count("repair after a restart")
		}
		return
	}

	w.stopAndForget(r.between(modelSettle, time.Second), loading, r.Perm(s.nodes)...)
	back := w.log.now()
	time.Sleep(modelRepairTime)
	w.model.checkStopped(holder)
	time.Sleep(modelGrace(modelRestartTTL))
	w.model.checkGrace(holder, back)
}

// stopAndForget keeps the nodes down for d, and starts them without their data. They then answer LOADING
// for the given time, as a server does whose snapshot predates the lock.
func (w *modelWorld) stopAndForget(d, loading time.Duration, nodes ...int) {
	for _, i := range nodes {
		w.startFault(i, modelDown(w.nodes[i]))
		w.model.lose(i, "empty restart", (*redlocktest.Node).Forget)
	}
	time.Sleep(d)

	if loading > 0 {
		w.log.count("loading after a restart")
		for _, i := range nodes {
			w.startFault(i, modelLoading(w.nodes[i]))
			w.nodes[i].Up()
		}
		time.Sleep(loading)
	}
	for _, i := range nodes {
		w.recoverNode(i)
	}
}

func (m *lockModel) latestHold(name string) *modelHold {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.latest[name]
}

// awaitRepair checks that h is held and has its key on node i, which has been up since back.
//
// A repair never overwrites a key, and a waiter's attempt can be in its way. awaitRepair then waits for the
// next repair, which is due when the time since back has doubled.
func (m *lockModel) awaitRepair(h *modelHold, i int, back time.Duration) {
	for since := back; ; {
		value, _, _ := m.nodes[i].Get(h.call.name)
		err := m.observe(h)
		if err == nil && value == h.value {
			return
		}
		if err != nil || !m.hasRefusedRepair(i, h, since) {
			m.log.failf("confirm", "%v has error %v, and %v has had no repair since %v", h, err, m.nodes[i], since)
			return
		}

		since = m.log.now()
		time.Sleep(since - back + modelSettle)
	}
}

// hasRefusedRepair reports whether node i had another key when h asked it to extend or repair its own, at since or later.
func (m *lockModel) hasRefusedRepair(i int, h *modelHold, since time.Duration) bool {
	return slices.ContainsFunc(m.nodes[i].Commands(), func(r redlocktest.Record) bool {
		isRepair := r.Value == h.value && (r.Op == node.OpExtend || r.Op == node.OpHeal)
		return isRepair && r.Answer.Vote == node.VoteForeign && r.Arrived.Sub(m.log.start) >= since
	})
}

// checkStopped checks that h has ended, because all nodes have come back without its key.
func (m *lockModel) checkStopped(h *modelHold) {
	m.log.count("loss after a restart")
	if m.observe(h) == nil {
		m.log.failf("confirm", "%v is held, although all nodes have lost its key", h)
	}
}

// checkGrace checks that no waiter for h got the lock during the grace that began at back.
func (m *lockModel) checkGrace(h *modelHold, back time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, next := range m.holds {
		if next == h {
			continue
		}
		m.log.count("grace")
		if next.since < back+modelGrace(next.call.ttl) {
			m.log.failf("grace", "%v was granted at %v, but the nodes came back at %v", next, next.since, back)
		}
	}
}

// A modelAbsence says when clients may count a node as away. A time of an hour means that it has not come yet.
type modelAbsence struct {
	since, until             time.Duration // until is 0 if the node has never been away
	silentSince, silentUntil time.Duration // the latest period in which a client may have had no answer
}

// noteFault runs just before a fault of node i begins.
func (m *lockModel) noteFault(i int, symptom modelSymptom) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a, now := &m.absences[i], m.log.now()

	// A node stays away for a client that gets no answer between two faults.
	isStillAway := a.until > now && m.isUnheardLocked(i)
	if symptom == modelRefuses || symptom == modelSilent && isStillAway {
		m.goAwayLocked(i, isStillAway)
	}
	if symptom != modelSilent {
		return
	}

	if a.silentUntil <= now {
		a.silentSince = now
	}
	a.silentUntil = time.Hour
	since := a.silentSince
	time.AfterFunc(max(since+modelSlowRedial-now, 1), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if a.silentSince == since && a.silentUntil > m.log.now() && a.until != time.Hour {
			m.goAwayLocked(i, false)
			if m.failedUntil[i] != time.Hour {
				m.noteRecoveryLocked(i)
			}
		}
	})
}

// isUnheardLocked reports whether an open client may have had no answer from node i since its latest fault.
func (m *lockModel) isUnheardLocked(i int) bool {
	for owner, p := range m.processes {
		if !m.closed[owner] && m.wasUnseenLocked(p, i, m.log.now()-modelLatency) {
			return true
		}
	}
	return false
}

// goAwayLocked records that node i is away until its fault ends.
func (m *lockModel) goAwayLocked(i int, isStillAway bool) {
	a := &m.absences[i]
	if !isStillAway {
		a.since = m.log.now()
	}
	a.until = time.Hour
	m.noteOutageLocked(i)
}

// noteRecoveryLocked runs when the fault of node i has ended.
func (m *lockModel) noteRecoveryLocked(i int) {
	a, now := &m.absences[i], m.log.now()
	if a.silentUntil == time.Hour {
		a.silentUntil = now + modelNodeTimeout + modelRedialPause // a lost read times out, and the client asks again
	}
	if a.until == time.Hour {
		a.until = now + modelReconnectSpacing
		m.noteOutageLocked(i)
	}
}

// noteOutageLocked runs when node i goes away or comes back. If a majority has been away with it or shortly
// before it, a waiter's grace begins as soon as its client has an answer from one of those nodes. After the
// outage of a minority, a waiter has a grace only if it finds another value.
func (m *lockModel) noteOutageLocked(i int) {
	m.displaceUntil = m.log.now() + modelReconnectSpacing + modelGrace(slices.Max(m.scenario.ttls()))

	away := slices.DeleteFunc(slices.Clone(m.absences), func(a modelAbsence) bool {
		return a.until == 0 || a.until < m.absences[i].since-modelRepairTime
	})
	if len(m.nodes)-len(away) < m.scenario.quorum() {
		m.graceUntil = m.displaceUntil
	}
}

// noteDisplacementLocked records a value that has a quorum while another value is left, which may be that of
// a displaced holder. copies has the number of nodes for each value of one key.
func (m *lockModel) noteDisplacementLocked(copies map[string]int) {
	for value, count := range copies {
		if len(copies) > 1 && count >= m.scenario.quorum() {
			m.displacing[modelToken(value)] = m.displaceUntil
		}
	}
}

// mayBeInGraceLocked reports whether the attempt of token may be holding back, with its keys in place. Only
// an attempt that has won a quorum does that.
func (m *lockModel) mayBeInGraceLocked(token string) bool {
	copies := 0
	for c := range m.storedAt {
		if modelToken(c.value) == token {
			copies++
		}
	}
	return m.log.now() < max(m.graceUntil, m.displacing[token]) && !m.deleted[token] && copies >= m.scenario.quorum()
}
