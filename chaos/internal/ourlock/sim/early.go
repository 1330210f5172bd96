package sim

import (
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/node"
)

// trackEarlyLocked records whether a swap on the token's queue node belongs to an early attempt,
// which a waiter makes before the queue grants it the lock. An attempt is early if the token's
// latest poll ended because the holder's announced hold time was over.
func (l *link) trackEarlyLocked(r *node.Request) {
	poll := l.server.polls[r.Value]
	if r.Op != node.OpSwap || poll == nil {
		return
	}
	token, _, _ := strings.Cut(r.Value, "/")
	if poll.isNext || l.sim.early[token] {
		l.sim.early[token] = poll.isNext
	}
}

// countEarly sets the counts of early attempts in the history of a finished run.
func (c *Cluster) countEarly(h *history.History) {
	won := map[string]bool{} // by token, because each extension repeats the Holds event
	for i := range h.Events {
		if e := &h.Events[i]; e.Kind == history.Holds && c.early[e.Token] {
			won[e.Token] = true
		}
	}
	h.EarlyAttempts, h.EarlyGrants = len(c.early), len(won)
}
