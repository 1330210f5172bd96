package redlocktest

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// This file decides when a watched key has changed, as Redis does with CLIENT TRACKING. report.go takes the
// reports to their holders.

// ownTracker is an alias, so that embedding it adds no exported field to Node.
type ownTracker = tracking.Delegate

// A claim is the value that a client has stored under a key.
type claim struct {
	conn       *conn
	key, value string
}

func (m *message) claim() claim { return claim{m.conn, m.command.Key, m.command.Value} }

// A watch lasts until its key changes. It is guarded by the node's mutex.
type watch struct {
	claim
	to     tracking.Watch
	downs  int         // node.downs when it began
	expiry clock.Timer // removes the key when it expires; nil unless the watch is in node.watches
}

func (n *Node) newWatchLocked(c claim, to tracking.Watch) *watch {
	return &watch{claim: c, to: to, downs: n.downs}
}

// isConnectedLocked reports whether the connection on which w began still exists.
func (w *watch) isConnectedLocked() bool { return !w.conn.closed && w.downs == w.conn.node.downs }

// Track implements tracking.Tracker. Its read is no node.Command, so the journal omits it, and it does not
// use up a counted fault.
func (c *conn) Track(key, value string, to tracking.Watch) {
	n := c.node
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.refusalLocked() != nil {
		return
	}

	w := n.newWatchLocked(claim{c, key, value}, to)
	if n.mode == hung {
		n.unread = append(n.unread, w)
		return
	}
	n.readLocked(w)
	if len(n.arrived) > 0 {
		go n.giveReports() // the caller may hold a mutex
	}
}

// readLocked starts w if its key has its value, and reports w otherwise.
func (n *Node) readLocked(w *watch) {
	isWatched := slices.ContainsFunc(n.watches[w.key], func(other *watch) bool { return other.to == w.to })
	if isWatched || redisnode.IsDenied(n.failure) {
		return
	}

	if n.failure != nil || n.keys[w.key].value != w.value || n.lifeLocked(w.key) <= 0 {
		n.reportLocked(w)
		return
	}
	n.startWatchLocked(w)
}

// updateWatchesLocked runs after m has been executed. before is the previous entry of its key.
func (n *Node) updateWatchesLocked(m *message, vote node.Vote, before entry) {
	key, accepted := m.command.Key, vote == node.VoteYes
	startsWatch := accepted && m.watch.Holder != nil

	// A holder gets no report of its own renewal or release.
	if startsWatch || accepted && m.command.Op.Deletes() {
		n.endWatchesLocked(key, func(w *watch) bool { return w.claim == m.claim() })
	}
	if n.keys[key] != before {
		n.changedLocked(key)
	}
	if startsWatch {
		n.startWatchLocked(n.newWatchLocked(m.claim(), m.watch))
	}
}

// startWatchLocked starts w, whose key exists.
func (n *Node) startWatchLocked(w *watch) {
	if !w.isConnectedLocked() { // a hung node executes the commands of a closed connection too
		return
	}
	n.watches[w.key] = append(n.watches[w.key], w)
	w.expiry = n.clock.AfterFunc(n.lifeLocked(w.key), func() { n.expire(w) })
}

// lifeLocked returns the time until key expires, which is zero or negative if it has expired or was removed.
func (n *Node) lifeLocked(key string) time.Duration {
	switch found, ok := n.keys[key]; {
	case !ok:
		return 0
	case found.expires == never:
		return never
	default:
		return found.expires - n.clock.Now()
	}
}

// expire removes the key of w without waiting for a command, as Redis does. A holder therefore notices when
// the node's clock is stepped forward.
func (n *Node) expire(w *watch) {
	n.mu.Lock()
	switch life := n.lifeLocked(w.key); {
	case w.expiry == nil: // the watch has ended since the timer fired
	case life > 0:
		w.expiry.Reset(life)
	default:
		delete(n.keys, w.key)
		n.changedLocked(w.key)
	}
	n.mu.Unlock()
	n.giveReports()
}

// changedLocked ends and reports the watches of key.
func (n *Node) changedLocked(key string) {
	for _, w := range n.endWatchesLocked(key, func(*watch) bool { return true }) {
		n.reportLocked(w)
	}
}

// endWatchesLocked ends the matching watches of key without a report, and returns them.
func (n *Node) endWatchesLocked(key string, matches func(*watch) bool) (ended []*watch) {
	var kept []*watch
	for _, w := range n.watches[key] {
		if !matches(w) {
			kept = append(kept, w)
			continue
		}
		w.expiry.Stop()
		w.expiry = nil
		ended = append(ended, w)
	}

	if kept == nil {
		delete(n.watches, key)
	} else {
		n.watches[key] = kept
	}
	return ended
}

// endBrokenWatchesLocked ends the watches of the connections that have been closed or broken.
func (n *Node) endBrokenWatchesLocked() {
	for key := range n.watches {
		n.endWatchesLocked(key, func(w *watch) bool { return !w.isConnectedLocked() })
	}
}
