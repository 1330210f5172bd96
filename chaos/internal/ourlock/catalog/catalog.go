// Package catalog has the named plans of the chaos command, and the plan of its default run.
package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A Maker makes a plan from a seed, for 3, 5 or 7 nodes.
type Maker struct {
	Name string
	Make func(seed uint64, nodes int) plan.Plan
}

// All lists the named plans, starting with those that keep the assumptions.
var All = []Maker{
	{"random", Random},
	{"calm", calm},
	{"network", network},
	{"kill", kill},
	{"pause", pause},
	{"partition", partition},
	{"majority-down", majorityDown},
	{"errors", errors},
	{"disk-full", diskFull},
	{"transport", transport},
	{"restart-late", restartLate},
	{"restart-guard", restartGuard},
	{RestartsName, restarts},
	{TicketsSetsName, ticketsSets},
	{TicketsSetsRestartsName, ticketsSetsRestarts},
	sharedNodeFails("guarded-jump", plan.Step{Fault: plan.ClockJump, By: 6 * time.Second}),
	sharedNodeFails("guarded-strobe", plan.Step{Fault: plan.ClockStrobe, By: 6 * time.Second, For: 300 * time.Millisecond}),
	sharedNodeFails("guarded-forget", plan.Step{Fault: plan.RestartForget, For: 60 * time.Millisecond}),
	sharedNodeFails("guarded-flush", plan.Step{Fault: plan.Flush}),
	{"losses", losses},
	{"tickets-sets-losses", ticketsSetsLosses},
	{"both-guards", bothGuards},
	{"early-attempts", earlyAttempts},
	{"drift", drift},
	{"crash", crash},
	{"short-pause", shortPause},
	{"handoff-pause", handoffPause},
	{"cancel", cancel},
	{"far-away", farAway},
	{"high-rtt", highRTT},
	{"late-replies", lateReplies},
	{"deadlines", deadlines},
	{"orphans", orphans},
	{"late-sets", lateSets},
	{"together", together},
	{"fast-alike", fastAlike},
	{"long-work", longWork},
	{"long-holds", longHolds},
	{"short-leases", shortLeases},
	{"hung-node", hungNode},
	{"connections", connections},
	{"idle", idle},
	{"shorter", shorter},
	{"calls", calls},
	{"crowd", crowd},
	{"crowd-mixed", crowdMixed},
	{"crowd-trouble", crowdTrouble},
	{"loops", loops},
	{"even", even},
	{"long-hang", longHang},
	{"in-turns", inTurns},
	{"slack", slack},
	{"reported-losses", reportedLosses},
	{"wall-clocks", wallClocks},
	{"right-clocks", rightClocks},
	{"taught", taught},

	{"unlike-lists", unlikeLists},
	{"clock-jump", clockJump},
	{"clock-fast", clockFast},
	{"clock-strobe", clockStrobe},
	{"client-slow", clientSlow},
	{"client-back", clientBack},
	{"restart-forget", restartForget},
	{"flush-majority", flushMajority},
	{"evict-majority", evictMajority},
	{"flush-one", flushOne},
	{"guarded-wipe", guardedWipe},
	{"long-pause", longPause},
	{"lost-fences", lostFences},
}

// Named returns the maker called name.
func Named(name string) (Maker, bool) {
	i := slices.IndexFunc(All, func(m Maker) bool { return m.Name == name })
	if i < 0 {
		return Maker{}, false
	}
	return All[i], true
}

