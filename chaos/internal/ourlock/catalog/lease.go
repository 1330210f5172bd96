package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// longLeases returns a plan with long TTLs, which show whether clients delete the keys of failed
// attempts. With short TTLs, leaked keys would expire before they are detected.
func longLeases(name string, nodes int) plan.Plan {
	p := base(name, nodes)
	p.Names, p.TTLs, p.Length = 2, []time.Duration{3 * time.Second}, 8*time.Second
	p.Traffic.Hold, p.Traffic.Abandon = plan.Span{Min: 10 * time.Millisecond, Max: 60 * time.Millisecond}, 0
	p.Network.Delay.Max = 8 * time.Millisecond
	return p
}

func cancel(seed uint64, nodes int) plan.Plan {
	p := longLeases("cancel", nodes)
	p.Fencing = seed%2 == 0 // without fencing, a rejected SET does not return the holder
	p.About = "callers cancel at any time, including in the middle of an attempt"
	p.Expect = "no orphaned keys: cancelled attempts are rolled back"
	p.Length, p.Names, p.Traffic.Cancel, p.Traffic.Think = 5*time.Second, 1, 0.7, plan.Span{Min: 0, Max: 5 * time.Millisecond}
	p.Floors.Faults = 0
	return p
}

// farAway has round trips of nearly half a NodeTimeout. An attempt that starts before the previous
// rollback finishes is refused because of the old keys. By the time the refusal arrives, those keys
// are gone, but the call has no time left to retry.
func farAway(_ uint64, nodes int) plan.Plan {
	p := longLeases("far-away", nodes)
	p.About = "nodes have high latency, and callers cancel and retry before the rollback finishes"
	p.Expect = "no client mistakes its own leftover key for another holder"
	p.Length, p.Names = 3*time.Second, 1
	p.Network.Delay = plan.Span{Min: 9 * time.Millisecond, Max: 12 * time.Millisecond}
	p.Traffic.Try, p.Traffic.Cancel, p.Traffic.Think = 0.9, 0.7, plan.Span{Min: 0, Max: 5 * time.Millisecond}
	p.Floors.Faults = 0
	return p
}

func orphans(seed uint64, nodes int) plan.Plan {
	p := longLeases("orphans", nodes)
	p.Fencing = seed%2 == 0 // without fencing, a rejected SET does not return the holder
	p.About = "short faults, each followed by time for cleanup"
	p.Expect = "no orphaned keys soon after the node recovers"
	p.Traffic.Cancel, p.Traffic.Hold.Max, p.Traffic.Extend = 0.2, 250*time.Millisecond, 0.8
	faults := []string{plan.DropRequest, plan.DropReply, plan.LateDeliver, plan.LateDeliver, plan.Pause, plan.Partition, plan.Reset, plan.Slow}
	// Each fault outlasts the longest hold. A shorter fault might not affect any command.
	repeat(&p, seed, 300*time.Millisecond, 1500*time.Millisecond, func(d seeded.Dice) plan.Step {
		s := plan.Step{Fault: faults[d.Int(len(faults))], Nodes: minority(&p, d), By: 250 * time.Millisecond}
		if d.For(1).Chance(0.4) {
			s.Nodes = majority(&p, d)
		}
		return s
	})
	return p
}

func lateSets(seed uint64, nodes int) plan.Plan {
	p := longLeases("late-sets", nodes)
	p.About = "requests arrive after their timeout and replies are lost, while locks are extended and released"
	p.Expect = "no orphaned keys; Release reports the lock's real state"
	p.Names, p.Traffic.Workers, p.TTLs = 6, 2, []time.Duration{10 * time.Second}
	p.Traffic.Hold, p.Traffic.Extend, p.Traffic.KeepAlive = plan.Span{Min: 100 * time.Millisecond, Max: 250 * time.Millisecond}, 1, 0
	p.Floors.Extensions = 1
	// Faults are short, so that an extension repairs a key whose SET is delayed, and the lock is
	// released before that SET arrives.
	repeat(&p, seed, 60*time.Millisecond, 1600*time.Millisecond, func(d seeded.Dice) plan.Step {
		s := plan.Step{Fault: plan.LateDeliver, Nodes: minority(&p, d), By: d.For(1).In(200*time.Millisecond, 400*time.Millisecond)}
		if d.For(2).Chance(0.3) {
			s.Fault, s.Nodes = plan.DropReply, majority(&p, d)
		}
		return s
	})
	return p
}

func together(_ uint64, nodes int) plan.Plan {
	p := base("together", nodes)
	p.About = "clients race for a free lock, like servers that start the same cron job"
	p.Expect = "one client acquires it: a split vote does not make all of them skip"
	p.Clients = 6                                                                   // two clients cannot split the vote of an odd number of nodes
	p.Network.Delay = plan.Span{Min: 200 * time.Microsecond, Max: time.Millisecond} // so that nodes receive different clients' SETs first
	p.Traffic = plan.Traffic{Workers: 1, Beat: 300 * time.Millisecond, Think: plan.Span{Min: 0, Max: 20 * time.Microsecond}, Hold: plan.Span{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}, Try: 1}
	p.Floors.Faults = 0
	return p
}

