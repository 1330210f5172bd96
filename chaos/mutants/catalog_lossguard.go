package main

// Bugs that let the loss guard return a lock too early or too late.
var lossGuardMutants = []Mutant{
	{
		Name: "loss-guard-trusts-a-bare-quorum", Breaks: "the loss guard accepts a bare quorum without a delay",
		Edits:  []Edit{{"Key.initSet", "k.nodes().Spare() + 2", "hit(k.nodes().Quorum)"}},
		Trials: byTest("TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-waits-half", Breaks: "the loss guard waits only half its window, so an earlier lock may still be valid",
		Edits:  []Edit{{"Delay.Run", "d.Spec.LossWindow", "hit(d.Spec.LossWindow/2)"}},
		Trials: byTest("TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-sets-the-key-again", Breaks: "the loss guard sets the key again during its delay, which hides that a voter lost the key",
		Edits:  []Edit{{"Delay.extend", "r.launch()", "r.command.Op, r.command.Old = hit(node.OpSwap), r.command.Value; r.launch()"}},
		Trials: byTest("TestADelayStartsOverIfAVoterLosesTheKey"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-skips-the-last-round", Breaks: "the loss guard ends its delay without confirming that the voters still have the key",
		Edits:  []Edit{{"Delay.keepQuorum", "mustConfirm :=", "if now >= d.end { return hit(set), start, false }; mustConfirm :="}},
		Trials: byTest("TestADelayEndsWithAConfirmationByEveryVoter"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-counts-a-young-node", Breaks: "the vote of a recently restarted node ends the loss guard's delay",
		Edits:  []Edit{{"Delay.askOthers", "r.launch()", "r.minUptime = hit(time.Duration(0)); r.launch()"}},
		Trials: byTest("TestBothGuardsSurviveARestartAndAFlushUnderAHolder"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-counts-unconfirmed-votes", Breaks: "a vote that a restart has erased counts toward the extra votes that avoid the loss guard's delay",
		Edits:  []Edit{{"Key.confirmIfSlow", "return set, r", "return set, hit(set.round)"}},
		Trials: byTest("TestAVoteThatARestartErasedMakesNoStrongQuorum"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-does-not-queue", Breaks: "a delayed attempt does not queue on the node that refused it, so that node keeps granting the key to waiters that cannot win",
		Edits:  []Edit{{"Delay.seekVote", "!d.Polling", "hit(false)"}},
		Trials: byTest("TestADelayTakesTheMissingNodeFromItsQueue"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-never-yields", Breaks: "the next caller takes the bare quorum again at once, so a client with a broken link starves the others",
		Edits:  []Edit{{"Loop.Failed", "l.startYielding()", "reached()"}},
		Trials: byTest("TestAClientWithABrokenLinkDoesNotStarveAHealthyClient"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-yields-a-strong-quorum", Breaks: "after an abandoned delay, calls fail although all nodes vote",
		Edits:  []Edit{{"acquisition.guard", "if !votes.IsBare() {", "if !votes.IsBare() { votes.Won = votes.Won && !hit(a.retry.IsYielding());"}},
		Trials: byTest("TestCallsAfterAnAbandonedDelaySucceedOnceTheNodeIsBack"), Killers: []string{killTest},
	},
	{
		Name: "loss-guard-yields-without-a-cause", Breaks: "after an abandoned delay, a failed node is reported as a split vote",
		Edits:  []Edit{{"classifier.classify", "report.Bare", "report.Bare && hit(false)"}},
		Trials: byTest("TestCallsAfterAnAbandonedDelayNameTheMissingNode"), Killers: []string{killTest},
	},
}
