package plan

import (
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// handoffPause pauses clients while they pass a lock from one of their callers to the next.
// Some pauses are shorter than the TTL and some are longer.
func handoffPause(seed uint64, nodes int) Plan {
	p := base("handoff-pause", nodes)
	p.About = "clients with several callers pause in the middle of a local handoff"
	p.Expect = "the next caller's validity counts from before the pause, so no deadline is later than the keys' expiry"
	p.Clients, p.TTLs, p.Fencing = 2, []time.Duration{300 * time.Millisecond, 600 * time.Millisecond}, seed%2 == 0
	p.Traffic = Traffic{
		Workers: 3, Think: Span{0, 5 * time.Millisecond}, Hold: Span{5 * time.Millisecond, 30 * time.Millisecond},
		Patience: Span{2 * time.Second, 4 * time.Second}, KeepAlive: 0.3, Extend: 0.3, PauseInHandoff: true,
	}
	p.repeat(seed, 500*time.Millisecond, 200*time.Millisecond, func(chance.Dice) Step { return p.ofHolder(PauseClient) })
	return p
}