func fastAlike(seed uint64, nodes int) plan.Plan {
	p := base("fast-alike", nodes)
	p.About = "all node and client clocks run a third too fast; A1 only requires similar rates"
	p.Expect = "one holder at a time"
	for i := range nodes {
		p.NodeRates = append(p.NodeRates, 1.3*(0.996+0.008*seeded.Dice(seed).ForText("fast").For(uint64(i)).Fraction()))
	}
	for range p.Clients {
		p.ClientRates = append(p.ClientRates, 1.3)
	}
	p.Traffic.Hold, p.Traffic.Abandon = plan.Span{Min: 100 * time.Millisecond, Max: 900 * time.Millisecond}, 0.3
	p.Floors.Faults, p.Floors.Attempts, p.StopMargin = 0, 30, 1
	return p
}

func longWork(seed uint64, nodes int) plan.Plan {
	p := base("long-work", nodes)
	p.About = "holders work for several TTLs under faults and depend on extensions"
	p.Expect = "one holder at a time; a lock that is not extended is lost in time"
	p.TTLs, p.StopMargin, p.Length = []time.Duration{250 * time.Millisecond, 400 * time.Millisecond}, 1, 20*time.Second
	p.Traffic.Hold, p.Traffic.KeepAlive, p.Traffic.Extend = plan.Span{Min: 100 * time.Millisecond, Max: 1500 * time.Millisecond}, 0.4, 0.9
	p.Traffic.Abandon, p.Traffic.Try, p.Traffic.Think = 0.4, 0.8, plan.Span{Min: 0, Max: 20 * time.Millisecond} // another client tries right after an expiry
	p.Network.Delay.Max, p.Floors.Extensions, p.Floors.Renewals = 10*time.Millisecond, 1, 1
	faults := []string{plan.Partition, plan.Pause, plan.Kill, plan.DropRequest, plan.DropReply, plan.Slow, plan.Slow}
	repeat(&p, seed, 350*time.Millisecond, 100*time.Millisecond, func(d seeded.Dice) plan.Step {
		s := plan.Step{Fault: faults[d.Int(len(faults))], Nodes: minority(&p, d), By: 30 * time.Millisecond}
		if d.For(1).Chance(0.5) {
			s.Nodes = majority(&p, d)
		}
		if s.Fault == plan.Partition {
			s.Clients = some(d.For(2), p.Clients, 2) // two clients, because a holder alone may send no request during the fault
		}
		return s
	})
	return p
}

// longHolds has a TTL so long that no extension is due soon after a restart, and so that the grace
// exceeds every other wait. A lock that is granted while a minority is down needs a repair.
func longHolds(seed uint64, nodes int) plan.Plan {
	p := base("long-holds", nodes)
	p.About = "nodes are killed and restart with their keys, while locks with a long TTL are held and awaited"
	p.Expect = "the holder confirms its lock on each node that is back; a waiter holds back after the outage of a majority"
	p.TTLs, p.Length = []time.Duration{10 * time.Second}, 30*time.Second
	p.Fencing = seed%2 == 0
	p.Traffic.Hold, p.Traffic.Patience = plan.Span{Min: 500 * time.Millisecond, Max: 3 * time.Second}, plan.Span{Min: 2 * time.Second, Max: 10 * time.Second}
	p.Traffic.Try, p.Traffic.Polling, p.Traffic.Abandon = 0.1, 0.2, 0
	p.Traffic.Callers = []int{2} // client 1 also has a local waiter

	repeat(&p, seed, 900*time.Millisecond, 2500*time.Millisecond, func(d seeded.Dice) plan.Step {
		if d.For(1).Chance(0.5) {
			return plan.Step{Fault: plan.Kill, Nodes: majority(&p, d)}
		}
		return plan.Step{Fault: plan.Kill, Nodes: minority(&p, d)}
	})
	return p
}

func shortLeases(seed uint64, nodes int) plan.Plan {
	p := base("short-leases", nodes)
	p.About = "TTLs so short that one attempt can use them up"
	p.Expect = "one holder at a time; no lock is granted already expired"
	p.TTLs, p.StopMargin = []time.Duration{25 * time.Millisecond, 40 * time.Millisecond}, 1
	p.Traffic.Hold = plan.Span{Min: 0, Max: 60 * time.Millisecond}
	p.Network.Delay.Max = 17 * time.Millisecond
	p.Length, p.Floors.Faults = 2*time.Second, 0
	if seeded.Dice(seed).ForText(p.Name).Chance(0.3) {
		p.StopMargin = 10 * time.Millisecond // a slow attempt can leave less validity than this margin
	}
	return p
}

func hungNode(seed uint64, nodes int) plan.Plan {
	p := together(seed, nodes)
	p.Name, p.KeepsPace = "hung-node", true
	p.About = "a node hangs for a long time while clients contend for a lock that each holds briefly"
	p.Expect = "one holder at a time; throughput holds, because no client waits for the hung node"
	p.Clients, p.Length, p.Floors.Faults = 5, 5*time.Second, 1
	p.Traffic.Beat, p.Traffic.Hold = 20*time.Millisecond, plan.Span{Min: 0, Max: time.Millisecond}
	p.Steps = []plan.Step{{Fault: plan.Pause, At: 2400 * time.Millisecond, For: 2500 * time.Millisecond, Nodes: some(seeded.Dice(seed).ForText(p.Name), nodes, 1)}}
	return p
}
