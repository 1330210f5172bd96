package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// handoffPause pauses clients while they pass a lock from one of their callers to the next.
// Some pauses are shorter than the TTL and some are longer.
func handoffPause(seed uint64, nodes int) plan.Plan {
	p := base("handoff-pause", nodes)
	p.About = "clients with several callers pause in the middle of a local handoff"
	p.Expect = "the next caller's validity counts from before the pause, so no deadline is later than the keys' expiry"
	p.Clients, p.TTLs, p.Fencing = 2, []time.Duration{300 * time.Millisecond, 600 * time.Millisecond}, seed%2 == 0
	p.Traffic = plan.Traffic{
		Workers: 3, Think: plan.Span{Min: 0, Max: 5 * time.Millisecond}, Hold: plan.Span{Min: 5 * time.Millisecond, Max: 30 * time.Millisecond},
		Patience: plan.Span{Min: 2 * time.Second, Max: 4 * time.Second}, KeepAlive: 0.3, Extend: 0.3, PauseInHandoff: true,
	}
	repeat(&p, seed, 500*time.Millisecond, 200*time.Millisecond, func(seeded.Dice) plan.Step { return ofHolder(&p, plan.PauseClient) })
	return p
}
