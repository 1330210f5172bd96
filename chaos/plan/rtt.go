package plan

import (
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// highRTT has concurrent callers share connections whose round trips take up to 0.9 of the
// NodeTimeout, so a request times out if it waits for an earlier reply. Any twelve consecutive
// seeds cover every combination of round-trip time, fencing and a hung minority.
func highRTT(seed uint64, nodes int) Plan {
	p := longLeases("high-rtt", nodes)
	p.About = "concurrent callers use nodes with round trips of up to 0.9 of NodeTimeout"
	p.Expect = "no call reports an outage while a quorum is healthy"
	p.Connected = true
	p.Length, p.Names, p.Fencing = 3*time.Second, 12, seed%2 == 0
	p.Traffic.Workers, p.Traffic.Try, p.Traffic.Extend = 4, 0.7, 0.8
	p.Traffic.Think, p.Traffic.Hold.Max = Span{0, 150 * time.Millisecond}, 150*time.Millisecond
	p.Floors.Faults, p.Floors.Extensions = 0, 1

	rtt := []time.Duration{30 * time.Millisecond, 45 * time.Millisecond, 40 * time.Millisecond}[seed%3]
	p.Network.Delay = Span{rtt/2 - 2*time.Millisecond, rtt / 2}
	if seed%4 >= 2 {
		hung := p.minority(chance.Dice(seed).ForText(p.Name))
		p.Steps = []Step{{Fault: Pause, At: time.Second, For: time.Second, Nodes: hung}}
	}
	return p
}
