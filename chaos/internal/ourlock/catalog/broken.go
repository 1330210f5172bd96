package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// rivals sets up two clients that each reach a quorum, with only the middle node in common.
func rivals(name string, nodes int) (p plan.Plan, middle int) {
	p = base(name, nodes)
	p.Class, p.Clients = history.OutOfModel, 2
	// Each client needs all of its reachable nodes, so a busy machine grants few locks, and a step
	// causes a violation only while the lock is held.
	p.Length, p.Floors.Grants = 12*time.Second, 10
	p.Traffic = plan.Traffic{
		Workers: 1, Think: plan.Span{Min: 0, Max: 20 * time.Millisecond}, Hold: plan.Span{Min: 500 * time.Millisecond, Max: 600 * time.Millisecond},
		Patience: plan.Span{Min: time.Second, Max: 2 * time.Second},
	}
	middle = p.Quorum()
	for i := 1; i <= nodes; i++ {
		if i != middle {
			client := 2 // client 2 cannot reach the nodes before the middle one
			if i > middle {
				client = 1
			}
			p.Steps = append(p.Steps, plan.Step{Fault: plan.Partition, At: 0, For: p.Length, Nodes: []int{i}, Clients: []int{client}})
		}
	}
	return p, middle
}

func clockJump(seed uint64, nodes int) plan.Plan {
	p, middle := rivals("clock-jump", nodes)
	p.Breaks = "A1"
	p.About = "the clock of the node that two quorums share jumps past the TTL (Kleppmann's scenario)"
	p.Expect = "two holders: the key expires on that node while the first holder's lock is still valid"
	repeat(&p, seed, 0, 700*time.Millisecond, func(seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.ClockJump, Nodes: []int{middle}, By: 2 * time.Second}
	})
	return p
}

// untrackedHolds end before the holder has its key tracked, at 250 ms. After that, a holder usually learns of
// a loss before a rival acquires the lock.
var untrackedHolds = plan.Span{Min: 200 * time.Millisecond, Max: 240 * time.Millisecond}

func flushMajority(seed uint64, nodes int) plan.Plan {
	p := base("flush-majority", nodes)
	p.Class, p.Breaks = history.OutOfModel, "A2"
	p.About = "a majority of nodes loses its keys at once (FLUSHALL, eviction, failover to replicas)"
	p.Expect = "two holders: a rival acquires the lock before the nodes track the holder's key"
	p.Traffic.Hold, p.Traffic.Try = untrackedHolds, 1
	repeat(&p, seed, 0, 450*time.Millisecond, func(d seeded.Dice) plan.Step { return plan.Step{Fault: plan.Flush, Nodes: majority(&p, d)} })
	return p
}

func clockFast(seed uint64, nodes int) plan.Plan {
	p := base("clock-fast", nodes)
	p.Class, p.Breaks = history.OutOfModel, "A1"
	p.About = "the clocks of a majority of nodes run ten times too fast"
	p.Expect = "two holders: keys expire after a tenth of their TTL, before the nodes track them"
	p.Traffic.Hold, p.Traffic.Try = untrackedHolds, 1
	p.Traffic.KeepAlive, p.Traffic.Extend = 0, 0
	repeat(&p, seed, 2*time.Second, 100*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.ClockRate, Nodes: majority(&p, d), Rate: 10}
	})
	return p
}

func clientSlow(_ uint64, nodes int) plan.Plan {
	p := base("client-slow", nodes)
	p.Class, p.Breaks = history.OutOfModel, "A1"
	p.About = "a client's clock runs ten times too slow"
	p.Expect = "two holders: the client considers its lock valid for too long, and is too late to have its key tracked"
	p.Clients, p.Length, p.Floors.Faults = 2, 10*time.Second, 1
	p.Traffic.Hold, p.Traffic.KeepAlive, p.Traffic.Extend = plan.Span{Min: 1200 * time.Millisecond, Max: 2 * time.Second}, 0, 0
	p.Traffic.Patience = plan.Span{Min: 3 * time.Second, Max: 5 * time.Second}
	p.Steps = []plan.Step{{Fault: plan.ClientClockRate, At: 100 * time.Millisecond, For: p.Length - 200*time.Millisecond, Clients: []int{1}, Rate: 0.1}}
	return p
}

func clockStrobe(_ uint64, nodes int) plan.Plan {
	p, middle := rivals("clock-strobe", nodes)
	p.Breaks = "A1"
	p.About = "the clock of the node that two quorums share repeatedly jumps past the TTL and back"
	p.Expect = "two holders: the key expires on that node as soon as its clock is ahead"
	p.Steps = append(p.Steps, plan.Step{Fault: plan.ClockStrobe, At: 300 * time.Millisecond, For: p.Length - 600*time.Millisecond, Nodes: []int{middle}, By: 2 * time.Second})
	return p
}

func clientBack(seed uint64, nodes int) plan.Plan {
	p := base("client-back", nodes)
	p.Class, p.Breaks = history.OutOfModel, "A1"
	p.About = "a client's clock is stepped back while it holds the lock"
	p.Expect = "two holders: the client considers its lock valid until its clock catches up"
	p.Clients, p.Length = 2, 10*time.Second
	p.Traffic.Hold, p.Traffic.KeepAlive, p.Traffic.Extend = plan.Span{Min: 1200 * time.Millisecond, Max: 2 * time.Second}, 0, 0
	p.Traffic.Patience = plan.Span{Min: 3 * time.Second, Max: 5 * time.Second}
	repeat(&p, seed, 0, 500*time.Millisecond, func(seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.ClientClockJump, Clients: []int{1}, By: -400 * time.Millisecond}
	})
	return p
}

func unlikeLists(_ uint64, nodes int) plan.Plan {
	p := base("unlike-lists", nodes)
	p.Class, p.Breaks, p.Clients = history.OutOfModel, "A0", 2
	p.About = "two clients are configured with different node lists"
	p.Expect = "two holders: the two quorums are disjoint"
	all, half := plan.UpTo(nodes), nodes/2
	p.Members = [][]int{all[:half], all[half:]}
	p.Floors.Faults = 0
	return p
}

func longPause(seed uint64, nodes int) plan.Plan {
	p := base("long-pause", nodes)
	p.Class, p.Breaks = history.OutOfModel, "A4"
	p.About = "holders pause between checking the lock and writing, for longer than the lock is valid"
	p.Expect = "stale writes and lost updates, which only the store can reject"
	p.TTLs = []time.Duration{400 * time.Millisecond} // the lock expires early in a pause, so other clients can write
	pauses(&p, seed, 1200*time.Millisecond)
	return p
}
