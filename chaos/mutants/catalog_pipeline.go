package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in pipelining, in resending scripts, and in deciding that a request has timed out.
var pipelineMutants = []Mutant{
	{
		Name: "writer-waits-for-replies", Breaks: "the writer sends nothing while an earlier batch is unanswered",
		Edits: []Edit{
			{"conn.appendQueuedLocked", "c.hasRoomLocked()", "c.hasRoomLocked() && (c.inFlight.len() == c.unwritten || hit(false))"},
		},
		Trials: byTransportTest("TestWritesDoNotWaitForReplies"), Killers: []string{killTest},
	},
	{
		Name: "timeout-without-draining", Breaks: "a call times out although its reply is waiting in the socket",
		Edits: []Edit{
			{"conn.checkDeadlinesLocked", "c.expireLocked(&scan)", "scan.drained = hit(now)\nc.expireLocked(&scan)"},
		},
		Trials: byTransportTest("TestArrivedReplyCountsAlthoughTheReaderWasBlocked"), Killers: []string{killTest},
	},
	{
		Name: "expired-call-loses-its-place", Breaks: "the reply to a call that timed out is matched to the next call",
		Edits: []Edit{
			{"conn.checkDeadlinesLocked", "c.expireLocked(&scan)", "c.expireLocked(&scan)\nc.inFlight.deleteFunc(func(c call) bool { return c.expired && hit(true) })"},
		},
		Trials: byTransportTest("TestLateReplyIsReportedAndKeepsTheConnection"), Killers: []string{killTest},
	},
	{
		Name: "no-hold-behind-evalsha", Breaks: "a later command for the same key overtakes a NOSCRIPT retry",
		Edits: []Edit{
			{"keyOrder.sent", "o[c.r.Key] = nil", "reached()"},
		},
		Trials: byTransportTest("TestEachKeyFollowsASequentialModelDespiteScriptFlushes"), Killers: []string{killTest},
	},
	{
		Name: "held-calls-dropped", Breaks: "calls that wait behind an EVALSHA are never answered if the connection fails",
		Edits: []Edit{
			{"conn.retireLocked", "s.queue.pushFront(held...)", "_ = hit(held)"},
		},
		Trials: byTransportTest("TestHeldCallsMoveToTheNextConnection"), Killers: []string{killTest},
	},
	{
		Name: "hooks-taken-for-absent", Breaks: "go-redis hooks see only a node's first commands",
		Edits: []Edit{
			{"lastHook.process", "Store(isOnlyHook())", "Store(hit(true))"},
		},
		Trials: byTransportTest("TestObserverStopsOnlyIfNoHookReceivesCommands"), Killers: []string{killTest},
	},
	{
		Name: "pipeline-depth-counts-as-timeout", Breaks: "time spent behind the client's own commands is charged to the server",
		Edits: []Edit{
			{"conn.expireInFlightLocked", "deadline = scan.waitingDeadline(call)", "reached()"},
		},
		Trials: byTransportTest("TestDeepPipelineTimesOutOnlyWhenTheServerStops"), Killers: []string{killTest},
	},
	{
		Name: "answers-mixed-up", Breaks: "a withdrawn request keeps its place in the pipeline, so later requests get the wrong replies",
		Edits: []Edit{
			{"conn.appendQueuedLocked", "withdrawn = append(", "c.launchLocked(hit(next), now)\nwithdrawn = append("},
		},
		Trials: byTransportTest("TestWithdrawnRequestIsNotSentAndTakesNoReply"), Killers: []string{killTest},
	},
	{
		Name: "pipeline-ends-with-its-first", Breaks: "all calls in flight time out at the deadline of the oldest call",
		Edits: []Edit{
			{"conn.expireInFlightLocked", "call.start.Add(call.timeout)", "hit(calls[0]).start.Add(calls[0].timeout)"},
		},
		Trials: byTransportTest("TestEachCallHasItsOwnDeadline"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-request-sent", Breaks: "a request that was withdrawn while it was queued is still sent",
		Edits: []Edit{
			{"conn.appendQueuedLocked", "next.r.Begin()", "(next.r.Begin() || hit(true))"},
		},
		Trials: byTransportTest("TestWithdrawnRequestIsNotSentAndTakesNoReply"), Killers: []string{killTest},
	},
	{
		Name: "unknown-scripts-given-up", Breaks: "a script is not resent with its source after a NOSCRIPT error",
		Edits: []Edit{
			{"conn.needsResendLocked", "\"NOSCRIPT\")", "\"NOSCRIPT\") && hit(false)"},
		},
		Trials: onWire("connections"), Killers: []string{check.CheckResult, check.CheckHygiene},
	},
	{
		Name: "one-script-sent-again", Breaks: "if several scripts in a batch fail with NOSCRIPT, only the first is resent",
		Edits: []Edit{
			{"conn.needsResendLocked", "\"NOSCRIPT\")", "\"NOSCRIPT\") && (c.sender.queue.len() == 0 || hit(false))"},
		},
		Trials: byTransportTest("TestEveryFlushedScriptOfABatchIsResent"), Killers: []string{killTest},
	},
}