// base returns the defaults of the named plans: three clients that contend for one lock, on a good
// network with correct clocks.
func base(name string, nodes int) plan.Plan {
	return plan.Plan{
		Name: name, Class: history.InModel, Nodes: nodes, Clients: 3, Names: 1,
		TTLs: []time.Duration{800 * time.Millisecond}, Length: 6 * time.Second,
		Traffic: plan.Traffic{
			Workers: 1,
			Think:   plan.Span{Min: 0, Max: 50 * time.Millisecond}, Hold: plan.Span{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond},
			Patience: plan.Span{Min: 500 * time.Millisecond, Max: 2 * time.Second},
			Try:      0.3, KeepAlive: 0.4, Extend: 0.3, Cancel: 0.05, Abandon: 0.02,
		},
		Network: plan.Network{Delay: plan.Span{Min: 100 * time.Microsecond, Max: 3 * time.Millisecond}},
		Fencing: true,
		Floors:  history.Floors{Attempts: 30, Grants: 5, Contended: 10, Faults: 2, EachFault: 1, Healed: 1},
	}
}

func minority(p *plan.Plan, d seeded.Dice) []int { return some(d, p.Nodes, p.Nodes-p.Quorum()) }
func majority(p *plan.Plan, d seeded.Dice) []int { return some(d, p.Nodes, p.Quorum()) }

func crashOfHolder(p *plan.Plan) plan.Step { return ofHolder(p, plan.CrashClient) }

// ofHolder returns a step that injects the fault into whichever client holds a lock.
func ofHolder(p *plan.Plan, fault string) plan.Step {
	return plan.Step{Fault: fault, Clients: plan.UpTo(p.Clients), IfHeld: true}
}

// repeat adds consecutive steps until the plan ends. The two durations are the length of a step and
// the time between steps.
func repeat(p *plan.Plan, seed uint64, each, pause time.Duration, step func(d seeded.Dice) plan.Step) {
	for i, at := uint64(0), 300*time.Millisecond; at+each < p.Length-300*time.Millisecond; i, at = i+1, at+each+pause {
		s := step(seeded.Dice(seed).ForText(p.Name).For(i))
		s.At = at
		if fault, _ := plan.Find(s.Fault); !fault.Instant {
			s.For = each
		}
		p.Steps = append(p.Steps, s)
	}
}

func calm(_ uint64, nodes int) plan.Plan {
	p := base("calm", nodes)
	p.About, p.Expect = "normal operation without faults", "one holder at a time; every call behaves as documented"
	p.TTLs = []time.Duration{300 * time.Millisecond, 800 * time.Millisecond}
	p.Traffic.Hold.Max, p.Traffic.Extend = 500*time.Millisecond, 0.5 // some holds outlast the shorter TTL
	p.Floors.Faults, p.Floors.Extensions, p.Floors.Renewals = 0, 1, 1
	return p
}

func network(seed uint64, nodes int) plan.Plan {
	p := base("network", nodes)
	p.About = "messages are lost, duplicated and delayed without bound (A3)"
	p.Expect = "one holder at a time"
	p.Network.DropRequest, p.Network.DropReply, p.Network.Duplicate, p.Network.Delayed = 0.03, 0.03, 0.03, 0.03
	p.Network.Late = plan.Span{Min: 5 * time.Millisecond, Max: 600 * time.Millisecond}
	faults := []string{plan.DropRequest, plan.DropReply, plan.Duplicate, plan.LateDeliver, plan.Reset}
	repeat(&p, seed, 350*time.Millisecond, 150*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: faults[d.Int(len(faults))], Nodes: majority(&p, d), By: 300 * time.Millisecond}
	})
	return p
}

func kill(seed uint64, nodes int) plan.Plan {
	return ofMinorities(seed, nodes, "kill", plan.Kill, "a minority of nodes is killed and restarts with its keys")
}

func pause(seed uint64, nodes int) plan.Plan {
	return ofMinorities(seed, nodes, "pause", plan.Pause, "a minority of nodes hangs, then executes the pending requests")
}

// ofMinorities returns a plan that repeatedly injects the fault into a random minority of nodes.
func ofMinorities(seed uint64, nodes int, name, fault, about string) plan.Plan {
	p := base(name, nodes)
	p.About, p.Expect = about, "one holder at a time; grants continue without interruption"
	p.KeepsPace, p.Floors.Returns = true, 3
	repeat(&p, seed, 700*time.Millisecond, 300*time.Millisecond, func(d seeded.Dice) plan.Step { return plan.Step{Fault: fault, Nodes: minority(&p, d)} })
	return p
}

