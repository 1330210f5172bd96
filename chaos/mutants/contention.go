package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in distinguishing a held lock from a split vote or an outage.
var contentionMutants = []Mutant{
	{
		Name: "split-reported-as-held", Breaks: "a client with one node's key is taken for the holder",
		Edits:  []Edit{{"classifier.classify", "case holders.Count >= c.quorum:", "case holders.Count >= hit(1):"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "split-not-settled", Breaks: "contenders that split the nodes fail at once",
		Edits:  []Edit{{"planner.next", "p.tries == MaxTries", "p.tries >= hit(1)"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "held-as-outage", Breaks: "a lock that another client holds is reported as no quorum",
		Edits:  []Edit{{"classifier.classify", "= Held,", "= hit(NoQuorum),"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "held-at-first-sight", Breaks: "SkipHeld takes an attempt that is about to fail for a holder",
		Edits:  []Edit{{"planner.next", "&& stayed", "&& (stayed || hit(true))"}},
		Trials: byTest("TestSkipHeldSkipsOnlyIfASecondAttemptFindsTheSameToken"), Killers: []string{killTest},
	},
	{
		Name: "far-holder-unseen", Breaks: "an attempt does not wait for the undo that tells who holds, if the nodes are far away",
		Edits:  []Edit{{"Key.Rollback", "left = timeout", "reached()"}},
		Trials: byTest("TestAHeldLockIsReportedAsHeldOverASlowNetwork"), Killers: []string{killTest},
	},
}
