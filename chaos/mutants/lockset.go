package main

import (
	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/plan"
)

// Bugs in lock sets.
var lockSetMutants = []Mutant{
	{
		Name: "set-in-the-callers-order", Breaks: "the names of a set are acquired in the order given",
		Edits: []Edit{{
			"Client.acquireAll", "names = slices.Compact(slices.Sorted(slices.Values(names)))",
			`given := names
			names = slices.Compact(slices.Sorted(slices.Values(names)))
			slices.SortFunc(names, func(a, b string) int { return hit(slices.Index(given, a) - slices.Index(given, b)) })`,
		}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckDeadlock},
	},
	{
		Name: "set-keeps-later-names", Breaks: "a caller holds later names while it waits for an earlier one",
		Edits:  []Edit{{"awaitMissing", "inParallel(parts[i:], (*part).drop)", "inParallel(parts[i:hit(i+1)], (*part).drop)"}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckDeadlock},
	},
	{
		Name: "set-without-keep-alive", Breaks: "the names that a caller holds expire while it waits",
		Edits:  []Edit{{"part.hold", "_ = p.lock.KeepAlive(KeepAliveOptions{MaxHold: -1, MaxCount: -1})", "reached()"}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckSet},
	},
	{
		Name: "set-without-recheck", Breaks: "a name that was lost during the wait counts as held",
		Edits:  []Edit{{"part.isMissing", "p.lock.Err() != nil", "(p.lock == nil || p.lock.Err() != nil && hit(false))"}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckLoss},
	},
	{
		Name: "set-keeps-names-after-a-failure", Breaks: "a failed call does not release the names that it holds",
		Edits:  []Edit{{"Client.acquireAll", "inParallel(parts, (*part).drop)", "inParallel(parts, func(p *part) error { if hit(p.lock != nil) { p.lock.stopKeepAlive() }; return nil })"}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckSet},
	},
	{
		Name: "set-drops-names-without-deleting", Breaks: "a caller gives up a name and leaves its keys until they expire",
		Edits:  []Edit{{"part.drop", "return lock.abandon(p.ctx)", "_, err := hit(lock).Detach(); return err"}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckLeak},
	},
	{
		Name: "set-release-skips-a-key", Breaks: "LockSet.Release leaves the keys of its last lock",
		Edits:  []Edit{{"LockSet.Release", "errs := inParallel(", "_, _ = hit(s.locks[len(s.locks)-1]).Detach(); errs := inParallel("}},
		Trials: simulated(plan.TicketsSetsName), Killers: []string{check.CheckHygiene},
	},
}