func partition(seed uint64, nodes int) plan.Plan {
	p := base("partition", nodes)
	p.About = "each client is partitioned from different nodes, sometimes from a majority"
	p.Expect = "one holder at a time; a client that cannot reach a quorum loses its lock in time"
	repeat(&p, seed, 300*time.Millisecond, 100*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.Partition, Nodes: some(d, p.Nodes, 1+d.Int(p.Quorum())), Clients: some(d.For(1), p.Clients, 1+d.For(2).Int(2))}
	})
	return p
}

func majorityDown(seed uint64, nodes int) plan.Plan {
	p := base("majority-down", nodes)
	p.About, p.Expect = "a majority of nodes is killed and restarts with its keys", "no grants during the outage; grants resume soon after it"
	repeat(&p, seed, time.Second, time.Second, func(d seeded.Dice) plan.Step { return plan.Step{Fault: plan.Kill, Nodes: majority(&p, d)} })
	return p
}

func errors(seed uint64, nodes int) plan.Plan {
	p := base("errors", nodes)
	p.About, p.Expect = "nodes reply with LOADING, OOM, READONLY, NOSCRIPT, BUSY, MISCONF or NOPERM", "one holder at a time"
	repeat(&p, seed, 300*time.Millisecond, 200*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.ErrorReply, Nodes: majority(&p, d), Reply: randomReplies[d.For(1).Int(len(randomReplies))]}
	})
	return p
}

func diskFull(seed uint64, nodes int) plan.Plan {
	p := base("disk-full", nodes)
	p.About = "nodes cannot write to disk: they reject writes and still serve reads"
	p.Expect = "one holder at a time; a lock that cannot be released is free when it expires"
	repeat(&p, seed, 350*time.Millisecond, 250*time.Millisecond, func(d seeded.Dice) plan.Step {
		if d.For(1).Chance(0.5) {
			return plan.Step{Fault: plan.DiskFull, Nodes: majority(&p, d)}
		}
		return plan.Step{Fault: plan.DiskFull, Nodes: minority(&p, d)}
	})
	return p
}

func transport(seed uint64, nodes int) plan.Plan {
	p := base("transport", nodes)
	p.About = "traffic stalls and arrives in a burst, and connections close in the middle of replies"
	p.Expect = "one holder at a time"
	repeat(&p, seed, 250*time.Millisecond, 150*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: []string{plan.HoldUp, plan.CutReply}[d.For(1).Int(2)], Nodes: majority(&p, d)}
	})
	return p
}

func restartLate(seed uint64, nodes int) plan.Plan {
	p := base("restart-late", nodes)
	p.About = "a minority of nodes is killed and restarts empty after more than the longest TTL"
	p.Expect = "one holder at a time: the lost keys had already expired"
	repeat(&p, seed, p.MaxTTL()+p.MaxTTL()/20, 200*time.Millisecond, func(d seeded.Dice) plan.Step {
		return plan.Step{Fault: plan.RestartLate, Nodes: minority(&p, d)}
	})
	return p
}

