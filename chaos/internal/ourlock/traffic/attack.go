package traffic

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/inject"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
	"github.com/quorumlock/redlock/internal/wait"
)

// attack injects the plan's faults and returns when the plan's Length has passed.
func (r *run) attack(ctx context.Context) error {
	schedule := inject.Schedule{Plan: r.Plan, Log: r.Log, Begin: r.begin, IfHeld: r.ifHeld}
	return schedule.Run(ctx)
}

// ifHeld returns the targets of a step that has IfHeld set. No targets means that the step is
// skipped.
func (r *run) ifHeld(ctx context.Context, s *plan.Step) (nodes, clients []int) {
	if fault, _ := plan.Find(s.Fault); fault.On.OfClients() {
		return s.Nodes, r.holder(ctx, s.Clients)
	}
	if r.isHeldElsewhere(ctx, s) {
		return s.Nodes, s.Clients
	}
	return nil, nil
}

// holder waits until one of the given clients has its key on a quorum of nodes, and returns that
// client. It returns nil on timeout.
func (r *run) holder(ctx context.Context, of []int) []int {
	for range 100 {
		nodes := map[string]int{}
		for _, e := range r.cluster.Inspect(ctx, r.Plan.LockNames()) {
			if nodes[e.Token]++; nodes[e.Token] == r.Plan.Quorum() && slices.Contains(of, e.Client) {
				return []int{e.Client}
			}
		}
		if wait.For(ctx, 5*time.Millisecond) != nil {
			break
		}
	}
	return nil
}

// isHeldElsewhere reports whether, for each name, one holder has its key on all nodes that the
// step does not act on.
func (r *run) isHeldElsewhere(ctx context.Context, s *plan.Step) bool {
	type key struct{ name, token string }
	nodes, held := map[key]int{}, map[string]bool{}
	for _, e := range r.cluster.Inspect(ctx, r.Plan.LockNames()) {
		if slices.Contains(s.Nodes, e.Node) {
			continue
		}
		k := key{e.Name, e.Token}
		if nodes[k]++; nodes[k] == r.Plan.Nodes-len(s.Nodes) {
			held[e.Name] = true
		}
	}
	return len(held) == r.Plan.Names
}

// begin starts a fault. It injects client crashes, closes and pauses itself, and delegates all
// other faults to the cluster.
func (r *run) begin(s *plan.Step, target int) (end func(), err error) {
	switch s.Fault {
	case plan.CrashClient:
		return func() {}, r.replace(target, s.Fault, incarnation.Crash)
	case plan.CloseClient:
		return func() {}, r.replace(target, s.Fault, incarnation.Close)
	case plan.PauseClient:
		defer r.lockClient(target)()
		return r.current(target).Pause()
	}
	end, err = r.cluster.Begin(s, target)
	if err != nil || (s.Fault != plan.ClientClockJump && s.Fault != plan.ClientClockRate) {
		return end, err
	}
	announce := func(c worker.ClockChange) error {
		defer r.lockClient(target)()
		return r.current(target).ClockChanged(c)
	}
	setBack := end
	return func() {
		setBack()
		if s.Fault == plan.ClientClockRate {
			r.failed(announce(worker.ClockChange{Rate: r.cluster.ClientRate(target)}))
		}
	}, announce(worker.ClockChange{By: s.By, Rate: s.Rate})
}
