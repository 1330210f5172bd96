package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs of many kinds that were written before anybody looked which check would find them.
var blindMutants = []Mutant{
	{
		Name: "margin-is-lost", Breaks: "a release within StopMargin says that the lock had been lost",
		Edits:  []Edit{{"Lock.releaseOnce", "l.lease.End", "hit(l.lease.LostAt)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "released-locks-stay", Breaks: "a client does not forget its locks when they are released",
		Edits: []Edit{{
			"Lock.endAndUnlock", "	l.client.unregister(l)\n", "	if class != ErrReleased || hit(false) {\n		l.client.unregister(l)\n	}\n"}},
		Trials: simulated("calm"), Killers: []string{killPanic},
	},
	{
		Name: "one-extension-more", Breaks: "a lock is extended once more than MaxCount says",
		Edits: []Edit{
			{"Schedule.Next", "s.count+1 >=", "hit(s.count) >="},
			{"Schedule.Next", "|| s.count >=", "|| hit(s.count) >"},
		},
		Trials: simulated("calls"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "second-set-forgotten", Breaks: "a delete that found one key counts for all that may still arrive",
		Edits: []Edit{{
			"internal/ledger/ledger.go", "e.open = int32(max(e.keys()-1, 0))", "e.open = int32(hit(0))"}},
		Trials: simulated("late-sets"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "own-delete-is-a-loss", Breaks: "a key that was deleted by its own client counts as lost by the node",
		Edits: []Edit{{
			"internal/ledger/ledger.go", "if e.excused {", "if e.excused && hit(false) {"}},
		Trials: simulated("late-sets", "random"), Killers: []string{check.CheckResult},
	},
	{
		Name: "late-set-not-counted", Breaks: "a SET that was not answered in time counts as one that never arrives",
		Edits: []Edit{{
			"internal/ledger/ledger.go", "		if current {\n			e.open++\n", "		if current && hit(false) {\n			e.open++\n"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "lost-too-soon", Breaks: "a round is lost when every vote that is open is needed",
		Edits: []Edit{{
			"quorum/tally.go", "	case t.yes+open < t.need:", "	case t.yes+open <= hit(t.need):"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "timeout-wakes-nobody", Breaks: "the end of the node timeout does not wake the caller",
		Edits: []Edit{{
			"roundstate.Round.Answer", "return r.advance(out)", "if a.TimedOut { hit(r.advance(nil)) }\nreturn r.advance(out)"}},
		Trials: simulated("partition"), Killers: []string{killLeak},
	},
	{
		Name: "remaining-less-margin", Breaks: "Remaining ends at the loss, not at the end of the validity",
		Edits:  []Edit{{"Lock.Remaining", "l.lease.Remaining(now)", "max(hit(l.lease.LostAt)-now, 0)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLook},
	},
	{
		Name: "lost-with-a-quorum", Breaks: "a lock is lost although just a quorum of nodes has it",
		Edits:  []Edit{{"Round.Lost", "r.no.Len() > r.spare()", "hit(r.no.Len()) >= r.spare()"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "keep-alive-begins-late", Breaks: "keep-alive begins an interval after the call, not after the last grant",
		Edits:  []Edit{{"Schedule.Start", "min(max(granted+every-now, 0), every)", "hit(every + 0*granted)"}},
		Trials: byTest("TestARaisedCapGivesTheWholeTTLAgain"), Killers: []string{killTest},
	},
	{
		Name: "failed-extension-counts", Breaks: "an extension that failed uses up MaxCount",
		Edits:  []Edit{{"Schedule.Failed", "return", "s.count += hit(1)\nreturn"}},
		Trials: byTest("TestAFailedExtensionDoesNotCount"), Killers: []string{killTest},
	},
	{
		Name: "retry-window-stays", Breaks: "the waits between attempts do not grow",
		Edits:  []Edit{{"planner.backOff", "2*max(p.window, p.RetryMin)", "hit(max(p.window, 2*p.RetryMin))"}},
		Trials: byTest("TestAWaiterIsNoBusyLoop"), Killers: []string{killTest},
	},
	{
		Name: "random-waits-alike", Breaks: "random waits are half of their window each time",
		Edits:  []Edit{{"Value.Jitter", "time.Duration(random % uint64(limit))", "hit(limit/2) + time.Duration(0*random)"}},
		Trials: byTest("TestWaitersDoNotRetryInStep"), Killers: []string{killTest},
	},
	{
		Name: "timeout-of-the-client", Breaks: "a round has the NodeTimeout of the client, not that of the call",
		Edits:  []Edit{{"acquisition.keySpec", "a.opts.NodeTimeout", "hit(a.client.opts.NodeTimeout)"}},
		Trials: byTest("TestARoundTakesTheNodeTimeoutOfTheCall"), Killers: []string{killTest},
	},
	{
		Name: "heal-everywhere", Breaks: "the key is given back to all nodes, not to those that had lost it",
		Edits:  []Edit{{"Extension.repair", "r.state.Nodes = missing", "reached()"}},
		Trials: byTest("TestOnlyNodesThatHadLostTheKeyAreGivenItAgain"), Killers: []string{killTest},
	},
	{
		Name: "heal-after-release", Breaks: "a heal that had to wait is sent after the release",
		Edits:  []Edit{{"Token.dispatch", "r.Op.Deletes()", "(r.Op.Deletes() || r.Op == node.OpHeal && hit(true))"}},
		Trials: byTest("TestNothingIsExtendedAfterRelease"), Killers: []string{killTest},
	},
	{
		Name: "margin-cut-short", Breaks: "the keys of a lost lock are deleted while its holder may still be stopping",
		Edits:  []Edit{{"Lock.scheduleCleanupLocked", "l.lease.Remaining(l.now())", "hit(time.Duration(0))"}},
		Trials: byTest("TestKeysOfALostLockAreUndone"), Killers: []string{killTest},
	},
	{
		Name: "lost-keys-stay", Breaks: "what a failed extension left of a lost lock is not deleted",
		Edits:  []Edit{{"Lock.scheduleCleanupLocked", "l.key.Discard()", "reached()"}},
		Trials: byTest("TestKeysOfALostLockAreUndone"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-releases-runs", Breaks: "Shutdown releases the lock of a function of Do that still runs",
		Edits:  []Edit{{"redlock.Client.Shutdown", "l.delivered", "(l.delivered || hit(true))"}},
		Trials: byTest("TestShutdownWaitsForARunAlsoWithReleaseOnShutdown"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-does-not-wait", Breaks: "Shutdown does not wait for the last of what is under way",
		Edits:  []Edit{{"Activity.Wait", "a.running == 0", "a.running <= hit(1)"}},
		Trials: byTest("TestShutdownDuringAnAcquisitionLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "minimum-from-the-release", Breaks: "MinHold counts from the release, not from the acquisition",
		Edits:  []Edit{{"State.MarkerTTL", "s.Since+minHold-now", "hit(minHold)"}},
		Trials: byTest("TestTheMinimumCountsFromTheAcquisition"), Killers: []string{killTest},
	},
	{
		Name: "held-at-first-sight", Breaks: "SkipHeld takes an attempt that is about to fail for a holder",
		Edits:  []Edit{{"planner.next", "&& stayed", "&& (stayed || hit(true))"}},
		Trials: byTest("TestATokenThatIsGoneAtTheSecondLookWasNoHolder"), Killers: []string{killTest},
	},
	{
		Name: "searches-do-not-hurry", Breaks: "searches for keys go on with their pauses when their node answers again",
		Edits:  []Edit{{"Member.resumeLocked", "m.cleanup.expedite(now)", "reached()"}},
		Trials: byTest("TestAllKeysAreDeletedWhenTheirNodeAnswersAgain"), Killers: []string{killTest},
	},
	{
		Name: "orphan-forgotten-with-one-node", Breaks: "a key that is looked for on several nodes counts as a holder when it is gone from one",
		Edits:  []Edit{{"Orphans.Add", "o.values[value]++", "o.values[value] = hit(1)"}},
		Trials: byTest("TestAnOrphanIsKnownUntilItIsGoneFromAllNodes"), Killers: []string{killTest},
	},
	{
		Name: "turn-kept", Breaks: "an extension whose context ends does not let the next one begin",
		Edits: []Edit{
			{"redlock.Lock.Extend", "defer l.leaveExtenders()", ""},
			{"redlock.Lock.Extend", "<-semaphore }", "if ctx.Err() == nil || hit(false) { <-semaphore } }"},
		},
		Trials: simulated("calls"), Killers: []string{killLeak, check.CheckLoss, check.CheckUpkeep},
	},
	{
		Name: "denial-forgotten", Breaks: "a release returns nil for a lock that nodes have denied",
		Edits:  []Edit{{"Lock.releaseOnce", "l.denied", "l.denied && hit(false)"}},
		Trials: byTest("TestAReleaseDoesNotForgetThatTheLockWasDenied"), Killers: []string{killTest},
	},
	{
		Name: "old-clock-reading", Breaks: "whether an extension came too late is judged by the time when it began",
		Edits:  []Edit{{"Lock.extendOnNodes", "l.check(now)", "l.check(hit(start))"}},
		Trials: byTest("TestLateTimersProlongNothing"), Killers: []string{killTest},
	},
	{
		Name: "unsent-set-counts", Breaks: "a SET that was never sent counts as one that may still arrive",
		Edits: []Edit{{
			"internal/ledger/ledger.go", "if v == node.VoteNotSent {\n		return false", "if v == node.VoteNotSent {\n		v = hit(node.VoteUnknown)"}},
		Trials: byTest("TestReleaseWaitsForTheNodeThatHasTheLock"), Killers: []string{killTest},
	},
	{
		Name: "failed-extension-waits", Breaks: "an extension that failed is tried again only when the next would be due",
		Edits:  []Edit{{"Schedule.Failed", "min(s.interval(t), max((state.LostAt-now)/4, minRetryDelay))", "hit(s.interval(t))"}},
		Trials: byTest("TestAFailedExtensionIsTriedAgainSooner"), Killers: []string{killTest},
	},
	{
		Name: "far-holder-unseen", Breaks: "an attempt does not wait for the undo that tells who holds, if the nodes are far away",
		Edits:  []Edit{{"Key.Rollback", "left = timeout", "reached()"}},
		Trials: byTest("TestAHeldLockIsHeldAlsoFarAway"), Killers: []string{killTest},
	},
	{
		Name: "drift-of-a-call-stays", Breaks: "a call that sets the drift sets it for all later ones",
		Edits: []Edit{{
			"Options.with", "	c.Drift = &drift\n	for ", "	c.Drift = hit(o.Drift)\n	_ = drift\n	for "}},
		Trials: byTest("TestTheDriftOfACallIsItsOwn"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-probe-ends-the-search", Breaks: "an orphan is not looked for any more once a probe of its node was withdrawn",
		Edits:  []Edit{{"Member.releaseProbe", "m.scheduleLocked(now)", "_ = hit(now)"}},
		Trials: byTest("TestAWithdrawnProbeDoesNotEndASearch"), Killers: []string{killTest},
	},
	{
		Name: "late-extension-leaves-keys", Breaks: "the keys of a lock that is lost during its extension live for the new TTL",
		Edits:  []Edit{{"State.Request", "start+t.TTL-t.Drift", "hit(time.Duration(0))"}},
		Trials: byTest("TestKeysOfALockThatIsLostDuringItsExtensionAreUndone"), Killers: []string{killTest},
	},
}
