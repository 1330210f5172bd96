package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// This file models CLIENT TRACKING. A server reports the next change of a key on each connection that
// watches the key. The report travels in order with that connection's replies, and ends with the connection.

// A watchedKey is a key whose next change a server reports on one connection.
type watchedKey struct {
	watch tracking.Watch
	state storedKey // the key when the watch began
	by    *message  // the read or extension that began the watch
}

// A trackingRead receives the answer to the read of [link.Track].
type trackingRead struct{ watch tracking.Watch }

// Holder implements [tracking.Watcher].
func (t trackingRead) Holder() tracking.Holder { return t.watch.Holder }

// Answered implements [node.Receiver].
func (t trackingRead) Answered(r *node.Request, a node.Answer) {
	isFailure := a.Vote == node.VoteError && !redisnode.IsDenied(a.Err)
	if isFailure || a.Vote.Denies() && a.Value != r.Value {
		t.watch.Report()
	}
}

// Track implements [tracking.Tracker]. Like the real transport, it does not dial.
func (l *link) Track(key, value string, w tracking.Watch) {
	l.sim.mu.Lock()
	defer l.sim.mu.Unlock()
	if l.sim.refusesTracking || l.closed || l.broken || l.server.down != "" {
		return
	}
	if k := l.conn.watched[key]; k != nil && k.watch == w {
		return
	}

	l.queueLocked(&node.Request{
		Command: &node.Command{Op: node.OpLook, Key: key, Value: value},
		Timeout: l.sim.Plan.ClientTimeout(),
		To:      trackingRead{w},
		Index:   w.Index,
	})
}

// updateWatchLocked starts or ends the watch of a request that the server has just executed. As with the
// real transport, neither a watching extension nor a delete is reported on its own connection.
func (m *message) updateWatchLocked(answer node.Answer) {
	c := &m.command
	isExtended := c.Op == node.OpExtend && answer.Vote == node.VoteYes
	isRead := c.Op == node.OpLook && answer.Value == c.Value

	switch {
	case c.Op.Deletes() && answer.Vote == node.VoteYes:
		delete(m.conn.watched, c.Key)
	case m.watch.Holder != nil && (isExtended || isRead):
		state, _ := m.link.server.stateOf(c.Key)
		k := &watchedKey{watch: m.watch, state: state, by: m}
		m.conn.watched[c.Key] = k
		k.awaitExpiryLocked()
	}
}

// awaitExpiryLocked makes the server look for changes when the key expires at the clock's current rate.
func (k *watchedKey) awaitExpiryLocked() {
	s, key := k.by.link.server, k.state.key
	_, left, ok := s.store.Get(key)
	if !ok || left < 0 {
		return
	}

	s.sim.events.after(s.until(left)-s.sim.Log.Now()+k.by.jitter("expiry")+time.Microsecond, func() {
		s.sim.mu.Lock()
		defer s.sim.mu.Unlock()
		if k.by.conn.watched[key] == k {
			s.reportChangesLocked()
		}
	})
}

// reviewWatchesLocked must be called after a fault has changed the server's keys or its clock.
func (s *server) reviewWatchesLocked() {
	s.reportChangesLocked()
	for _, k := range s.watchesLocked() {
		k.awaitExpiryLocked()
	}
}

// reportChangesLocked ends the watches of the keys that have changed, and sends their reports.
func (s *server) reportChangesLocked() {
	if s.paused {
		s.held = append(s.held, s.reportChangesLocked)
		return
	}

	for _, k := range s.watchesLocked() {
		if state, _ := s.stateOf(k.state.key); state == k.state {
			continue
		}
		delete(k.by.conn.watched, k.state.key)
		report := &message{link: k.by.link, conn: k.by.conn, dice: k.by.diceFor("report"), watch: k.watch, isReport: true}
		report.returnLocked()
	}
}

// watchesLocked returns the watches of the server's open connections, in a deterministic order.
func (s *server) watchesLocked() (all []*watchedKey) {
	for _, l := range s.sim.links {
		if l.server != s || len(l.conn.watched) == 0 {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(l.conn.watched)) {
			all = append(all, l.conn.watched[key])
		}
	}
	return all
}
