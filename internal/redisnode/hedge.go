package redisnode

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/onenode"
	"github.com/quorumlock/redlock/node"
)

// Under the rule of package onenode, timeouts are too long to detect a dead connection. A slow reply
// therefore starts a second dial, the hedge, and the connection that answers first stays. A stalled
// server answers the old connection first, because a handshake takes at least two round trips.
//
// A connection starts no further hedge until it gets a reply. If timeouts retire it first, the sender
// dials once per second while requests wait.

// maxOneNodeDials replaces maxDials, so that many clients do not fill a stalled server's maxclients.
const maxOneNodeDials = 2

// A hedge is the state of a connection's second dial.
type hedge struct {
	after     time.Duration // the silence that starts the dial
	notBefore time.Time     // see overtakeLocked
	dial      *dialing      // the dial that has started since the latest reply, or nil
}

// An overtakenError ends the requests of a connection whose hedge has answered first. It counts as
// node.ErrTimeout, because the node is not down.
type overtakenError struct{}

func (overtakenError) Error() string { return "no answer, although a new connection works" }
func (overtakenError) Unwrap() error { return node.ErrTimeout }

// ownTimeout returns the timeout of a connection's own commands, such as PING.
func (s *sender) ownTimeout() time.Duration {
	if s.oneNode.Load() {
		return onenode.MaxWait
	}
	return s.settings.NodeTimeout
}

// isRepeatable reports whether c may fail before its timeout, because the client then tries again.
func (s *sender) isRepeatable(c call) bool {
	return s.oneNode.Load() && (c.r == nil || !onenode.IsExempt(c.r))
}

// hedgeAfter returns the silence that is unusual for a server with the given round trip. The upper
// limit is for a round trip that has included a stall.
func (s *sender) hedgeAfter(roundTrip time.Duration) time.Duration {
	return min(roundTrip+s.settings.NodeTimeout, maxSilence)
}

// watchHedgeLocked makes the reader call hedgeLocked if the server is silent from now on.
func (c *conn) watchHedgeLocked(now time.Time) {
	if c.sender.oneNode.Load() && c.hedge.dial == nil && c.inFlight.len() > 0 {
		c.watchLocked(now.Add(c.hedge.after))
	}
}

// hedgeLocked starts the hedge if it is due.
func (c *conn) hedgeLocked(scan *deadlineScan) {
	s := c.sender
	if s.conn == nil && s.hedged == c && slices.ContainsFunc(c.inFlight.all(), isAwaited) {
		// The requests on this retired connection need regular dials, as queued requests do.
		scan.next = earlier(scan.next, s.dialLocked(maxRedial).since.Add(maxRedial))
	}
	if c.isRetiredLocked() || c.hedge.dial != nil || !slices.ContainsFunc(c.inFlight.all(), s.isRepeatable) {
		return
	}
	due := later(scan.silentSince, c.heard).Add(c.hedge.after)
	if scan.hasPassed(later(due, c.hedge.notBefore)) {
		c.hedge.dial = s.dialLocked(0)
		s.hedged = c
	}
}

// endHedgeLocked cancels the hedge, because the server has answered a call that was written at sent.
func (c *conn) endHedgeLocked(sent time.Time) {
	s := c.sender
	if s.hedged == c {
		s.hedged = nil
	}
	if c.isRetiredLocked() {
		return // the sender needs the dial for its next connection
	}
	if d := c.hedge.dial; d != nil {
		d.cancel()
		s.redial.ended(d) // at once, so that no request waits for a cancelled dial
	}
	c.hedge.dial = nil
	c.hedge.after = s.hedgeAfter(c.heard.Sub(sent))
	c.watchHedgeLocked(c.heard)
}

// overtakeLocked abandons the hedged connection, if any, because the new connection c has answered first.
// It returns the requests that fail as a result.
func (c *conn) overtakeLocked() []result {
	old := c.sender.hedged
	c.sender.hedged = nil
	if old == nil || old.ctx.Err() != nil || old.hasInput() {
		return nil
	}

	// The server may answer handshakes but delay requests, as during CLIENT PAUSE WRITE. Further hedges
	// would then overtake every retry, so the retries get their full timeout.
	c.hedge.notBefore = time.Now().Add(onenode.MaxWait + onenode.Interval)
	return old.abandonLocked(overtakenError{})
}

// abandonLocked is like retireLocked, but also fails the repeatable calls in flight.
func (c *conn) abandonLocked(cause error) (results []result) {
	calls := c.inFlight.all()
	for i := range calls {
		if lost := &calls[i]; isAwaited(*lost) && c.sender.isRepeatable(*lost) {
			results = append(results, lost.expire(cause))
		}
	}
	c.closeIfDrainedLocked() // c may already be retired
	return append(results, c.retireLocked(cause)...)
}

// hasHedgeFailedLocked reports whether a request has timed out in spite of a recent hedge. Further
// requests must then not wait for this connection, except for the rollback of a request that sets a key.
func (c *conn) hasHedgeFailedLocked(scan *deadlineScan) bool {
	hasHedged := c.hedge.dial != nil || scan.now.Before(c.hedge.notBefore)
	return hasHedged && slices.ContainsFunc(scan.results, func(r result) bool {
		isWithdrawn := r.r.IsAnswered()
		return !r.r.Op.Sets() && c.sender.isRepeatable(r.call) && !isWithdrawn
	})
}

// isUrgentLocked reports whether next is a delete that must not wait for an earlier script on its key,
// because the server is stalled and the process may exit before that script times out.
func (c *conn) isUrgentLocked(next *call, now time.Time) bool {
	s := c.sender
	return next.r.Op.Deletes() && s.isRepeatable(*next) && now.Sub(c.silentSinceLocked(now)) >= s.settings.NodeTimeout
}

// abandon ends the requests that should not wait for a server that is no longer the master.
func (s *sender) abandon(cause error) {
	s.turns.abandon(cause)
	if !s.oneNode.Load() {
		return
	}

	var results []result
	s.mu.Lock()
	if s.conn != nil {
		results = s.conn.abandonLocked(cause)
	}
	results = append(results, s.reviewQueueLocked(cause)...)
	s.mu.Unlock()
	s.deliver(results)
}