func drift(_ uint64, nodes int) plan.Plan {
	p := base("drift", nodes)
	p.About = "clock drift at the limit of A1: nodes run 1% faster than clients"
	p.Expect = "one holder at a time"
	// Long TTLs and low latency, so that an error in the drift allowance exceeds the message delay.
	p.TTLs, p.Length = []time.Duration{300 * time.Millisecond, time.Second}, 15*time.Second
	p.Network.Delay = plan.Span{Min: 50 * time.Microsecond, Max: 200 * time.Microsecond}
	const fast = 1.005
	for i := range nodes {
		p.Steps = append(p.Steps, plan.Step{
			Fault: plan.ClockRate, At: 10 * time.Millisecond, For: p.Length - 20*time.Millisecond, Nodes: []int{i + 1}, Rate: fast,
		})
	}
	for range p.Clients {
		p.ClientRates = append(p.ClientRates, 0.99*fast)
	}
	p.Traffic.Hold = plan.Span{Min: 100 * time.Millisecond, Max: 900 * time.Millisecond}
	p.Traffic.KeepAlive, p.Traffic.Extend, p.Traffic.Abandon = 0.1, 0.6, 0.8       // most locks are held until they expire
	p.Traffic.Try, p.Traffic.Think = 0.9, plan.Span{Min: 0, Max: time.Millisecond} // another client tries right after an expiry
	p.StopMargin = 1
	return p
}

func crash(seed uint64, nodes int) plan.Plan {
	p := base("crash", nodes)
	p.About, p.Expect = "clients crash without releasing their locks, and restart", "their locks are free within the TTL"
	p.TTLs, p.Length, p.Floors.Crashes = []time.Duration{300 * time.Millisecond}, 10*time.Second, 3
	repeat(&p, seed, 0, 900*time.Millisecond, func(d seeded.Dice) plan.Step { // leave time for the next grant
		if d.For(1).Chance(0.2) {
			return plan.Step{Fault: plan.CrashClient, Clients: []int{1 + d.Int(p.Clients)}} // a random client, which may not hold the lock
		}
		return crashOfHolder(&p)
	})
	return p
}

// pauses makes holders check their lock, pause for the given duration, and write. The next pause
// starts after the previous holder has written and released, so no holder is paused twice under one
// lock.
func pauses(p *plan.Plan, seed uint64, each time.Duration) {
	p.Traffic.KeepAlive, p.Traffic.Extend, p.Traffic.Cancel, p.Traffic.Abandon = 0, 0, 0, 0
	p.Traffic.Hold = plan.Span{Min: 30 * time.Millisecond, Max: 150 * time.Millisecond}
	p.Length = 15 * time.Second
	repeat(p, seed, each, 300*time.Millisecond, func(seeded.Dice) plan.Step { return ofHolder(p, plan.PauseClient) })
}

func shortPause(seed uint64, nodes int) plan.Plan {
	p := base("short-pause", nodes)
	p.About = "holders pause between checking the lock and writing, but the lock stays valid (A4)"
	p.Expect = "no lost update"
	pauses(&p, seed, 300*time.Millisecond)
	return p
}

func slack(seed uint64, nodes int) plan.Plan {
	p := base("slack", nodes)
	p.Class = history.Slack
	p.About = "all nodes confirm the lock, then as many nodes lose the key as A2 tolerates"
	p.Expect = "no overlap; the holder's next extension repairs the key"
	// The first client acquires the lock without contention, so all nodes confirm it, and then
	// keeps it. The other clients start later and retry constantly.
	p.Traffic = plan.Traffic{
		Workers: 1, Think: plan.Span{Min: 0, Max: 10 * time.Millisecond}, Hold: plan.Span{Min: p.Length, Max: p.Length},
		Patience: plan.Span{Min: time.Second, Max: time.Second}, Try: 0.5, KeepAlive: 1,
		Stagger: plan.Span{Min: 200 * time.Millisecond, Max: 200 * time.Millisecond},
	}
	p.Floors.Attempts, p.Floors.Grants, p.Floors.Renewals, p.Floors.Heals = 30, 1, 3, 3
	// Use the same nodes each time. A repair can fail repeatedly while a contender briefly occupies
	// the node, so data loss on further nodes would break A2.
	flushed := minority(&p, seeded.Dice(seed).ForText(p.Name))
	for at := 500 * time.Millisecond; at < p.Length; at += 600 * time.Millisecond {
		p.Steps = append(p.Steps, plan.Step{Fault: plan.Flush, At: at, Nodes: flushed, IfHeld: true})
	}
	return p
}
