package redisnode

import "time"

const lossMemory = 10 * time.Second

// A lossHistory predicts whether a connection will recover from a timeout. A paused server replies
// late, and reconnecting only adds to its load. A faulty NAT or proxy drops connections
// permanently, and waiting only fails more requests.
//
// A late reply does not clear a recorded loss. On a network with both faults, waiting for one dead
// connection fails more requests than replacing many slow connections.
//
// A connection that is replaced early stays open until it replies or counts as lost. Otherwise
// continuing losses would go unnoticed, and cause a stall of maxSilence every lossMemory.
type lossHistory struct {
	lastAt time.Time
}

// lost records that a connection stayed silent for maxSilence.
func (h *lossHistory) lost(now time.Time) { h.lastAt = now }

// expectsLoss reports whether to replace a connection at its first timeout.
func (h *lossHistory) expectsLoss(now time.Time) bool {
	return !h.lastAt.IsZero() && now.Sub(h.lastAt) < lossMemory
}

// isStalledLocked reports whether the connection will probably be replaced: a loss is expected,
// and a reply is taking longer than the whole handshake did. New calls then stay in the queue,
// from which they can still move to the next connection.
func (c *conn) isStalledLocked(now time.Time) bool {
	s := c.sender
	return s.losses.expectsLoss(now) && now.Sub(c.silentSinceLocked(now)) > s.redial.took
}
