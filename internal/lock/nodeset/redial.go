package nodeset

import (
	"time"

	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
)

const (
	// redialShare divides the time for which a node has been failing to give the pause between two
	// redials. A repair needs a quorum, so it must be over before a rolling restart stops the next node.
	redialShare = 100

	// reconnectSpacing limits the dials to a node that accepts connections and then closes them.
	reconnectSpacing = 500 * time.Millisecond
)

// Disconnected records that a connection has ended, and calls Hooks.Disconnected. It is a
// disconnect.Handler.
func (m *Member) Disconnected(served func(key string) bool) {
	m.disconnectedAt.Store(int64(m.set.Now()))
	if hook := m.set.Hooks.Disconnected; hook != nil {
		hook(m.index, served)
	}
}

// DisconnectedSince reports whether a connection has ended at or after since, which must be positive.
func (m *Member) DisconnectedSince(since time.Duration) bool {
	return time.Duration(m.disconnectedAt.Load()) >= since
}

// IsFailing reports whether the node's health predicts that an extension of key would fail.
func (m *Member) IsFailing(key string) bool { return m.failure(node.OpExtend, key).Vote.Failed() }

// FailsWhileReady reports whether the node has refused its latest request, although it is ready. A node that
// needs no connection is always ready, so only a reply can show that it has recovered, and a dial cannot.
func (m *Member) FailsWhileReady() bool { return m.reach() == refusing && m.node.Ready() }

// RedialDelay returns how long to wait before the next call of Redial on behalf of key.
func (m *Member) RedialDelay(key string) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.healthOfLocked(key)
	if h.state() == Up {
		return 0
	}
	return min(time.Since(h.since)/redialShare, maxBackoff)
}

// Redial connects the node if necessary, even during its own backoff, and waits for the result.
func (m *Member) Redial() error {
	closed := m.set.Activity.Closed
	if last := time.Duration(m.redialedAt.Load()); last != 0 && m.DisconnectedSince(last) {
		if err := wait.For(closed, last+reconnectSpacing-m.set.Now()); err != nil {
			return err
		}
	}

	began := m.set.Now()
	err := m.tryConnect(closed)
	if err == nil {
		m.redialedAt.Store(int64(began))
	}
	return err
}
