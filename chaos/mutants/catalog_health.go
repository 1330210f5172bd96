package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the handling of failed nodes. A suspect is a node whose requests have timed out.
var healthMutants = []Mutant{
	{
		Name: "suspects-waited-for", Breaks: "the client sends requests to suspect nodes and waits for them as if they were healthy",
		Edits: []Edit{
			{"Round.turnToSuspects", "r.decide(out)", "out"},
			{"Member.Admit", "m.reach() != silent", "m.reach() != silent || hit(true)"},
		},
		Trials: []Trial{{Plan: "hung-node", Seeds: 5}}, Killers: []string{check.CheckRate},
	},
	{
		Name: "suspects-never-forced", Breaks: "suspect nodes are avoided although the other nodes cannot form a quorum",
		Edits:  []Edit{{"round.avoidSuspects", "!quorumLeft", "!quorumLeft && hit(false)"}},
		Trials: byTest("TestSuspectsAreAskedAtOnceWhenNoOtherQuorumIsLeft"), Killers: []string{killTest},
	},
	{
		Name: "suspect-ends-rollback", Breaks: "a suspect's reply ends a rollback before a quorum of other nodes has named the holder",
		Edits:  []Edit{{"rollback.answered", "!receipt.Counted", "!receipt.Counted && hit(false)"}},
		Trials: byTest("TestASuspectThatAnswersARollbackDoesNotHideTheHolder"), Killers: []string{killTest},
	},
	{
		Name: "release-without-suspects", Breaks: "a release does not wait for suspect nodes whose confirmation it needs",
		Edits:  []Edit{{"round.avoidSuspects", "= suspects, fallback", "= suspects, fallback && (!r.command.Op.Deletes() || hit(false))"}},
		Trials: byTest("TestReleaseAsksTheSuspectWhoseConfirmationMatters"), Killers: []string{killTest},
	},
	{
		Name: "extension-without-suspects", Breaks: "an extension does not fall back to suspect nodes whose votes it needs",
		Edits:  []Edit{{"Key.Extend", "x.broadcast(true)", "x.broadcast(hit(false))"}},
		Trials: byTest("TestExtensionAsksTheSuspectWhoseVoteMatters"), Killers: []string{killTest},
	},
	{
		Name: "attempt-without-suspects", Breaks: "an attempt does not fall back to suspect nodes whose votes it needs",
		Edits:  []Edit{{"Key.sendSet", "!k.skipSuspects", "!k.skipSuspects && (k.granted || hit(false))"}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "silence-not-worked-round", Breaks: "suspect nodes get a request only after all other nodes have replied or timed out",
		Edits:  []Edit{{"round.startTimers", "t.step(r.state.AskSuspects)", "reached()"}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "hasty-only-when-denied", Breaks: "an attempt that skipped suspect nodes and saw no contender reports no quorum instead of retrying with them",
		Edits:  []Edit{{"classifier.classify", "tally.failed-tally.skipped <= spare", "tally.failed-tally.skipped <= spare && hit(copies > 0)"}},
		Trials: byTest("TestSuspectsAreAskedWhenANodeFallsSilentAfterAContenderHasGone"), Killers: []string{killTest},
	},
	{
		Name: "suspect-never-probed", Breaks: "a suspect node is never probed while the other nodes form a quorum",
		Edits:  []Edit{{"Member.Admit", "!r.IsAnswered()", "hit(false)"}},
		Trials: simulated("long-hang"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "silent-holder-never-rechecks", Breaks: "a holder that sends no requests reports a recovered node as failed",
		Edits:  []Edit{{"Client.onRecheckTimer", "c.keys.Recheck()", "reached()"}},
		Trials: byTest("TestAQuietClientReportsAFaultForAsLongAsItLasts"), Killers: []string{killTest},
	},
	{
		Name: "waiter-never-rechecks", Breaks: "a waiter reports a recovered node as failed",
		Edits:  []Edit{{"round.launch", "r.tracker.env.Recheck()", "reached()"}},
		Trials: byTest("TestAQuietClientReportsAFaultForAsLongAsItLasts"), Killers: []string{killTest},
	},
	{
		Name: "outage-outlasts-restart-window", Breaks: "a caller in line reports a restart window that ended before its call",
		Edits:  []Edit{{"Member.StillFails", "m.failure(node.OpAcquire, key).Vote.Failed()", "hit(!m.IsUp())"}},
		Trials: byTest("TestACallerInLineIgnoresARestartWindowThatHasEnded"), Killers: []string{killTest},
	},
	{
		Name: "recheck-keeps-its-key", Breaks: "the check of a failed node leaves its key until it expires",
		Edits:  []Edit{{"recheck.answered", "r.key.Discard()", "reached()"}},
		Trials: byTest("TestACheckOfAFailedNodeLeavesNoKey"), Killers: []string{killTest},
	},
}
