package main

// Bugs that let the loss guard return a lock too early or too late.
var lossGuardMutants = []Mutant{
	{
		Name: "loss-guard-trusts-a-bare-quorum", Breaks: "an attempt needs no vote beyond the quorum",
		Edits:  []Edit{{"Key.initSet", "k.nodes().Spare() + 2", "hit(k.nodes().Quorum)"}},
		Trials: byTest("TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-waits-half", Breaks: "a delay ends before an earlier lock has expired",
		Edits:  []Edit{{"Delay.Run", "d.Spec.LossWindow", "hit(d.Spec.LossWindow/2)"}},
		Trials: byTest("TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-sets-the-key-again", Breaks: "a delay does not notice that a voter has lost the key",
		Edits:  []Edit{{"Delay.extend", "r.launch()", "r.command.Op, r.command.Old = hit(node.OpSwap), r.command.Value; r.launch()"}},
		Trials: byTest("TestADelayStartsOverIfAVoterLosesTheKey"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-skips-the-last-round", Breaks: "a delay ends without asking whether the voters still have the key",
		Edits:  []Edit{{"Delay.Run", "deadline, denied :=", "if nodes.Now() >= d.end { return hit(set), start }; deadline, denied :="}},
		Trials: byTest("TestADelayEndsWithAConfirmationByEveryVoter"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-does-not-queue", Breaks: "the missing node keeps passing the key among waiters that cannot win",
		Edits:  []Edit{{"Delay.seekVote", "!d.Polling", "hit(false)"}},
		Trials: byTest("TestADelayTakesTheMissingNodeFromItsQueue"), Killers: []string{killTest},
	},
}
