package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// crowd returns a contention workload: clients start together and repeatedly contend for one lock.
// Some clients have several concurrent callers.
func crowd(seed uint64, nodes int) plan.Plan {
	p := base("crowd", nodes)
	p.About = "16 clients contend for one lock, starting together and requesting it again right after each release"
	p.Expect = "clients acquire the lock in turn, at about two commands per node per grant"
	hold := []time.Duration{0, 2 * time.Millisecond, 20 * time.Millisecond}[seed%3]
	p.Clients, p.TTLs, p.Length = 16, []time.Duration{5 * time.Second}, 2500*time.Millisecond
	p.Network.Delay = plan.Span{Min: 200 * time.Microsecond, Max: time.Millisecond}
	p.Traffic = plan.Traffic{Workers: 1, Hold: plan.Span{Min: hold, Max: hold}, Patience: plan.Span{Min: time.Minute, Max: time.Minute}}
	if seed%2 == 0 {
		p.Traffic.Callers = []int{4, 8, 2, 24}
	}
	p.Fencing, p.Floors.Faults = seed%4 < 2, 0
	p.MaxCost = 2.2 + 1/float64(nodes) // a woken waiter sets its key on the queue node again
	return p
}

// crowdMixed adds callers that do not queue.
func crowdMixed(seed uint64, nodes int) plan.Plan {
	p := crowd(seed, nodes)
	p.Name = "crowd-mixed"
	p.About = "of many contenders some queue, some poll, some try once, and every third gives up"
	p.Expect = "one holder at a time; no queued waiter starves"
	p.Clients, p.Fencing, p.MaxCost = 8, true, 0
	p.Traffic.Think.Max, p.Traffic.Try, p.Traffic.Polling, p.Traffic.Cancel = 20*time.Millisecond, 0.2, 0.2, 0.3
	// A caller that does not queue may overtake a waiter, whose rollback then gives the next client a
	// turn. The largest client would have so many such callers that, in about one of 1,500 runs, a
	// waiter would lose more races in a row than plancheck.Order allows for.
	p.Traffic.Callers = p.Traffic.Callers[:min(len(p.Traffic.Callers), 3)]
	return p
}

// crowdTrouble injects node, network and client faults. Most of the time no fault is active, so
// that a stuck queue is detected.
func crowdTrouble(seed uint64, nodes int) plan.Plan {
	p := crowd(seed, nodes)
	p.Name, p.Class = "crowd-trouble", history.Slack
	p.About = "many contenders under node, network and client faults, including faults of the queue node and of waiters that were just granted the lock"
	p.Expect = "one holder at a time; grants continue whenever a quorum is reachable"
	p.Clients, p.Length, p.Fencing, p.MaxCost, p.Floors.Faults = 6, 6*time.Second, seed%2 == 0, 0, 2
	p.Floors.EachFault = 0
	p.Traffic.Cancel = []float64{0, 0.3}[seed/2%2]
	// Duplicate is left out: a duplicated request would join the queue again and be granted the
	// lock after its caller has stopped waiting.
	faults := []string{plan.Kill, plan.Pause, plan.Partition, plan.DropReply, plan.LateDeliver, plan.Reset, plan.CrashClient, plan.CrashClient, plan.Flush}
	repeat(&p, seed, 150*time.Millisecond, 600*time.Millisecond, func(d seeded.Dice) plan.Step {
		s := plan.Step{Fault: faults[d.Int(len(faults))], By: 200 * time.Millisecond}
		switch fault, _ := plan.Find(s.Fault); {
		case !fault.On.OfClients():
			s.Nodes, s.IfHeld = minority(&p, d.For(1)), s.Fault == plan.Flush
		case d.For(1).Chance(0.5):
			s.Clients = []int{1 + d.For(2).Int(p.Clients)}
		default:
			s = ofHolder(&p, s.Fault)
		}
		if s.Fault == plan.Partition {
			s.Clients = some(d.For(2), p.Clients, 1+d.For(3).Int(3))
		}
		return s
	})
	return p
}

// loops holds each lock for longer than a client keeps its record of contention, so each release
// must detect again that another client is waiting.
func loops(seed uint64, nodes int) plan.Plan {
	p := crowd(seed, nodes)
	p.Name = "loops"
	p.About = "two clients run long jobs in a loop, and the queue node's reply to a release is often the last"
	p.Expect = "the clients take turns"
	p.Clients, p.Length, p.MaxCost = 2, 90*time.Second, 0
	p.Traffic.Callers, p.Traffic.Hold = nil, plan.Span{Min: 1500 * time.Millisecond, Max: 1500 * time.Millisecond}
	return p
}
