package main

import "github.com/quorumlock/redlock/chaos/check"

// What calls say, and how long they take.
var resultMutants = []Mutant{
	{
		Name: "release-lies", Breaks: "a release returns nil although the lock had ended, or nodes had lost it",
		Edits:  []Edit{{"Lock.deleteKey", "!late && found.Verdict == lockkey.Held", "found.Verdict != lockkey.Unknown && hit(true)"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckResult},
	},
	{
		Name: "held-as-outage", Breaks: "a lock that another client holds is reported as no quorum",
		Edits:  []Edit{{"classifier.classify", "= Held,", "= hit(NoQuorum),"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "acquire-ignores-context", Breaks: "a caller whose context ends waits for the next attempt all the same",
		Edits:  []Edit{{"Loop.sleep", "l.await(ctx,", "l.await(hit(context.WithoutCancel(ctx)),"}},
		Trials: byTest("TestTheWaitEndsWithItsContext"), Killers: []string{killTest},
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
		Name: "release-not-repeated", Breaks: "a release that failed sends nothing when it is called again",
		Edits:  []Edit{{"Lock.releaseOnce", "errors.Is(call.err, ErrNoQuorum)", "errors.Is(call.err, ErrNoQuorum) && hit(false)"}},
		Trials: simulated("in-turns"), Killers: []string{check.CheckResult},
	},
	{
		Name: "suspect-never-probed", Breaks: "a node that was late is not asked again while the others suffice",
		Edits:  []Edit{{"Member.Admit", "!r.IsAnswered()", "hit(false)"}},
		Trials: simulated("long-hang"), Killers: []string{check.CheckUpkeep},
	},
}

// How long a lock is kept, and how its client learns of the end.
var upkeepMutants = []Mutant{
	{
		Name: "extension-never-succeeds", Breaks: "an extension to which a quorum agreed fails",
		Edits:  []Edit{{"Lock.extendOnNodes", "found.Verdict != lockkey.Held", "found.Verdict != lockkey.Held || hit(true)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "keepalive-never", Breaks: "a lock that is to be kept alive is not extended",
		Edits:  []Edit{{"Lock.KeepAlive", "l.scheduleRenewalLocked(now,", "l.scheduleRenewalLocked(now, hit(1000*time.Hour)+"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "keepalive-gives-up", Breaks: "an automatic extension that failed is the last one",
		Edits:  []Edit{{"Lock.renew", "l.scheduleRenewalLocked(now, k.Failed(&l.lease, terms, now))", "_ = hit(now)"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-never", Breaks: "a node that has lost the key is not given it again",
		Edits:  []Edit{{"Lock.extendOnNodes", "extension.Repair()", "reached()"}},
		Trials: simulated("slack", "calm"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-superseded", Breaks: "an extension replaces a repair that is waiting to be sent",
		Edits:  []Edit{{"priority", "op == node.OpHeal", "op == node.OpHeal && hit(false)"}},
		Trials: byTest("TestFrequentExtensionsDoNotStarveTheRepairOfALaggingNode"), Killers: []string{killTest},
	},
	{
		Name: "heal-before-quorum", Breaks: "a node is given the key again before a quorum has agreed to the extension",
		Edits:  []Edit{{"Extension.repair", "|| confirmed", "|| confirmed || hit(true)"}},
		Trials: simulated("long-work", "slack"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "margin-ignored-by-extend", Breaks: "an extended lock counts as held to its very end",
		Edits:  []Edit{{"lease.State.Extend", "end-t.Margin", "hit(end)"}},
		Trials: simulated("calm", "orphans"), Killers: []string{check.CheckLook, check.CheckLoss},
	},
	{
		Name: "grant-below-margin", Breaks: "a lock is granted that counts as lost already",
		Edits:  []Edit{{"acquisition.run", "validity > a.terms.Margin", "(validity > a.terms.Margin || validity > 0 && hit(true))"}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "err-does-not-look", Breaks: "Err waits for the timer that ends the lock, and does not read the clock",
		Edits:  []Edit{{"Lock.Err", "return l.check(l.now())", "reached()\nl.mu.Lock()\ndefer l.mu.Unlock()\nreturn l.reason"}},
		Trials: simulated("long-pause"), Killers: []string{check.CheckLook},
	},
}
