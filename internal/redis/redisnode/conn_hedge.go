package redisnode

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A long timeout outlasts a stall of the server, but is slow to detect a dead connection; see patience.
// After a third of such a timeout, the sender therefore starts a second dial, the hedge, and the
// connection that answers first takes the later requests. A stalled server answers the old connection
// first, because a handshake takes at least two round trips.
//
// The requests in flight keep their timeouts, because their callers may not retry. If such a timeout
// passes in silence, the connection is overdue. A retry must not be spent on it, so the sender acts
// as if it had no connection until a reply arrives or a dial ends.

// maxStall is how long a connection with long timeouts stays in use without a reply, unless a hedge
// replaces it.
const maxStall = 3 * time.Second

// A hedge is the state of a connection's second dial.
type hedge struct {
	roundTrip time.Duration // of the latest reply
	notBefore time.Time     // see overtakeLocked

	// Any reply resets these fields.
	dial    *dialing // the second dial, or nil if it has not started
	overdue bool     // a long timeout has passed in silence
}

// ownTimeout returns the timeout of a connection's own commands, such as PING.
func (s *sender) ownTimeout() time.Duration {
	if s.isPatient() {
		return max(maxStall, s.settings.NodeTimeout)
	}
	return s.settings.NodeTimeout
}

// needsDialLocked reports whether the sender has no connection, or only an overdue connection.
func (s *sender) needsDialLocked() bool { return s.conn == nil || s.conn.hedge.overdue }

// hedgeDelayLocked returns the silence after which a long call starts the hedge.
func (c *conn) hedgeDelayLocked(long *call) time.Duration {
	nodeTimeout := c.sender.settings.NodeTimeout
	if c.ping == pingSent {
		// An idle connection is more often dead than stalled, and all requests wait for its check. The
		// limit is for a round trip that has included a stall.
		return min(c.hedge.roundTrip+nodeTimeout, maxSilence)
	}
	return max(c.hedge.roundTrip+nodeTimeout, long.timeout/3)
}

// hedgeLocked starts the dial that is due, if any.
func (c *conn) hedgeLocked(scan *deadlineScan) {
	s := c.sender
	switch {
	case c.isRetiredLocked():
	case c.hedge.overdue: // dial regularly, because a partition may swallow any dial
		c.hedge.dial = s.dialLocked(maxRedial)
		scan.next = earlier(scan.next, c.hedge.dial.since.Add(maxRedial))
	case c.hedge.dial == nil:
		isDue := func(waiting call) bool {
			due := later(waiting.start, c.heard).Add(c.hedgeDelayLocked(&waiting))
			return s.isLong(&waiting) && scan.hasPassed(later(due, c.hedge.notBefore))
		}
		if slices.ContainsFunc(c.inFlight.all(), isDue) {
			c.hedge.dial = s.dialLocked(0)
		}
	}
}

// markOverdueLocked records that a long timeout has passed in silence.
func (c *conn) markOverdueLocked(now time.Time) {
	c.hedge.overdue = true
	c.sender.redial.silentAt = now
	c.sender.warmUntil.Store(0)
}

// answered records a reply to a call. The second dial can no longer overtake the connection.
func (h *hedge) answered(roundTrip time.Duration) { h.roundTrip, h.dial = roundTrip, nil }

// endHedge cancels the dials, and puts an overdue connection back into use. The reader calls it after
// delivering the replies, because a retry chooses its timeout from their latency.
func (c *conn) endHedge() {
	s := c.sender
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.isRetiredLocked() { // the sender needs its dials
		return
	}

	c.hedge.overdue = false
	s.redial.recovered()
	s.changeLocked()
	c.wakeWriter()
	c.watchLocked(c.heard.Add(s.settings.NodeTimeout)) // the remaining calls may need another hedge
}

// overtakeLocked is called when the dial of c has ended with dialErr. It retires the sender's
// connection if that has lost the race, and returns the requests that fail as a result.
func (c *conn) overtakeLocked(dialErr error) []result {
	old := c.sender.conn
	switch {
	case old == nil || old.hedge.dial == nil || old.hasInput():
		return nil
	case dialErr != nil && !old.hedge.overdue: // the server may be healthy but accept no new connections
		return nil
	}

	// The server may answer handshakes but delay requests, as during CLIENT PAUSE WRITE. Further hedges
	// would then keep replacing the connection.
	c.hedge.notBefore = time.Now().Add(maxStall)
	// A retransmitted SET could bring a key back after its delete on the new connection.
	old.discardOnClose()
	if dialErr == nil && c.master != old.master {
		return old.abandonLocked(errMasterMoved)
	}
	return old.retireLocked(node.ErrTimeout)
}

// abandonLocked is like retireLocked, for a server that is no longer the master. It also fails the
// long requests in flight, which could otherwise use up their lock's time. The exchange of a ticket
// keeps waiting, because it cannot be retried.
func (c *conn) abandonLocked(cause error) (results []result) {
	calls := c.inFlight.all()
	for i := range calls {
		if lost := &calls[i]; isAwaited(*lost) && c.sender.isLong(lost) && !lost.r.MustExist {
			results = append(results, lost.expire(cause))
		}
	}
	c.closeIfDrainedLocked() // c may already be retired
	return append(results, c.retireLocked(cause)...)
}

// abandon ends the requests that should not wait for a former master of a Cluster. A server that still
// replies keeps its requests, because it redirects them.
func (s *sender) abandon(cause error) {
	s.turns.abandon(cause)

	var results []result
	s.mu.Lock()
	if isSilent := s.conn == nil || s.conn.hedge.dial != nil; isSilent && s.isPatient() {
		if s.conn != nil {
			results = s.conn.abandonLocked(cause)
		}
		results = append(results, s.reviewQueueLocked(cause)...)
	}
	s.mu.Unlock()
	s.deliver(results)
}

// isUrgentLocked reports whether next is a delete that must not wait for an earlier script on its key,
// because the server is stalled and the process may exit before that script times out.
func (c *conn) isUrgentLocked(next *call, now time.Time) bool {
	s := c.sender
	return next.r.Op.Deletes() && s.isLong(next) && now.Sub(c.silentSinceLocked(now)) >= s.settings.NodeTimeout
}

// A patience records whether a node's requests have long timeouts, which wait through a stall of the
// server. A patient node hedges those requests, and paces its dials. The shards of a Cluster share one
// patience.
type patience struct{ long atomic.Bool }

func (p *patience) isPatient() bool { return p.long.Load() }

// SetPatient tells the Redis nodes among nodes whether their client uses long timeouts. A new node is
// not patient.
func SetPatient(nodes []node.Node, long bool) {
	for _, n := range nodes {
		switch n := n.(type) {
		case *Node:
			n.sender.patience.long.Store(long)
		case *Cluster:
			n.patience.long.Store(long)
		}
	}
}

func (s *sender) isPatient() bool { return s.patience.isPatient() }

// isLong reports whether c has a long timeout. The timeouts of a patient node become short as a lock
// runs out of time.
func (s *sender) isLong(c *call) bool { return c.timeout > s.settings.NodeTimeout && s.isPatient() }
