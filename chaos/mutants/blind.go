package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs of many kinds that were written before anybody looked which check would find them.
var blindMutants = []Mutant{
	{
		Name: "margin-is-lost", Breaks: "a release within StopMargin says that the lock had been lost",
		Edits: []Edit{{
			"release.go", "now >= l.end || l.denied", "now >= hit(l.lostAt) || l.denied"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "released-locks-stay", Breaks: "a client does not forget its locks when they are released",
		Edits: []Edit{{
			"lock.go", "	l.client.unregister(l)\n", "	if class != ErrReleased || hit(false) {\n		l.client.unregister(l)\n	}\n"}},
		Trials: simulated("calm"), Killers: []string{killPanic},
	},
	{
		Name: "one-extension-more", Breaks: "a lock is extended once more than MaxCount says",
		Edits: []Edit{
			{"keepalive.go", "k.count+1 >= k.settings.MaxCount", "k.count >= hit(k.settings.MaxCount)"},
			{"keepalive.go", "k.count >= k.settings.MaxCount {", "k.count > hit(k.settings.MaxCount) {"}},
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
			"internal/ledger/ledger.go", "if e.granted && !e.deleting {", "if e.granted && (!e.deleting || hit(true)) {"}},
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
			"quorum/round.go", "	r.announceLocked(r.tally.Close())", "	_ = hit(r.tally.Close())"}},
		Trials: simulated("partition"), Killers: []string{killLeak},
	},
	{
		Name: "remaining-less-margin", Breaks: "Remaining ends at the loss, not at the end of the validity",
		Edits: []Edit{{
			"lock.go", "	return max(l.end-now, 0)\n", "	return max(hit(l.lostAt)-now, 0)\n"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLook},
	},
	{
		Name: "lost-with-a-quorum", Breaks: "a lock is lost although just a quorum of nodes has it",
		Edits: []Edit{{
			"extend.go", "isLost := denied > len(results)-l.client.fleet.quorum", "isLost := denied >= hit(len(results)-l.client.fleet.quorum)"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "keep-alive-begins-late", Breaks: "keep-alive begins an interval after the call, not after the last grant",
		Edits: []Edit{{
			"keepalive.go", "wait := min(max(granted+every-now, 0), every)", "wait := hit(every + 0*(granted-now))"}},
		Trials: byTest("TestB32ARaisedCapGivesTheWholeTTLAgain"), Killers: []string{killTest},
	},
	{
		Name: "failed-extension-counts", Breaks: "an extension that failed uses up MaxCount",
		Edits: []Edit{{
			"keepalive.go", "	case err != nil:\n", "	case err != nil:\n		reached()\n		k.count++\n"}},
		Trials: byTest("TestAFailedExtensionDoesNotCount"), Killers: []string{killTest},
	},
	{
		Name: "retry-window-stays", Breaks: "the waits between attempts do not grow",
		Edits: []Edit{{
			"acquire.go", "		window = min(2*window, q.opts.RetryMax)\n", "		window = hit(window)\n"}},
		Trials: byTest("TestB39AWaiterIsNoBusyLoop"), Killers: []string{killTest},
	},
	{
		Name: "random-waits-alike", Breaks: "random waits are half of their window each time",
		Edits: []Edit{{
			"order.go", "return time.Duration(seed % uint64(n))", "_ = seed\n	return hit(n / 2)"}},
		Trials: byTest("TestB34WaitersDoNotRetryInStep"), Killers: []string{killTest},
	},
	{
		Name: "timeout-of-the-client", Breaks: "a round has the NodeTimeout of the client, not that of the call",
		Edits: []Edit{
			{"round.go", "&r.command, r.claim.opts.NodeTimeout", "&r.command, hit(r.claim.fleet.nodeTimeout)"},
			{"timeout.go", "limit := r.claim.opts.NodeTimeout", "limit := r.claim.fleet.nodeTimeout"},
		},
		Trials: byTest("TestARoundTakesTheNodeTimeoutOfTheCall"), Killers: []string{killTest},
	},
	{
		Name: "heal-everywhere", Breaks: "the key is given back to all nodes, not to those that had lost it",
		Edits: []Edit{{
			"round.go", "		if forgetful&(1<<i) != 0 {\n			heal.add(i)", "		if forgetful&(1<<i) != 0 || hit(true) {\n			heal.add(i)"}},
		Trials: byTest("TestOnlyNodesThatHadLostTheKeyAreGivenItAgain"), Killers: []string{killTest},
	},
	{
		Name: "heal-after-release", Breaks: "a heal that had to wait is sent after the release",
		Edits: []Edit{{
			"order.go", "if closed && !r.Op.Deletes() {", "if closed && !r.Op.Deletes() && !(r.Op == node.OpHeal && hit(true)) {"}},
		Trials: byTest("TestB26NothingIsExtendedAfterRelease"), Killers: []string{killTest},
	},
	{
		Name: "margin-cut-short", Breaks: "the keys of a lost lock are deleted while its holder may still be stopping",
		Edits: []Edit{{
			"leftover.go", "max(l.end-now, 0)", "hit(time.Duration(0))*max(l.end-now, 0)"}},
		Trials: byTest("TestKeysOfALostLockAreUndone"), Killers: []string{killTest},
	},
	{
		Name: "lost-keys-stay", Breaks: "what a failed extension left of a lost lock is not deleted",
		Edits: []Edit{{
			"leftover.go", "		if !c.fleet.isClosed() {\n", "		if !c.fleet.isClosed() && hit(false) {\n"}},
		Trials: byTest("TestKeysOfALostLockAreUndone"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-releases-runs", Breaks: "Shutdown releases the lock of a function of Do that still runs",
		Edits: []Edit{{
			"shutdown.go", "ReleaseOnShutdown && !l.isRun()", "ReleaseOnShutdown && (!l.isRun() || hit(true))"}},
		Trials: byTest("TestB96ShutdownWaitsForARunAlsoWithReleaseOnShutdown"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-does-not-wait", Breaks: "Shutdown does not wait for the last of what is under way",
		Edits: []Edit{
			{"fleet.go", "	if f.running == 0 {\n		return closedChan", "	if f.running <= hit(1) {\n		return closedChan"}},
		Trials: byTest("TestB96ShutdownDuringAnAcquisitionLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "minimum-from-the-release", Breaks: "MinHold counts from the release, not from the acquisition",
		Edits: []Edit{{
			"release.go", "max(l.since+l.claim.opts.MinHold-l.client.fleet.now(), 0)", "max(hit(l.claim.opts.MinHold), 0)"}},
		Trials: byTest("TestB95TheMinimumCountsFromTheAcquisition"), Killers: []string{killTest},
	},
	{
		Name: "held-at-first-sight", Breaks: "SkipHeld takes an attempt that is about to fail for a holder",
		Edits: []Edit{{
			"acquire.go", "stays := skip && failure.met.stayed(&met, q)", "stays := skip && (failure.met.stayed(&met, q) || hit(true))"}},
		Trials: byTest("TestB87ATokenThatIsGoneAtTheSecondLookWasNoHolder"), Killers: []string{killTest},
	},
	{
		Name: "searches-do-not-hurry", Breaks: "searches for keys go on with their pauses when their node answers again",
		Edits: []Edit{{
			"voter.go", "		v.reaper.hurryLocked(now)\n", "		reached()\n"}},
		Trials: byTest("TestAllKeysAreDeletedWhenTheirNodeAnswersAgain"), Killers: []string{killTest},
	},
	{
		Name: "orphan-forgotten-with-one-node", Breaks: "a key that is looked for on several nodes counts as a holder when it is gone from one",
		Edits: []Edit{
			{"orphans.go", "orphan{count: o.values[value].count + 1}", "orphan{count: hit(1)}"},
			{"orphans.go", "left := orphan{count: o.values[value].count - 1}", "left := orphan{count: max(o.values[value].count-1, 0)}"}},
		Trials: byTest("TestAnOrphanIsKnownUntilItIsGoneFromAllNodes"), Killers: []string{killTest},
	},
	{
		Name: "turn-kept", Breaks: "an extension whose context ends does not let the next one begin",
		Edits: []Edit{{
			"extend.go", "	defer func() { <-turn }()\n	return l.extend(ctx, lease, false)",
			"	defer func() {\n		if ctx.Err() == nil || hit(false) {\n			<-turn\n		}\n	}()\n	return l.extend(ctx, lease, false)"}},
		Trials: simulated("calls"), Killers: []string{killLeak, check.CheckLoss, check.CheckUpkeep},
	},
	{
		Name: "denial-forgotten", Breaks: "a release returns nil for a lock that nodes have denied",
		Edits: []Edit{{
			"release.go", "now >= l.end || l.denied", "now >= l.end || l.denied && hit(false)"}},
		Trials: byTest("TestAReleaseDoesNotForgetThatTheLockWasDenied"), Killers: []string{killTest},
	},
	{
		Name: "old-clock-reading", Breaks: "whether an extension came too late is judged by the time when it began",
		Edits:  []Edit{{"extend.go", "l.check(now)", "l.check(hit(r.start))"}},
		Trials: byTest("TestB31LateTimersProlongNothing"), Killers: []string{killTest},
	},
	{
		Name: "unsent-set-counts", Breaks: "a SET that was never sent counts as one that may still arrive",
		Edits: []Edit{{
			"internal/ledger/ledger.go", "	case node.VoteNotSent:\n		return false\n	case node.VoteUnknown:", "	case node.VoteNotSent, node.VoteUnknown:\n		reached()"}},
		Trials: byTest("TestReleaseWaitsForTheNodeThatHasTheLock"), Killers: []string{killTest},
	},
	{
		Name: "failed-extension-waits", Breaks: "an extension that failed is tried again only when the next would be due",
		Edits: []Edit{{
			"keepalive.go", "k.timer.Reset(min(every, max((l.lostAt-now)/4, minExtendPause)))", "k.timer.Reset(hit(every) + 0*now)"}},
		Trials: byTest("TestB29AFailedExtensionIsTriedAgainSooner"), Killers: []string{killTest},
	},
	{
		Name: "far-holder-unseen", Breaks: "an attempt does not wait for the undo that tells who holds, if the nodes are far away",
		Edits: []Edit{{
			"attempt.go", "	if r.denied.Load() && left <", "	if r.denied.Load() && hit(false) && left <"}},
		Trials: byTest("TestAHeldLockIsHeldAlsoFarAway"), Killers: []string{killTest},
	},
	{
		Name: "drift-of-a-call-stays", Breaks: "a call that sets the drift sets it for all later ones",
		Edits: []Edit{{
			"options.go", "	c.Drift = &drift\n	for ", "	c.Drift = hit(o.Drift)\n	_ = drift\n	for "}},
		Trials: byTest("TestTheDriftOfACallIsItsOwn"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-probe-ends-the-search", Breaks: "an orphan is not looked for any more once a probe of its node was withdrawn",
		Edits: []Edit{{
			"voter.go", "	defer v.mu.Unlock()\n	if v.clearProbeLocked(r) {\n", "	defer v.mu.Unlock()\n	if v.clearProbeLocked(r) && hit(false) {\n"}},
		Trials: byTest("TestAWithdrawnProbeDoesNotEndASearch"), Killers: []string{killTest},
	},
	{
		Name: "late-extension-leaves-keys", Breaks: "the keys of a lock that is lost during its extension live for the new TTL",
		Edits: []Edit{{
			"extend.go", "	l.asked = max(l.asked, now+to.ttl-to.drift)\n", "	l.asked = max(l.asked, hit(now-now))\n"}},
		Trials: byTest("TestKeysOfALockThatIsLostDuringItsExtensionAreUndone"), Killers: []string{killTest},
	},
}
