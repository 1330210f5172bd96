package catalog

import (
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// earlyAttempts returns a random plan in which waiters make early attempts. Any four consecutive
// seeds cover every combination of the two guards, each with the faults that it tolerates.
func earlyAttempts(seed uint64, nodes int) plan.Plan {
	const name = "early-attempts"
	d := seeded.Dice(seed).ForText(name)
	p := []func(uint64, int) plan.Plan{Random, restarts, losses, bothGuards}[seed%4](uint64(d), nodes)
	p.Name, p.Names = name, 1
	p.About = "clients hold one lock for a few round trips, so waiters make early attempts, with random faults and any combination of the guards"
	p.Expect = "no overlap, no validity beyond the keys' expiry, and no leaked key"

	t, n := &p.Traffic, &p.Network
	n.Delay.Max = min(n.Delay.Max, p.MaxTTL()/12) // an attempt under both guards must fit within a TTL
	n.Delay.Min = d.ForText("delay").In(n.Delay.Max/2, n.Delay.Max)
	roundTrip := n.Delay.Min + n.Delay.Max
	t.Hold, t.Think = plan.Span{Min: 0, Max: d.ForText("hold").In(0, 3*roundTrip)}, plan.Span{Min: 0, Max: roundTrip}
	t.Try, t.Abandon = t.Try/4, t.Abandon/4
	t.Workers, t.Callers = 1, []int{t.Workers} // only client 1 gets several workers: local handoffs lengthen holds

	// A client makes early attempts only while all its nodes are up, so faults must leave gaps.
	n.DropRequest, n.DropReply, n.Delayed = n.DropRequest/10, n.DropReply/10, n.Delayed/10
	warmUp := 30 * roundTrip
	for i := range p.Steps {
		s := &p.Steps[i]
		s.At = warmUp + 2*s.At
		if s.Fault == plan.RestartStale { // the wire backend, which runs the real scripts, has no snapshots
			s.Fault = plan.RestartForget
		}
	}
	p.Length = warmUp + 2*p.Length
	return p
}
