package redisnode

import "time"

const (
	maxLosses  = 4
	lossMemory = 10 * time.Second
)

// A lossHistory predicts whether a connection will recover from a timeout. A paused
// server replies late, and reconnecting only adds to its load. A faulty NAT or proxy
// drops connections for good, and waiting only loses more votes.
type lossHistory struct {
	balance int // connections that stayed silent, less those that replied late
	lastAt  time.Time
}

// lost records that a connection stayed silent for maxSilence.
func (h *lossHistory) lost(now time.Time) {
	if !h.expectsLoss(now) {
		h.balance = 0
	}
	h.balance, h.lastAt = min(h.balance+1, maxLosses), now
}

// recovered records that a connection replied after it was replaced.
func (h *lossHistory) recovered() { h.balance = max(h.balance-1, 0) }

// expectsLoss reports whether to replace a connection at its first timeout.
func (h *lossHistory) expectsLoss(now time.Time) bool {
	return h.balance > 0 && now.Sub(h.lastAt) < lossMemory
}
