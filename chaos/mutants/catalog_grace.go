package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the grace, for which a waiter holds back after an outage.
var graceMutants = []Mutant{
	{
		Name: "grace-never", Breaks: "a waiter starts as soon as a majority is back, while the previous holder may still run",
		Edits:  []Edit{{"acquisition.awaitGrace", "a.retry.GraceLeft() > 0", "a.retry.GraceLeft() > 0 && hit(false)"}},
		Trials: simulated("long-holds"), Killers: []string{check.CheckGrace},
	},
	{
		Name: "grace-without-stop-margin", Breaks: "the grace leaves the previous holder time to reconnect, but not to stop",
		Edits:  []Edit{{"Terms.Grace", "+ t.Margin", "+ hit(0*t.Margin)"}},
		Trials: simulated("long-holds"), Killers: []string{check.CheckGrace},
	},
	{
		Name: "grace-only-after-majority", Breaks: "a waiter starts beside a holder whose bare quorum one restart has ended",
		Edits:  []Edit{{"Loop.CheckDisplacement", "displacedAt = returns.Last", "displacedAt = hit(0 * returns.Last)"}},
		Trials: byTest("TestAWaiterHoldsBackIfOneRestartHasDisplacedTheHolder"), Killers: []string{killTest},
	},
	{
		Name: "grace-for-late-release", Breaks: "after a restart, a release that is still in flight delays the next holder by a grace",
		Edits:  []Edit{{"Loop.CheckDisplacement", "r.Found != replies[i].Found", "r.Found != replies[i].Found && hit(false)"}},
		Trials: byTest("TestOneRestartDelaysNoHandoff"), Killers: []string{killTest},
	},
	{
		Name: "grace-misses-earlier-outage", Breaks: "a caller that starts in the queue does not notice a node that is already down",
		Edits:  []Edit{{"Loop.reportWait", "hook != nil && l.planner", "hit(false) && l.planner"}},
		Trials: byTest("TestAWaiterNoticesANodeThatWentDownBeforeItsCall"), Killers: []string{killTest},
	},
}
