package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in queueing for a lock and in handing it off. Polling hides some of these bugs from the
// chaos plans, so tests kill those mutants.
var queueMutants = []Mutant{
	{
		Name: "undo-does-not-pass", Breaks: "who gives up when it has just got the key deletes it and wakes nobody",
		Edits: []Edit{{
			"Key.Rollback", "k.Discard()",
			"k.tracker.close()\n" +
				"r := &rollback{}\n" +
				"r.init(&k.tracker, r, roundstate.Discard, hit(k.tracker.command(node.OpRelease, 0)))\n" +
				"r.launch()",
		}},
		Trials: byTest("TestAWaiterThatGivesUpInItsTurnWakesTheNext"), Killers: []string{killTest},
	},
	{
		Name: "hunt-does-not-pass", Breaks: "a key that is found later is deleted, and nobody woken",
		Edits:  []Edit{{"tracker.startCleanup", "t.deleteCommand()", "hit(t.command(node.OpRelease, 0))"}},
		Trials: byTest("TestCleanupRemovesAWaiterThatGaveUpWhileItsQueueNodeFailed"), Killers: []string{killTest},
	},
	{
		Name: "told-is-trusted", Breaks: "who has got the key on the node on which it queued takes the lock for its own",
		Edits:  []Edit{{"Key.awaitSet", "if result.Won && k.", "result.Won = result.Won || result.Err == nil && k.granted && hit(true)\nif result.Won && k."}},
		Trials: queued("crowd-mixed", "crowd-trouble"), Killers: []string{check.CheckOverlap, check.CheckPorcupine, check.CheckStore, check.CheckResult, check.CheckFence},
	},
	{
		Name: "lead-counts-from-the-round", Breaks: "the grant is counted as a vote without being refreshed",
		Edits:  []Edit{{"Key.sendSet", "Command = &announce", "Command = nil\nr.state.Nodes &^= 1 << k.grantedBy\nr.state.Need -= hit(1)"}},
		Trials: byTest("TestAQueuedLockHasItsFullTTLOnEveryNode"), Killers: []string{killTest},
	},
	{
		Name: "early-start-follows-the-rounds", Breaks: "the validity of an early attempt counts from the end of its rounds",
		Edits:  []Edit{{"Key.SetEarly", "if result.Won &&", "k.handoff.start = hit(k.nodes().Now())\nif result.Won &&"}},
		Trials: byTest("TestAnEarlyLockIsValidFromBeforeItsLastRound"), Killers: []string{killTest},
	},
	{
		Name: "announcement-is-a-vote", Breaks: "an early attempt counts the announcement as the queue node's vote",
		Edits:  []Edit{{"Key.sendSet", "announce := swap", "if !k.granted {\nr.state.Nodes &^= 1 << k.grantedBy\nr.state.Need -= hit(1)\n}\nannounce := swap"}},
		Trials: byTest("TestAnAnnouncementIsNotAVote"), Killers: []string{killTest},
	},
	{
		Name: "early-key-is-not-renewed", Breaks: "a key from an earlier round counts without a new TTL",
		Edits: []Edit{{
			"Key.sendSet", "r.requests[i].Command = &swap",
			"r.requests[i].Command = &swap\nif check := k.tracker.checkCommand(); k.handoff != nil && k.handoff.state.Yes().Has(i) {\nr.requests[i].Command = hit(&check)\n}",
		}},
		Trials: byTest("TestAnEarlyLockIsValidFromBeforeItsLastRound"), Killers: []string{killTest},
	},
	{
		Name: "early-attempt-is-delayed", Breaks: "the loss guard delays a token that is still queued",
		Edits:  []Edit{{"Key.awaitSet", "if k.early {", "if k.early && hit(false) {"}},
		Trials: byTest("TestTheQueueRestoresNoKeyThatIsLostDuringADelay"), Killers: []string{killTest},
	},
	{
		Name: "waiter-keeps-early-keys", Breaks: "a key that a slow node reports after the last early round stays for a whole poll",
		Edits:  []Edit{{"Loop.waitOn", "min(request.Wait, l.planner.NodeTimeout)", "hit(request.Wait)"}},
		Trials: byTest("TestAWaiterGivesUpTheMinorityThatItsEarlyRoundsHaveSet"), Killers: []string{killTest},
	},
	{
		Name: "cleanup-abandons-a-queue-entry", Breaks: "a waiter that gave up during a long partition stays in the queue",
		Edits:  []Edit{{"tracker.startCleanup", "t.queuedAt.Has(a.Node)", "t.queuedAt.Has(a.Node) && hit(false)"}},
		Trials: byTest("TestAWaiterLeavesTheQueueAfterALongPartition"), Killers: []string{killTest},
	},
	{
		Name: "swap-forgets-the-old-token", Breaks: "where a swap was refused the key before it is not deleted",
		Edits:  []Edit{{"handoff.Answered", "a.Vote == node.VoteError, a.Vote == node.VoteNotSent,", "(a.Vote == node.VoteError || a.Vote == node.VoteNotSent) && hit(false),"}},
		Trials: byTest("TestAHandoffFallsBackToAReleaseIfNodesCannotSwap"), Killers: []string{killTest},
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
		Edits:  []Edit{{"Entry.Handoff", "e.handoffs >= MaxHandoffs || now-e.since > MaxHandoffTime", "(e.handoffs >= MaxHandoffs || now-e.since > MaxHandoffTime) && hit(false)"}},
		Trials: queued("crowd"), Killers: []string{check.CheckOrder},
	},
	{
		Name: "turn-lost", Breaks: "a caller that gives up when its turn has come does not give it on",
		Edits:  []Edit{{"Loop.Next", "l.place.Done()", "if l.ctx.Err() == nil || hit(false) { l.place.Done() }"}},
		Trials: queued("crowd-mixed"), Killers: []string{check.CheckIdle, check.CheckLiveness, killLeak},
	},
	{
		Name: "queue-not-left", Breaks: "who gives up stays in the node's queue",
		Edits: []Edit{{
			"redlocktest/queue.go", "return m.command.Value == c.Value && m.command.TTL == c.TTL", "return m.command.Value == c.Value && m.command.TTL == c.TTL && hit(false)",
		}},
		Trials: byTest("TestAWaiterLeavesAQueueThatNobodyElseUses"), Killers: []string{killTest},
	},
	{
		Name: "asks-once", Breaks: "a waiter does not ask again whether it has missed its turn",
		Edits: []Edit{
			{"Loop.pollInterval", "return l.planner.RetryMin", "return hit(node.MaxWait)"},
			{"Loop.pollInterval", "least + l.key.Value().Jitter(least)", "hit(node.MaxWait) + 0*least"},
		},
		Trials: queued("crowd-trouble"), Killers: []string{check.CheckIdle, check.CheckLiveness},
	},
	{
		Name: "first-is-not-first", Breaks: "a waiter that was passed over goes to the end of the queue",
		Edits:  []Edit{{"Key.Enqueue", "q.Front", "q.Front && hit(false)"}},
		Trials: byTest("TestAWaiterThatIsPassedOverStaysFirst"), Killers: []string{killTest},
	},
	{
		Name: "wanted-forgotten", Breaks: "a client that has just given the lock to another comes in between again",
		Edits:  []Edit{{"Table.Join", "l.isContended(now)", "l.isContended(now) && hit(false)"}},
		Trials: queued("crowd"), Killers: []string{check.CheckCost, check.CheckOrder},
	},
	{
		Name: "queue-reply-not-awaited", Breaks: "a client tries again before the queue node has reported the waiter that its release woke",
		Edits:  []Edit{{"Scheduler.Released", "s.releases.Store(key, reply)", "reached()"}},
		Trials: queued("loops"), Killers: []string{check.CheckOrder},
	},
	{
		Name: "dead-waiter-believed", Breaks: "waiters take the key of a client that has died for a holder's",
		Edits:  []Edit{{"Loop.waitOn", "l.isStuck(ctx, i, reply.Found)", "l.isStuck(ctx, i, reply.Found) && hit(false)"}},
		Trials: byTest("TestAGrantToACrashedWaiterDoesNotBlockTheNextWaiter"), Killers: []string{killTest},
	},
	{
		Name: "dead-waiter-kept-by-a-holder", Breaks: "waiters stay behind the key of a client that has died while others have the lock without that node",
		Edits:  []Edit{{"Loop.isStuck", "replies.Copies(value)", "hit(replies.Answered())"}},
		Trials: byTest("TestAWaiterLeavesAQueueNodeThatHasAStaleKey"), Killers: []string{killTest},
	},
	{
		Name: "run-without-plain-nodes", Breaks: "while the lock goes on within a client, nodes that cannot queue do not have it",
		Edits:  []Edit{{"Key.HandOff", "!m.Responsive(),", "!m.Responsive(), !m.CanQueue(k.tracker.key) && hit(true),"}},
		Trials: byTest("TestANodeThatCannotQueueStillGetsTheKeyInHandoffs"), Killers: []string{killTest},
	},
	{
		Name: "passed-over-for-longer", Breaks: "a waiter waits longer each time that others come in between",
		Edits:  []Edit{{"planner.next", "p.overtaken = 0", "reached()"}},
		Trials: byTest("TestAWaiterThatIsPassedOverDoesNotWaitLongerEachTime"), Killers: []string{killTest},
	},
	{
		Name: "turn-not-waited-for", Breaks: "a waiter that gets the key of a lock that is held asks all nodes without pause",
		Edits:  []Edit{{"planner.requeue", "p.overtaken++", "reached()"}},
		Trials: byTest("TestAWaiterBacksOffIfItsQueueNodeGrantsAHeldLock"), Killers: []string{killTest},
	},
	{
		Name: "late-release-does-not-pass", Breaks: "a node that lags deletes the key of a caller that has given the lock on, and tells nobody",
		Edits:  []Edit{{"handoff.deleted", "h.stillLocal()", "h.stillLocal() || hit(true)"}},
		Trials: byTest("TestALateDeleteOfAHandoffWakesOthersOnlyAfterTheLastLocalHolder"), Killers: []string{killTest},
	},
	{
		Name: "handover-given-up-does-not-pass", Breaks: "a caller that gives up before its client's release has left keeps that from waking others",
		Edits:  []Edit{{"handoff.Answered", "!h.isReleased()", "!h.isReleased() && hit(false)"}},
		Trials: byTest("TestACallerThatGivesUpBeforeItsHandoverWakesOtherClients"), Killers: []string{killTest},
	},
	{
		Name: "kept-turn-is-lost", Breaks: "the rollback after an overtaken grant wakes nobody",
		Edits:  []Edit{{"Key.sendRollback", "r.launch()", "if goal == roundstate.Collect && k.granted { r.command.Pass = hit(false) }\nr.launch()"}},
		Trials: byTest("TestAWaiterThatGivesUpAfterItsTurnWakesTheNext"), Killers: []string{killTest},
	},
	{
		Name: "pause-of-another", Breaks: "a caller waits until the pause of the one before it is over, whatever the nodes would say now",
		Edits:  []Edit{{"Loop.delay", "entry.Joined()", "hit[<-chan struct{}](nil)"}},
		Trials: byTest("TestACallerDoesNotWaitForAnotherCallersBackoff"), Killers: []string{killTest},
	},
	{
		Name: "handoff-skips-a-lagging-node", Breaks: "the queue node is empty during local handoffs, and wakes other clients",
		Edits:  []Edit{{"Token.NeedsKey", "!r.Op.Sets()", "hit(true)"}},
		Trials: byTest("TestALaggingQueueNodeGrantsNothingDuringHandoffs"), Killers: []string{killTest},
	},
	{
		Name: "run-wakes-others", Breaks: "nodes give the key to other clients while the lock goes on within one",
		Edits:  []Edit{{"Key.HandOff", "k.tracker.command(node.OpRelease, 0)", "hit(k.tracker.deleteCommand())"}},
		Trials: byTest("TestALateDeleteOfAHandoffWakesOthersOnlyAfterTheLastLocalHolder"), Killers: []string{killTest},
	},
	{
		Name: "turn-begun-not-undone", Breaks: "a caller that gives up as its client hands it the lock leaves the keys",
		Edits:  []Edit{{"Loop.awaitTurn", "l.waiter.key.Discard()", "reached()"}},
		Trials: byTest("TestACallerThatGivesUpAsItsTurnComesLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "handoff-looks-stuck", Breaks: "a waiter leaves the queue when the lock passes to the waiter ahead of it",
		Edits:  []Edit{{"Loop.isStuck", "replies[i].Found != value", "replies[i].Found != value && hit(false)"}},
		Trials: byTest("TestWaitersKeepTheirPlacesDuringLongHolds"), Killers: []string{killTest},
	},
	{
		Name: "only-the-lead-passes", Breaks: "a release wakes nobody who queues on the second node of the order",
		Edits: []Edit{{
			"round.begin", "nodes.Activity.Enter()",
			"nodes.Activity.Enter()\nlead, _ := nodes.QueueNode(t.key, 0)\nplain := t.command(node.OpRelease, 0)\nfor i := range r.requests { if r.command.Pass && i != lead { r.requests[i].Command = hit(&plain) } }",
		}},
		Trials: byTest("TestAWaiterOnTheSecondQueueNodeIsNotifiedToo"), Killers: []string{killTest},
	},
	{
		Name: "try-comes-in-between", Breaks: "TryAcquire does not let the client go first to which a release has just given the lock",
		Edits:  []Edit{{"Loop.awaitTurn", "; ok {", "; ok && hit(false) {"}},
		Trials: byTest("TestTryAcquireLetsTheNextClientHaveTheLock"), Killers: []string{killTest},
	},
	{
		Name: "grant-has-the-full-ttl", Breaks: "a queue grant has the lock's TTL, so a stalled waiter blocks the queue node for that long",
		Edits:  []Edit{{"Key.Enqueue", "min(k.ttl, grantTTL)", "hit(k.ttl)"}},
		Trials: byTest("TestAFrozenWaiterBlocksAFreeLockOnlyBriefly"), Killers: []string{killTest},
	},
	{
		Name: "bypassed-queue-kept", Breaks: "the first waiter stays in a queue that releases bypass",
		Edits:  []Edit{{"frontWatch.observe", "f.changes > waitlist.MaxHandoffs || f.changes > 1 && waited > waitlist.MaxHandoffTime", "(f.changes > waitlist.MaxHandoffs || waited > waitlist.MaxHandoffTime) && hit(false)"}},
		Trials: byTest("TestAClientWithOtherHostNamesIsNotStarved"), Killers: []string{killTest},
	},
	{
		Name: "queue-shortens-own-key", Breaks: "a duplicate queue command resets the TTL of a held key to the TTL of a grant",
		// The script replies 2 instead of 1 if the key existed, which marks the mutant as reached.
		Edits: []Edit{
			{"internal/redisnode/lua/queue.lua", "if not found or redis.call(", "if true or redis.call("},
			{"internal/redisnode/lua/queue.lua", "return 1", "return found and 2 or 1"},
			{"answerOfQueue", "reply.Int == 1", "(reply.Int == 1 || reply.Int == 2 && hit(true))"},
		},
		Trials: byTransportTest("TestQueueDoesNotShortenItsOwnKey"), Killers: []string{killTest},
	},
}

// queued returns trials of plans in which many callers contend for one lock. Each seed has many
// acquisitions, so a few seeds are enough.
func queued(plans ...string) (trials []Trial) {
	for _, p := range plans {
		trials = append(trials, Trial{Plan: p, Seeds: 4})
	}
	return trials
}
