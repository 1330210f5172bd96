package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// highRTT has concurrent callers share connections whose round trips take up to 0.9 of the
// NodeTimeout, so a request times out if it waits for an earlier reply. Any twelve consecutive
// seeds cover every combination of round-trip time, fencing and a hung minority.
func highRTT(seed uint64, nodes int) plan.Plan {
	p := longLeases("high-rtt", nodes)
	p.About = "concurrent callers use nodes with round trips of up to 0.9 of NodeTimeout"
	p.Expect = "no call reports an outage while a quorum is healthy"
	p.Connected = true
	p.Length, p.Names, p.Fencing = 3*time.Second, 12, seed%2 == 0
	p.Traffic.Workers, p.Traffic.Try, p.Traffic.Extend = 4, 0.7, 0.8
	p.Traffic.Think, p.Traffic.Hold.Max = plan.Span{Min: 0, Max: 150 * time.Millisecond}, 150*time.Millisecond
	p.Floors.Faults, p.Floors.Extensions = 0, 1

	rtt := []time.Duration{30 * time.Millisecond, 45 * time.Millisecond, 40 * time.Millisecond}[seed%3]
	p.Network.Delay = plan.Span{Min: rtt/2 - 2*time.Millisecond, Max: rtt / 2}
	if seed%4 >= 2 {
		hung := minority(&p, seeded.Dice(seed).ForText(p.Name))
		p.Steps = []plan.Step{{Fault: plan.Pause, At: time.Second, For: time.Second, Nodes: hung}}
	}
	return p
}

// lateReplies delays all replies to client 1 beyond its NodeTimeout. Its attempts set keys but never
// succeed, and the TTL is so long that only their rollback lets the other clients continue.
func lateReplies(seed uint64, nodes int) plan.Plan {
	p := base("late-replies", nodes)
	p.About = "one client keeps requesting the lock, although every reply reaches it after its NodeTimeout"
	p.Expect = "its failed attempts are rolled back, and the other clients keep getting the lock"
	p.TTLs = []time.Duration{5 * time.Second}
	p.Fencing = seed%2 == 0
	p.Traffic.Abandon = 0
	p.Traffic.Callers = []int{4} // concurrent attempts reach nodes that are already suspect

	// The lock is often free, so that the slow client's keys reach a quorum.
	p.Traffic.Think = plan.Span{Min: 0, Max: 300 * time.Millisecond}
	p.Traffic.Hold = plan.Span{Min: 5 * time.Millisecond, Max: 50 * time.Millisecond}
	p.Traffic.Patience = plan.Span{Min: time.Second, Max: 4 * time.Second}

	by := seeded.Dice(seed).ForText(p.Name).In(60*time.Millisecond, 200*time.Millisecond)
	p.Steps = []plan.Step{{Fault: plan.Slow, At: 500 * time.Millisecond, For: 5 * time.Second, By: by, Nodes: plan.UpTo(nodes), Clients: []int{1}}}
	return p
}
