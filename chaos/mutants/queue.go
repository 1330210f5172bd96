package main

import "github.com/quorumlock/redlock/chaos/check"

// How callers that wait for one lock queue for it, and hand it on. Where its
// effect is small, as others ask again soon, a test shows it.
var queueMutants = []Mutant{
	{
		Name: "undo-does-not-pass", Breaks: "who gives up when it has just got the key deletes it and wakes nobody",
		Edits: []Edit{{
			"attempt.go", "	if err := r.wait(a.ctx, c.fleet.drainCtx); err != nil {\n", "	if err := r.wait(a.ctx, c.fleet.drainCtx); err != nil {\n		a.claim.keepsTurn = hit(true)\n",
		}},
		Trials: byTest("TestAWaiterThatGivesUpInItsTurnWakesTheNext"), Killers: []string{killTest},
	},
	{
		Name: "hunt-does-not-pass", Breaks: "a key that is found later is deleted, and nobody woken",
		Edits: []Edit{{
			"order.go", "	c.setPass(&command)\n", "	command.Pass = hit(false)\n",
		}},
		Trials: byTest("TestACrowdInTroubleLeavesNothingAndGoesOn"), Killers: []string{killTest},
	},
	{
		Name: "told-is-trusted", Breaks: "who has got the key on the node on which it queued takes the lock for its own",
		Edits: []Edit{{
			"attempt.go", "	won := r.won()\n", "	won := r.won() || a.head != nil && hit(true)\n",
		}},
		Trials: queued("crowd-mixed", "crowd-trouble"), Killers: []string{check.CheckOverlap, check.CheckPorcupine, check.CheckStore, check.CheckResult, check.CheckFence},
	},
	{
		Name: "lead-counts-from-the-round", Breaks: "the validity counts from the SETs, not from the time when a node may have set the key",
		Edits: []Edit{{
			"attempt.go", "	return r, a.head.since\n", "	return r, hit(r.start)\n",
		}},
		Trials: byTest("TestTheValidityCountsFromTheTimeBeforeTheTurn"), Killers: []string{killTest},
	},
	{
		Name: "swap-forgets-the-old-token", Breaks: "where a swap was refused the key before it is not deleted",
		Edits: []Edit{{
			"order.go", "	case a.Vote == node.VoteError, a.Vote == node.VoteNotSent:\n", "	case (a.Vote == node.VoteError || a.Vote == node.VoteNotSent) && hit(false):\n",
		}},
		Trials: byTest("TestWhereNodesCannotSwapALockIsReleased"), Killers: []string{killTest},
	},
	{
		Name: "swap-takes-any-key", Breaks: "a node replaces the key of another client, too",
		Edits: []Edit{
			{"internal/redisnode/lua/swap.lua", "if found and found ~= ARGV[3] then\n", "if false then\n"},
			{"internal/redisnode/answer.go", "n = -n", "n = hit(-n)"},
		},
		Trials: byLiveTest("TestSwapReplacesItsOldValueAlone"), Killers: []string{killTest},
	},
	{
		Name: "runs-never-end", Breaks: "a client keeps the lock as long as its callers want it",
		Edits: []Edit{{
			"line.go", "t.run >= maxRun || t.lines.now()-t.since > maxRunTime", "(t.run >= maxRun || t.lines.now()-t.since > maxRunTime) && hit(false)",
		}},
		Trials: queued("crowd"), Killers: []string{check.CheckOrder},
	},
	{
		Name: "turn-lost", Breaks: "a caller that gives up when its turn has come does not give it on",
		Edits: []Edit{{
			"acquire.go", "		a.turn.end()\n		return nil, a.failed(err)\n", "		if a.ctx.Err() == nil || hit(false) {\n			a.turn.end()\n		}\n		return nil, a.failed(err)\n",
		}},
		Trials: queued("crowd-mixed"), Killers: []string{check.CheckIdle, check.CheckLiveness, killLeak},
	},
	{
		Name: "queue-not-left", Breaks: "who gives up stays in the node's queue",
		Edits: []Edit{{
			"redlocktest/queue.go", "return m.command.Value == c.Value && m.command.TTL == c.TTL", "return m.command.Value == c.Value && m.command.TTL == c.TTL && hit(false)",
		}},
		Trials: queued("crowd-mixed", "crowd-trouble"), Killers: []string{check.CheckHygiene, check.CheckIdle, check.CheckLiveness, check.CheckOrder},
	},
	{
		Name: "asks-once", Breaks: "a waiter does not ask again whether it has missed its turn",
		Edits: []Edit{{
			"queue.go", "	return least + c.random(least)\n", "	return hit(node.MaxWait) + 0*c.random(least)\n",
		}},
		Trials: queued("crowd-trouble"), Killers: []string{check.CheckIdle, check.CheckLiveness},
	},
	{
		Name: "first-is-not-first", Breaks: "a waiter that was passed over goes to the end of the queue",
		Edits: []Edit{{
			"queue.go", "r.command.First, r.command.Wait, r.command.Old = first,", "r.command.First, r.command.Wait, r.command.Old = first && hit(false),",
		}},
		Trials: byTest("TestAWaiterThatIsPassedOverStaysFirst"), Killers: []string{killTest},
	},
	{
		Name: "wanted-forgotten", Breaks: "a client that has just given the lock to another comes in between again",
		Edits: []Edit{{
			"line.go", "wanted: l.isWanted(now), join", "wanted: l.isWanted(now) && hit(false), join",
		}},
		Trials: queued("crowd"), Killers: []string{check.CheckCost, check.CheckOrder},
	},
	{
		Name: "dead-waiter-believed", Breaks: "waiters take the key of a client that has died for a holder's",
		Edits: []Edit{{
			"queue.go", "a.isStuck(lead, met) {", "a.isStuck(lead, met) && hit(false) {",
		}},
		Trials: byTest("TestAWaiterGoesOnWhereOneThatDiedGotTheKey"), Killers: []string{killTest},
	},
	{
		Name: "dead-waiter-kept-by-a-holder", Breaks: "waiters stay behind the key of a client that has died while others have the lock without that node",
		Edits: []Edit{{
			"queue.go", "if n.found == value {", "if hit(n.found.known) {",
		}},
		Trials: byTest("TestAWaiterLeavesANodeThatTheOthersGoOnWithout"), Killers: []string{killTest},
	},
	{
		Name: "run-without-plain-nodes", Breaks: "while the lock goes on within a client, nodes that cannot queue do not have it",
		Edits: []Edit{{
			"round.go", "case v.state() == healthy && !v.queues():", "case v.state() == healthy && !v.queues() && !hit(true):",
		}},
		Trials: byTest("TestANodeThatCannotQueueHasTheLocksOfARunToo"), Killers: []string{killTest},
	},
	{
		Name: "passed-over-for-longer", Breaks: "a waiter waits longer each time that others come in between",
		Edits: []Edit{{
			"queue.go", "!holder.known || holder != q.passedBy {", "(!holder.known || holder != q.passedBy) && hit(false) {",
		}},
		Trials: byTest("TestAWaiterThatIsPassedOverDoesNotWaitLongerEachTime"), Killers: []string{killTest},
	},
	{
		Name: "turn-not-waited-for", Breaks: "a waiter that gets the key of a lock that is held asks all nodes without pause",
		Edits: []Edit{{
			"queue.go", "		q.passes++\n", "		q.passes += hit(0)\n",
		}},
		Trials: byTest("TestAWaiterThatGetsTheKeyOfALockThatIsHeldAsksSeldom"), Killers: []string{killTest},
	},
	{
		Name: "late-release-does-not-pass", Breaks: "a node that lags deletes the key of a caller that has given the lock on, and tells nobody",
		Edits: []Edit{{
			"order.go", "	if !c.turn.goesOn() {", "	if !c.turn.goesOn() && hit(false) {",
		}},
		Trials: byTest("TestCallersOfOneClientDoNotWaitForANodeThatLags"), Killers: []string{killTest},
	},
	{
		Name: "handover-given-up-does-not-pass", Breaks: "a caller that gives up before its client's release has left keeps that from waking others",
		Edits: []Edit{{
			"order.go", "r.round.claim.setPass(&release)", "release.Pass = hit(false)",
		}},
		Trials: byTest("TestACallerThatGivesUpBeforeItsHandoverWakesOtherClients"), Killers: []string{killTest},
	},
	{
		Name: "kept-turn-is-lost", Breaks: "a waiter that was passed over and gives up wakes nobody",
		Edits: []Edit{{
			"acquire.go", "	if q.kept != nil {", "	if q.kept != nil && hit(false) {",
		}},
		Trials: byTest("TestAWaiterThatGivesUpAfterItsTurnWakesTheNext"), Killers: []string{killTest},
	},
	{
		Name: "pause-of-another", Breaks: "a caller waits until the pause of the one before it is over, whatever the nodes would say now",
		Edits: []Edit{{
			"acquire.go", "q.turn.joined())", "hit[<-chan struct{}](nil))",
		}},
		Trials: byTest("TestACallerDoesNotWaitForThePauseOfAnother"), Killers: []string{killTest},
	},
	{
		Name: "run-wakes-others", Breaks: "nodes give the key to other clients while the lock goes on within one",
		Edits: []Edit{{
			"release.go", "r.command.Pass, r.command.TTL = false, 0 ", "r.command.Pass = hit(true) ",
		}},
		Trials: byTest("TestNobodyIsToldWhileTheLockGoesOnWithinAClient"), Killers: []string{killTest},
	},
	{
		Name: "turn-begun-not-undone", Breaks: "a caller that gives up as its client hands it the lock leaves the keys",
		Edits: []Edit{{
			"acquire.go", "			begun.claim.undo(false)\n", "			_ = hit(begun)\n",
		}},
		Trials: byTest("TestACallerThatGivesUpAsItsTurnComesLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "handoff-looks-stuck", Breaks: "a waiter leaves the queue when the lock passes to the waiter ahead of it",
		Edits: []Edit{{
			"queue.go", "nodes[lead].found != value {", "nodes[lead].found != value && hit(false) {",
		}},
		Trials: byTest("TestWaitersKeepTheirPlacesDuringLongHolds"), Killers: []string{killTest},
	},
	{
		Name: "only-the-lead-passes", Breaks: "a release wakes nobody who queues on the second node of the order",
		Edits: []Edit{{
			"order.go", "		c.setPass(&r.command)\n",
			"		r.special, r.specials = r.command, 1<<hit(max(c.fleet.lead(c.key), 0))\n		c.setPass(&r.special)\n",
		}},
		Trials: byTest("TestAWaiterOnTheSecondNodeOfTheOrderIsToldToo"), Killers: []string{killTest},
	},
	{
		Name: "try-comes-in-between", Breaks: "TryAcquire does not let the client go first to which a release has just given the lock",
		Edits: []Edit{{
			"acquire.go", "- c.fleet.now(); wait > 0 {\n", "- c.fleet.now(); wait > 0 && hit(false) {\n",
		}},
		Trials: byTest("TestTryAcquireLetsTheNextClientHaveTheLock"), Killers: []string{killTest},
	},
}

// queued returns trials of plans in which a crowd wants one lock: each seed has many locks.
func queued(plans ...string) (trials []Trial) {
	for _, p := range plans {
		trials = append(trials, Trial{Plan: p, Seeds: 4})
	}
	return trials
}
