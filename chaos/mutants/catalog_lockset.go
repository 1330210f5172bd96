package main

import (
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

// Bugs in lock sets.
var lockSetMutants = []Mutant{
	{
		Name: "set-in-the-callers-order", Breaks: "the locks of a set are acquired in the caller's order instead of sorted order",
		Edits: []Edit{{
			"Client.acquireAll", "names = slices.Compact(slices.Sorted(slices.Values(names)))",
			`given := names
			names = slices.Compact(slices.Sorted(slices.Values(names)))
			slices.SortFunc(names, func(a, b string) int { return hit(slices.Index(given, a) - slices.Index(given, b)) })`,
		}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckDeadlock},
	},
	{
		Name: "set-keeps-later-names", Breaks: "a caller keeps the later locks of a set while it waits for an earlier lock",
		Edits:  []Edit{{"awaitMissing", "inParallel(parts[i:], (*part).drop)", "inParallel(parts[i:hit(i+1)], (*part).drop)"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckDeadlock},
	},
	{
		Name: "set-without-keep-alive", Breaks: "the acquired locks of a set expire while the caller waits for the other locks",
		Edits:  []Edit{{"part.hold", "_ = p.lock.KeepAlive(KeepAliveOptions{MaxHold: -1, MaxCount: -1})", "reached()"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckSet},
	},
	{
		Name: "set-without-recheck", Breaks: "a lock of a set that was lost during the wait still counts as held",
		Edits:  []Edit{{"part.isMissing", "p.lock.Err() != nil", "(p.lock == nil || p.lock.Err() != nil && hit(false))"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckLoss},
	},
	{
		Name: "set-keeps-names-after-a-failure", Breaks: "a failed call for a set does not release the locks that it acquired",
		Edits:  []Edit{{"Client.acquireAll", "inParallel(parts, (*part).drop)", "inParallel(parts, func(p *part) error { if hit(p.lock != nil) { p.lock.stopKeepAlive() }; return nil })"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckSet},
	},
	{
		Name: "set-drops-names-without-deleting", Breaks: "a caller gives up one lock of a set without deleting its keys",
		Edits:  []Edit{{"part.drop", "return lock.abandon(p.ctx)", "_, err := hit(lock).Detach(); return err"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckLeak},
	},
	{
		Name: "set-release-skips-a-key", Breaks: "LockSet.Release leaves the keys of its last lock",
		Edits:  []Edit{{"LockSet.Release", "errs := inParallel(", "_, _ = hit(s.locks[len(s.locks)-1]).Detach(); errs := inParallel("}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckHygiene},
	},
}
