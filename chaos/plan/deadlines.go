package plan

import (
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// deadlines gives one client so many workers that calls keep arriving while earlier calls wait. Most
// holds and every outage outlast a call.
func deadlines(seed uint64, nodes int) Plan {
	p := base("deadlines", nodes)
	p.About = "a steady stream of callers with deadlines waits for a busy lock, and a majority of nodes hangs or is killed"
	p.Expect = "a call that runs out of time says whether the lock is held or there is an outage"
	p.TTLs = []time.Duration{2 * time.Second}
	p.Length = 8 * time.Second
	p.Fencing = false
	p.Floors.Faults = 1
	p.Traffic = Traffic{
		Workers:  1,
		Callers:  []int{8},
		Think:    Span{0, 600 * time.Millisecond},
		Hold:     Span{100 * time.Millisecond, 900 * time.Millisecond},
		Patience: Span{300 * time.Millisecond, 700 * time.Millisecond},
	}
	if seed%2 == 0 {
		p.Traffic.Options = 0.5 // includes wait limits
	}

	d := chance.Dice(seed).ForText(p.Name)
	fault := []string{Pause, Kill}[d.ForText("fault").Int(2)]
	p.Steps = []Step{{Fault: fault, At: 4 * time.Second, For: 2 * time.Second, Nodes: p.majority(d)}}
	return p
}
