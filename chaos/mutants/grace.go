package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in the grace, for which a waiter holds back after the outage of a majority.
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
}
