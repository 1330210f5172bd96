package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in the handling of suspects, which are nodes whose requests have timed out.
var healthMutants = []Mutant{
	{
		Name: "suspects-waited-for", Breaks: "nodes that did not answer in time are asked and waited for like the others",
		Edits: []Edit{
			{"Round.turnToSuspects", "r.decide(out)", "out"},
			{"Member.Admit", "m.reach() != silent", "m.reach() != silent || hit(true)"},
		},
		Trials: []Trial{{Plan: "hung-node", Seeds: 5}}, Killers: []string{check.CheckRate},
	},
	{
		Name: "suspects-never-forced", Breaks: "nodes that were late are left alone although the others cannot make a quorum",
		Edits:  []Edit{{"round.avoidSuspects", "!quorumLeft", "!quorumLeft && hit(false)"}},
		Trials: byTest("TestSuspectsAreAskedAtOnceWhenNoOtherQuorumIsLeft"), Killers: []string{killTest},
	},
	{
		Name: "release-without-suspects", Breaks: "a release does not wait for nodes that were late, although their confirmation would be enough",
		Edits:  []Edit{{"round.avoidSuspects", "= suspects, fallback", "= suspects, fallback && (!r.command.Op.Deletes() || hit(false))"}},
		Trials: byTest("TestReleaseAsksTheSuspectWhoseConfirmationMatters"), Killers: []string{killTest},
	},
	{
		Name: "extension-without-suspects", Breaks: "an extension does not ask nodes that were late, although their votes would be enough",
		Edits:  []Edit{{"Key.Extend", "x.broadcast(true)", "x.broadcast(hit(false))"}},
		Trials: byTest("TestExtensionAsksTheSuspectWhoseVoteMatters"), Killers: []string{killTest},
	},
	{
		Name: "attempt-without-suspects", Breaks: "an attempt does not ask nodes that were late, although their votes would be enough",
		Edits:  []Edit{{"Key.sendSet", "!k.skipSuspects", "!k.skipSuspects && (k.granted || hit(false))"}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "silence-not-worked-round", Breaks: "nodes that were late are not asked before all others have answered or timed out",
		Edits:  []Edit{{"round.startTimers", "t.step(r.state.AskSuspects)", "reached()"}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "hasty-only-when-denied", Breaks: "an attempt that left out nodes that were late, without a contender, says that there is no quorum",
		Edits:  []Edit{{"classifier.classify", "failed-skipped <= spare", "failed-skipped <= spare && hit(holders.Count > 0)"}},
		Trials: byTest("TestSuspectsAreAskedWhenANodeFallsSilentAfterAContenderHasGone"), Killers: []string{killTest},
	},
	{
		Name: "suspect-never-probed", Breaks: "a node that was late is not asked again while the others suffice",
		Edits:  []Edit{{"Member.Admit", "!r.IsAnswered()", "hit(false)"}},
		Trials: simulated("long-hang"), Killers: []string{check.CheckUpkeep},
	},
}
