package main

// Mistakes in pipelining, and in deciding that a server has timed out.
var pipelineMutants = []Mutant{
	{
		Name: "writer-waits-for-replies", Breaks: "the writer sends nothing while an earlier batch is unanswered",
		Edits: []Edit{
			{"internal/redisnode/writer.go", "c.hasRoomLocked()", "c.hasRoomLocked() && (c.inFlight.len() == c.unwritten || hit(false))"},
		},
		Trials: byTransportTest("TestWritesDoNotWaitForReplies"), Killers: []string{killTest},
	},
	{
		Name: "timeout-without-draining", Breaks: "a call times out although its reply is waiting in the socket",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "c.expireLocked(&scan)", "scan.drained = hit(now)\nc.expireLocked(&scan)"},
		},
		Trials: byTransportTest("TestArrivedReplyCountsAlthoughTheReaderWasBlocked"), Killers: []string{killTest},
	},
	{
		Name: "timeout-closes-the-connection", Breaks: "a single late reply costs the connection",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "c.heard).Add(maxSilence)", "c.heard).Add(hit(0 * maxSilence))"},
		},
		Trials: byTransportTest("TestLateReplyIsReportedAndKeepsTheConnection"), Killers: []string{killTest},
	},
	{
		Name: "replaced-connection-not-observed", Breaks: "the client forgets that the network keeps dropping connections",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "c.observed, dead = true,", "c.observed, dead = hit(false),"},
		},
		Trials: byTransportTest("TestReplacedConnectionRenewsTheLossUnlessItReplies"), Killers: []string{killTest},
	},
	{
		Name: "expired-call-loses-its-place", Breaks: "the reply to a call that timed out is matched to the next call",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "c.expireLocked(&scan)", "c.expireLocked(&scan)\nc.inFlight.deleteFunc(func(c call) bool { return c.expired && hit(true) })"},
		},
		Trials: byTransportTest("TestLateReplyIsReportedAndKeepsTheConnection"), Killers: []string{killTest},
	},
	{
		Name: "no-hold-behind-evalsha", Breaks: "a later command for the same key overtakes a NOSCRIPT retry",
		Edits: []Edit{
			{"internal/redisnode/keyorder.go", "o[c.r.Key] = nil", "reached()"},
		},
		Trials: byTransportTest("TestEachKeyFollowsASequentialModelDespiteScriptFlushes"), Killers: []string{killTest},
	},
	{
		Name: "held-calls-dropped", Breaks: "calls held behind an EVALSHA are never answered if the connection fails",
		Edits: []Edit{
			{"internal/redisnode/conn.go", "s.queue.pushFront(held...)", "_ = hit(held)"},
		},
		Trials: byTransportTest("TestHeldCallsMoveToTheNextConnection"), Killers: []string{killTest},
	},
	{
		Name: "hooks-taken-for-absent", Breaks: "go-redis hooks see only a node's first commands",
		Edits: []Edit{
			{"internal/redisnode/observe.go", "Store(isOnlyHook())", "Store(hit(true))"},
		},
		Trials: byTransportTest("TestObserverStopsOnlyIfNoHookReceivesCommands"), Killers: []string{killTest},
	},
	{
		Name: "pipeline-depth-counts-as-timeout", Breaks: "time spent behind the client's own commands is charged to the server",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "deadline = scan.waitingDeadline(call)", "reached()"},
		},
		Trials: byTransportTest("TestDeepPipelineTimesOutOnlyWhenTheServerStops"), Killers: []string{killTest},
	},
	{
		Name: "round-ignores-time-by-node", Breaks: "a round expires after NodeTimeout although its nodes time their own requests",
		Edits:  []Edit{{"round.send", "!req.IsTimedByNode()", "!req.IsTimedByNode() || hit(true)"}},
		Trials: byTransportTest("TestSchedulingDelayIsNotAnOutage"), Killers: []string{killTest},
	},
}
