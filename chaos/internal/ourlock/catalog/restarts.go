package catalog

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// RestartsName is the name of the random plan for the restart guard. Unlike other plans, it also
// runs on a single node.
const RestartsName = "restarts"

// restarts returns a random plan in which the clients use the restart guard, and any number of
// nodes restart at any time: empty, from a stale snapshot or with their data. Clients, clocks and
// the network are drawn as in [Random], and its other faults act at the same time as the restarts.
func restarts(seed uint64, nodes int) plan.Plan {
	d := seeded.Dice(seed).ForText(RestartsName)
	p := Random(uint64(d), nodes)
	p.Name = RestartsName
	p.About = "any number of nodes restart empty or from a stale snapshot, with Options.RestartGuard and random faults"
	p.Expect = "no overlap, no vote from a recently restarted node, and a grant within the restart guard, its drift allowance and 2 s after all nodes restart"
	p.Length = d.ForText("length").In(700*time.Millisecond, 1600*time.Millisecond)
	p.RestartGuard = p.MaxTTL()
	if d.ForText("longer guard").Chance(0.3) {
		p.RestartGuard += d.ForText("guard").In(0, p.MaxTTL())
	}
	// Only a holder that outlasts a restart can overlap with the next holder.
	p.Traffic.Hold.Max = d.ForText("hold").In(p.Traffic.Hold.Max, 100*time.Millisecond+p.MaxTTL())

	// Faults that take a node down would collide with the restarts.
	p.Steps = slices.DeleteFunc(drawNodeSteps(&p, d.ForText("faults")), func(s plan.Step) bool {
		return s.Fault == plan.Kill || s.Fault == plan.RestartLate || d.ForText("skip").For(uint64(s.At)).Chance(0.3)
	})
	endsWithFullRestart := d.ForText("full restart").Chance(0.5)
	p.Steps = append(p.Steps, drawRestarts(&p, d.ForText("restarts"), endsWithFullRestart)...)
	for _, s := range drawCrashes(&p, d) {
		if !s.IfHeld || !endsWithFullRestart { // the recovery from a full restart is timed only without other faults
			p.Steps = append(p.Steps, s)
		}
	}
	p.Floors = history.Floors{Attempts: 10, Grants: 3, Contended: 5, Faults: 1, Healed: 1}
	if d.ForText("slow motion").Chance(0.2) {
		slowDown(&p, d.ForText("factor"))
	}
	return p
}

// drawRestarts draws a sequence of restarts, some with almost no pause between them. If endWithAll is set,
// all nodes restart at the end of the plan.
func drawRestarts(p *plan.Plan, d seeded.Dice, endWithAll bool) (steps []plan.Step) {
	const longest = 50 * time.Millisecond // maximum downtime of a restart
	at := d.ForText("first").In(20*time.Millisecond, 300*time.Millisecond)
	for i := uint64(0); at+2*(longest+gap) < p.Length; i++ {
		one := d.For(i)
		s := drawRestart(p, one, at, longest)
		steps = append(steps, s)
		pause := plan.Span{Min: 0, Max: 30 * time.Millisecond}
		if one.ForText("long pause").Chance(0.6) {
			pause.Max = 3 * p.RestartGuard
		}
		at += s.For + gap + one.ForText("pause").In(pause.Ends())
	}
	// Always include a restart from a snapshot, so that backends without snapshots reject the plan
	// for every seed.
	steps[d.ForText("stale").Int(len(steps))].Fault = plan.RestartStale
	if endWithAll {
		s := drawRestart(p, d.ForText("last"), 0, longest)
		s.At, s.Nodes = p.Length-gap-s.For, plan.UpTo(p.Nodes)
		steps = append(steps, s)
	}
	return stagger(d.ForText("stagger"), steps)
}

// stagger splits steps into one step per node, and delays each by less than gap. Nodes that
// restart within nanoseconds would fail a client's requests at the same instant, and the order of
// simultaneous events differs between runs.
func stagger(d seeded.Dice, steps []plan.Step) (split []plan.Step) {
	for i, s := range steps {
		for _, node := range s.Nodes {
			one := s
			one.Nodes, one.At = []int{node}, s.At+d.For(uint64(i), uint64(node)).In(0, gap/2)
			split = append(split, one)
		}
	}
	return split
}

// drawRestart draws a restart that begins at the given time and lasts at most longest.
func drawRestart(p *plan.Plan, d seeded.Dice, at, longest time.Duration) plan.Step {
	faults := []string{plan.RestartForget, plan.RestartForget, plan.RestartStale, plan.RestartStale, plan.Kill}
	count := 1 + d.ForText("count").Int(p.Nodes)
	if d.ForText("single").Chance(0.4) {
		count = 1
	}
	if d.ForText("quick").Chance(0.5) { // shorter than most round trips
		longest /= 25
	}
	return plan.Step{
		Fault: faults[d.ForText("fault").Int(len(faults))], Nodes: some(d.ForText("nodes"), p.Nodes, count),
		At: at, For: d.ForText("for").In(100*time.Microsecond, longest), By: d.ForText("age").In(time.Microsecond, p.MaxTTL()),
	}
}

// slowDown stretches the plan and the clients' timeouts by a factor from 4 to 40. The guard's
// rules for extensions and slow attempts have thresholds of up to 1 s, which the usual TTLs and
// timeouts never reach.
func slowDown(p *plan.Plan, d seeded.Dice) {
	p.Slowdown = 4 + d.Int(37)
	t, n := &p.Traffic, &p.Network
	durations := []*time.Duration{&p.Length, &p.RestartGuard, &p.LossGuard}
	for _, s := range []*plan.Span{&t.Hold, &t.Patience, &t.Stagger, &n.Delay, &n.Late} {
		durations = append(durations, &s.Min, &s.Max)
	}
	for i := range p.TTLs {
		durations = append(durations, &p.TTLs[i])
	}
	for i := range p.Steps {
		s := &p.Steps[i]
		durations = append(durations, &s.At, &s.For, &s.By)
	}
	for _, duration := range durations {
		*duration *= time.Duration(p.Slowdown)
	}
}
