package cost

import (
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/quorum"
)

// GuardWindow returns a guard plus its drift. That is the uptime that the restart guard requires,
// and the delay of the loss guard.
func GuardWindow(guard time.Duration) time.Duration {
	drift, _ := redlock.DefaultDrift().For(guard) // fails only for a negative duration
	return guard + drift
}

// DownWithoutDelay returns how many of two or more nodes may be down before the loss guard delays locks.
func DownWithoutDelay(nodes int) int { return quorum.Majority(nodes) - 2 }

// DelayedShare returns the probability that the loss guard delays a lock, for nodes that are down
// as in [Availability]. It is 0 for an even node count.
func DelayedShare(nodes int, down float64) float64 {
	return fewerUp(nodes-DownWithoutDelay(nodes), nodes, down) - fewerUp(quorum.Majority(nodes), nodes, down)
}
