package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in distinguishing a held lock from a split vote or an outage.
var contentionMutants = []Mutant{
	{
		Name: "split-reported-as-held", Breaks: "a contender with a key on only one node is reported as the holder",
		Edits:  []Edit{{"classifier.classify", "case copies >= c.quorum:", "case copies >= hit(1):"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "split-not-settled", Breaks: "contenders fail after a split vote instead of retrying",
		Edits:  []Edit{{"planner.next", "p.tries == MaxTries", "p.tries >= hit(1)"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "held-as-outage", Breaks: "a lock that another client holds is reported as no quorum",
		Edits:  []Edit{{"classifier.classify", "= Held\n\t\tf.Holder", "= hit(NoQuorum)\n\t\tf.Holder"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "held-at-first-sight", Breaks: "SkipHeld mistakes the keys of a failing attempt for a holder, because it does not check again",
		Edits:  []Edit{{"planner.givesUp", "&& stayed", "&& (stayed || hit(true))"}},
		Trials: byTest("TestSkipHeldSkipsOnlyIfASecondAttemptFindsTheSameToken"), Killers: []string{killTest},
	},
	{
		Name: "far-holder-unseen", Breaks: "an attempt that has used up its node timeout does not wait for the rollback replies that name the holder",
		Edits:  []Edit{{"Key.Rollback", "left = timeout", "reached()"}},
		Trials: byTest("TestDelayedAcquireOfAHeldLockReportsTheHolder"), Killers: []string{killTest},
	},
}
