package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in repair, which sets the key of a held lock again on the nodes that lack it.
var repairMutants = []Mutant{
	{
		Name: "heal-never", Breaks: "a node that has lost the key is never repaired",
		Edits:  []Edit{{"Lock.extendOnNodes", "extension.Repair(l.repairTerms(terms, start))", "reached()"}},
		Trials: simulated("slack", "calm"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-too-short", Breaks: "an extension for less than the remaining time repairs a node with that short TTL",
		Edits:  []Edit{{"Lock.repairTerms", "return covering", "_ = hit(covering)"}},
		Trials: byTest("TestAShortExtensionRepairsANodeForTheRestOfTheLock"), Killers: []string{killTest},
	},
	{
		Name: "expiry-reported-as-loss", Breaks: "the repair of a key that has expired reports that the node has lost data",
		Edits:  []Edit{{"Entry.DeniedAt", "now >= e.keptUntil", "now >= e.keptUntil && hit(false)"}},
		Trials: byTest("TestARepairReportsALossOnlyIfTheKeyCannotHaveExpired"), Killers: []string{killTest},
	},
	{
		Name: "early-repair-never", Breaks: "the winner of a contended start keeps a bare quorum until its first extension",
		Edits:  []Edit{{"Client.onDoubted", "l.scheduleRepair(lease.FirstRepair)", "reached()"}},
		Trials: byTestIn("tests/model", "TestModelWithSimultaneousStarts"), Killers: []string{killTest},
	},
	{
		Name: "early-repair-once", Breaks: "an early repair is not repeated if the node still has another value",
		Edits:  []Edit{{"Lock.repair", "if again {", "if again && hit(false) {"}},
		Trials: byTest("TestEarlyRepairsDoubleUntilTheNodeHasTheKey"), Killers: []string{killTest},
	},
	{
		Name: "early-repair-misses-late-refusal", Breaks: "a refusal that arrives after the attempt has won causes no early repair",
		Edits:  []Edit{{"tracker.doubt", "t.watched &&", "t.watched && hit(false) &&"}},
		Trials: byTest("TestAContendedWinnerSurvivesTheFailureOfANode"), Killers: []string{killTest},
	},
	{
		Name: "early-repair-delays-renewals", Breaks: "early repairs use the slots of renewals",
		Edits:  []Edit{{"Lock.startRepair", "&l.client.repairs", "hit(&l.client.renewals)"}},
		Trials: byTest("TestThousandsOfEarlyRepairsDelayNoRenewalAndEnd"), Killers: []string{killTest},
	},
	{
		Name: "confirmation-never", Breaks: "a holder ignores the end of a connection, so a restarted node stays empty until the next extension",
		Edits:  []Edit{{"Client.onDisconnected", "served(l.key.Path())", "served(l.key.Path()) && hit(false)"}},
		Trials: simulated("long-holds"), Killers: []string{check.CheckConfirm},
	},
	{
		Name: "heal-superseded", Breaks: "an extension replaces a repair that is waiting to be sent",
		Edits:  []Edit{{"priority", "op == node.OpHeal", "op == node.OpHeal && hit(false)"}},
		Trials: byTest("TestFrequentExtensionsDoNotStarveTheRepairOfALaggingNode"), Killers: []string{killTest},
	},
	{
		Name: "heal-before-quorum", Breaks: "a node is repaired before a quorum has confirmed the extension",
		Edits:  []Edit{{"Extension.repair", "terms := x.repairTerms", "terms := lease.Terms{TTL: hit(x.command.TTL)}"}},
		Trials: simulated("long-work", "slack"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-everywhere", Breaks: "a repair goes to all nodes instead of only the nodes that lost the key",
		Edits:  []Edit{{"Extension.repair", "r.state.Nodes = missing", "reached()"}},
		Trials: byTest("TestOnlyNodesThatLostTheKeyAreRepaired"), Killers: []string{killTest},
	},
	{
		Name: "heal-after-release", Breaks: "a queued repair is still sent after the release",
		Edits:  []Edit{{"Token.dispatch", "!r.Op.Deletes()", "!(r.Op.Deletes() || r.Op == node.OpHeal && hit(true))"}},
		Trials: byTest("TestNothingIsExtendedAfterRelease"), Killers: []string{killTest},
	},
}
