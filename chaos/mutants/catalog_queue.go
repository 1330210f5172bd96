package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in queueing for a lock and in handing it off. Polling hides some of these bugs from the
// chaos plans, so tests kill those mutants.
var queueMutants = []Mutant{
	{
		Name: "undo-does-not-pass", Breaks: "the rollback of a waiter that gives up right after its queue grant does not wake the next waiter",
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
		Name: "hunt-does-not-pass", Breaks: "background cleanup deletes a key without waking the next waiter",
		Edits:  []Edit{{"tracker.startCleanup", "t.deleteCommand()", "hit(t.command(node.OpRelease, 0))"}},
		Trials: byTest("TestCleanupRemovesAWaiterThatGaveUpWhileItsQueueNodeFailed"), Killers: []string{killTest},
	},
	{
		Name: "told-is-trusted", Breaks: "a waiter treats a grant from its queue node as the lock, without a quorum",
		Edits:  []Edit{{"Key.awaitSet", "if result.Won && k.", "result.Won = result.Won || result.Err == nil && k.granted && hit(true)\nif result.Won && k."}},
		Trials: queued("crowd-mixed", "crowd-trouble"), Killers: []string{check.CheckOverlap, check.CheckStore, check.CheckResult, check.CheckFence},
	},
	{
		Name: "lead-counts-from-the-round", Breaks: "a queue grant counts as a vote without a refresh of its TTL",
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
		Edits:  []Edit{{"Loop.sendPoll", "min(request.Wait, l.planner.NodeTimeout)", "hit(request.Wait)"}},
		Trials: byTest("TestAWaiterGivesUpTheMinorityThatItsEarlyRoundsHaveSet"), Killers: []string{killTest},
	},
	{
		Name: "cleanup-abandons-a-queue-entry", Breaks: "a waiter that gave up during a long partition stays in the queue",
		Edits:  []Edit{{"tracker.startCleanup", "t.queuedAt.Has(a.Node)", "t.queuedAt.Has(a.Node) && hit(false)"}},
		Trials: byTest("TestAWaiterLeavesTheQueueAfterALongPartition"), Killers: []string{killTest},
	},
	{
		Name: "swap-forgets-the-old-token", Breaks: "the previous holder's key is not deleted from a node where the handoff's swap failed",
		Edits:  []Edit{{"handoff.Answered", "a.Vote == node.VoteError, a.Vote == node.VoteNotSent,", "(a.Vote == node.VoteError || a.Vote == node.VoteNotSent) && hit(false),"}},
		Trials: byTest("TestAHandoffFallsBackToAReleaseIfNodesCannotSwap"), Killers: []string{killTest},
	},
	{
		Name: "swap-takes-any-key", Breaks: "a swap also replaces another client's key",
		Edits: []Edit{
			{"internal/redis/redisnode/lua/swap.lua", "if found and found ~= ARGV[3] then\n", "if false then\n"},
			{"redisnode.answerOfInteger", "n = -n", "n = hit(-n)"},
		},
		Trials: byLiveTest("TestSwapReplacesItsOldValueAlone"), Killers: []string{killTest},
	},
	{
		Name: "runs-never-end", Breaks: "local handoffs have no limit, so one client can starve the other clients",
		Edits:  []Edit{{"Entry.Handoff", "e.turn.handoffs >= e.turn.allowed || age > MaxTurn", "(e.turn.handoffs >= e.turn.allowed || age > MaxTurn) && hit(false)"}},
		Trials: queued("crowd"), Killers: []string{check.CheckOrder},
	},
	{
		Name: "turn-ignores-its-callers", Breaks: "two callers that ask again at once prolong every turn of their client to the time limit",
		Edits:  []Edit{{"Entry.Handoff", "e.turn.handoffs >= e.turn.allowed", "e.turn.handoffs >= e.turn.allowed && hit(false)"}},
		Trials: byTest("TestALightServiceIsServedBesideProcessesWithTwoWorkers"), Killers: []string{killTest},
	},
	{
		Name: "turn-ignores-its-age", Breaks: "a client with many callers and long holds keeps the lock until it has served all of them",
		Edits:  []Edit{{"Entry.Handoff", "age > MaxTurn", "age > MaxTurn && hit(false)"}},
		Trials: byTest("TestCallersWithLongWorkLetOthersInAfterATurn"), Killers: []string{killTest},
	},
	{
		Name: "turn-lost", Breaks: "a caller whose context ends during its turn does not pass the turn to the next local caller",
		Edits:  []Edit{{"Loop.Next", "l.leave()", "if l.ctx.Err() == nil || hit(false) { l.leave() } else { l.spot.discard() }"}},
		Trials: queued("crowd-mixed"), Killers: []string{check.CheckIdle, check.CheckLiveness, killLeak},
	},
	{
		Name: "place-not-inherited", Breaks: "a client loses its place in the queue when its first caller gives up",
		Edits:  []Edit{{"Loop.leave", "entry.Leave(l.passWait)", "hit(entry).Done()"}},
		Trials: byTest("TestTheNextCallerKeepsTheClientsPlaceUntilAnAttemptBegins"), Killers: []string{killTest},
	},
	{
		Name: "inherited-key-becomes-the-lock", Breaks: "a lock has the owner and TTL of a caller that has given up",
		Edits:  []Edit{{"Loop.awaitGrant", "if l.spot.inherited {", "if l.spot.inherited && hit(false) {"}},
		Trials: byTest("TestAnInheritedPlaceLeadsToTheCallersOwnLock"), Killers: []string{killTest},
	},
	{
		Name: "expiring-caller-keeps-the-grant", Breaks: "a caller that is about to give up wastes its client's turn",
		Edits:  []Edit{{"Loop.leave", "l.place.GiveUp()", "reached()"}},
		Trials: byTest("TestAfterACallerGivesUpTheClientPrefersCallersWithTimeLeft"), Killers: []string{killTest},
	},
	{
		Name: "deadline-of-acquire-ignored", Breaks: "a hold that ends at the deadline of Acquire is not a sign of overload if Release gets another context",
		Edits:  []Edit{{"Lock.deleteKey", "l.key.DeadlineExceeded()", "l.key.DeadlineExceeded() && hit(false)"}},
		Trials: byTest("TestAHoldThatOutlastsTheDeadlineOfAcquireCountsAsGivingUp"), Killers: []string{killTest},
	},
	{
		Name: "overload-never-ends", Breaks: "a client that always has callers keeps skipping the oldest after one caller has given up",
		Edits:  []Edit{{"overload.skips", "now < o.until", "(now < o.until || o.patience > 0 && hit(true))"}},
		Trials: byTest("TestOneCancelledRequestDoesNotStarveLaterRequests"), Killers: []string{killTest},
	},
	{
		Name: "queue-not-left", Breaks: "a waiter that gives up stays in the node's queue",
		Edits: []Edit{{
			"redlocktest/queue.go", "return m.command.Value == c.Value && m.command.TTL == c.TTL", "return m.command.Value == c.Value && m.command.TTL == c.TTL && hit(false)",
		}},
		Trials: byTest("TestAWaiterLeavesAQueueThatNobodyElseUses"), Killers: []string{killTest},
	},
	{
		Name: "asks-once", Breaks: "a waiter always uses the longest poll interval, so it is slow to notice a missed wake-up",
		Edits: []Edit{
			{"Loop.pollInterval", "least + l.key.Value().Jitter(least)", "hit(node.MaxWait) + 0*least"},
		},
		Trials: queued("crowd-trouble"), Killers: []string{check.CheckIdle, check.CheckLiveness},
	},
	{
		Name: "first-is-not-first", Breaks: "an overtaken waiter rejoins the queue at the back instead of the front",
		Edits:  []Edit{{"Key.Enqueue", "q.Front", "q.Front && hit(false)"}},
		Trials: byTest("TestAWaiterThatIsPassedOverStaysFirst"), Killers: []string{killTest},
	},
	{
		Name: "wanted-forgotten", Breaks: "a client that has just passed the lock to another client tries again without queueing",
		Edits:  []Edit{{"Table.Join", "l.isContended(now)", "l.isContended(now) && hit(false)"}},
		Trials: queued("crowd"), Killers: []string{check.CheckCost, check.CheckOrder},
	},
	{
		Name: "queue-reply-not-awaited", Breaks: "a client tries again before the queue node has reported the waiter that its release woke",
		Edits:  []Edit{{"Scheduler.Released", "s.releases.Store(key, reply)", "reached()"}},
		Trials: byTest("TestALoopDoesNotOvertakeAWaiterIfTheQueueNodeRepliesLast"), Killers: []string{killTest},
	},
	{
		Name: "dead-waiter-believed", Breaks: "waiters mistake a crashed client's key on the queue node for a holder",
		Edits:  []Edit{{"Loop.reviewQueue", "l.isStuck(ctx, i, poll.Found)", "l.isStuck(ctx, i, poll.Found) && hit(false)"}},
		Trials: byTest("TestAGrantToACrashedWaiterDoesNotBlockTheNextWaiter"), Killers: []string{killTest},
	},
	{
		Name: "dead-waiter-kept-by-a-holder", Breaks: "waiters stay behind a crashed client's key on the queue node while other clients hold the lock on the other nodes",
		Edits:  []Edit{{"Loop.isStuck", "replies.Copies(value)", "hit(replies.Answered())"}},
		Trials: byTest("TestAWaiterLeavesAQueueNodeThatHasAStaleKey"), Killers: []string{killTest},
	},
	{
		Name: "run-without-plain-nodes", Breaks: "a local handoff does not set the new key on nodes that cannot queue",
		Edits:  []Edit{{"Key.HandOff", "!m.Responsive()", "!m.Responsive(), !m.CanQueue(k.tracker.key) && hit(true)"}},
		Trials: byTest("TestANodeThatCannotQueueStillGetsTheKeyInHandoffs"), Killers: []string{killTest},
	},
	{
		Name: "passed-over-for-longer", Breaks: "an overtaken waiter's backoff keeps growing although the holder has changed",
		Edits:  []Edit{{"planner.next", "p.overtaken = 0", "reached()"}},
		Trials: byTest("TestAWaiterThatIsPassedOverDoesNotWaitLongerEachTime"), Killers: []string{killTest},
	},
	{
		Name: "turn-not-waited-for", Breaks: "a waiter's backoff does not grow if its queue node keeps granting a lock that it cannot get",
		Edits:  []Edit{{"planner.requeue", "p.overtaken++", "reached()"}},
		Trials: byTest("TestAWaiterBacksOffOnlyIfTheSameKeysSplitTheVote"), Killers: []string{killTest},
	},
	{
		Name: "waiters-block-repair", Breaks: "waiters keep taking a queue node that lacks the holder's key, so the holder cannot repair it",
		Edits:  []Edit{{"Loop.advance", "l.isRepairDue()", "l.isRepairDue() && hit(false)"}},
		Trials: byTest("TestManyStandbysDoNotKeepAHolderFromRepairing"), Killers: []string{killTest},
	},
	{
		Name: "split-not-waited-for", Breaks: "a waiter's backoff does not grow if leftover keys keep splitting the vote",
		Edits:  []Edit{{"stillBlocked", "blocked++", "reached()"}},
		Trials: byTest("TestAWaiterBacksOffOnlyIfTheSameKeysSplitTheVote"), Killers: []string{killTest},
	},
	{
		Name: "late-release-does-not-pass", Breaks: "a handoff's late delete on a lagging node wakes no waiter, although the client has released the lock",
		Edits:  []Edit{{"handoff.deleted", "h.stillLocal()", "h.stillLocal() || hit(true)"}},
		Trials: byTest("TestALateDeleteOfAHandoffWakesOthersOnlyAfterTheLastLocalHolder"), Killers: []string{killTest},
	},
	{
		Name: "ended-lock-stays-queued", Breaks: "a lock that was won without a grant stays in the queue behind its marker",
		Edits:  []Edit{{"Release.answered", "r.tracker.advanceQueue(i)", "reached()"}},
		Trials: byTest("TestALockThatWasWonWithoutAGrantLeavesTheQueueWhenItEnds"), Killers: []string{killTest},
	},
	{
		Name: "queued-lock-is-handed-off", Breaks: "a lock that was won without a grant stays in the queue after a handoff",
		Edits:  []Edit{{"Place.Release", "!key.MayBeQueued()", "(!key.MayBeQueued() || hit(true))"}},
		Trials: byTest("TestALockThatWasWonWithoutAGrantLeavesTheQueueWhenItEnds"), Killers: []string{killTest},
	},
	{
		Name: "handover-given-up-does-not-pass", Breaks: "if the receiver of a handoff gives up before the swap is sent, the release wakes no other client",
		Edits:  []Edit{{"handoff.Answered", "!h.isReleased()", "!h.isReleased() && hit(false)"}},
		Trials: byTest("TestACallerThatGivesUpBeforeItsHandoverWakesOtherClients"), Killers: []string{killTest},
	},
	{
		Name: "kept-turn-is-lost", Breaks: "the rollback after an overtaken queue grant does not wake the next waiter",
		Edits:  []Edit{{"Key.sendRollback", "r.launch()", "if goal == roundstate.Collect && k.granted { r.command.Pass = hit(false) }\nr.launch()"}},
		Trials: byTest("TestAWaiterThatGivesUpAfterItsTurnWakesTheNext"), Killers: []string{killTest},
	},
	{
		Name: "pause-of-another", Breaks: "a new caller has to wait for the whole backoff of an earlier caller of the same client",
		Edits:  []Edit{{"Loop.delay", "entry.Joined()", "hit[<-chan struct{}](nil)"}},
		Trials: byTest("TestACallerDoesNotWaitForAnotherCallersBackoff"), Killers: []string{killTest},
	},
	{
		Name: "handoff-skips-a-lagging-node", Breaks: "a local handoff skips a lagging queue node, which then has no key and wakes other clients",
		Edits:  []Edit{{"Token.NeedsKey", "!r.Op.Sets()", "hit(true)"}},
		Trials: byTest("TestALaggingQueueNodeGrantsNothingDuringHandoffs"), Killers: []string{killTest},
	},
	{
		Name: "run-wakes-others", Breaks: "the delete of a local handoff wakes other clients, although the lock stays within the client",
		Edits:  []Edit{{"Key.HandOff", "k.tracker.command(node.OpRelease, 0)", "hit(k.tracker.deleteCommand())"}},
		Trials: byTest("TestALateDeleteOfAHandoffWakesOthersOnlyAfterTheLastLocalHolder"), Killers: []string{killTest},
	},
	{
		Name: "turn-begun-not-undone", Breaks: "a caller that gives up during a local handoff does not roll back its keys",
		Edits:  []Edit{{"Loop.leave", "l.key.Discard()", "reached()"}},
		Trials: byTest("TestACallerThatGivesUpAsItsTurnComesLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "handoff-looks-stuck", Breaks: "a waiter leaves the queue when the lock passes to the waiter ahead of it",
		Edits:  []Edit{{"Loop.isStuck", "replies[i].Found != value", "replies[i].Found != value && hit(false)"}},
		Trials: byTest("TestWaitersKeepTheirPlacesDuringLongHolds"), Killers: []string{killTest},
	},
	{
		Name: "only-the-lead-passes", Breaks: "a release wakes waiters only on the first queue node, not on the second",
		Edits: []Edit{{
			"round.begin", "nodes.Activity.Enter()",
			"nodes.Activity.Enter()\nlead, _ := nodes.QueueNode(t.key)\nplain := t.command(node.OpRelease, 0)\nfor i := range r.requests { if r.command.Pass && i != lead { r.requests[i].Command = hit(&plain) } }",
		}},
		Trials: byTest("TestAWaiterOnTheSecondQueueNodeIsNotifiedToo"), Killers: []string{killTest},
	},
	{
		Name: "try-comes-in-between", Breaks: "TryAcquire overtakes the waiter that its client's release has just woken",
		Edits:  []Edit{{"Loop.join", "; ok {", "; ok && hit(false) {"}},
		Trials: byTest("TestTryAcquireLetsTheNextClientHaveTheLock"), Killers: []string{killTest},
	},
	{
		Name: "grant-has-the-full-ttl", Breaks: "a queue grant has the lock's TTL, so a stalled waiter blocks the queue node for that long",
		Edits:  []Edit{{"Key.Enqueue", "min(k.ttl, grantTTL)", "hit(k.ttl)"}},
		Trials: byTest("TestAFrozenWaiterBlocksAFreeLockOnlyBriefly"), Killers: []string{killTest},
	},
	{
		Name: "queue-shortens-own-key", Breaks: "a duplicate queue command resets the TTL of a held key to the TTL of a grant",
		// The script replies 2 instead of 1 if the key existed, which marks the mutant as reached.
		Edits: []Edit{
			{"internal/redis/redisnode/lua/queue.lua", "if not found or redis.call(", "if true or redis.call("},
			{"internal/redis/redisnode/lua/queue.lua", "return 1", "return found and 2 or 1"},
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
