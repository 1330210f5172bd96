package mutants

// guardMutants defeat Options.RestartGuard or Options.LossGuard.
var guardMutants = []mutant{
	// The restart guard.
	{
		name: "guard-trusts-the-first-second",
		bug:  "the client trusts the uptime that Redis reports, which can be a second too high",
		edits: []edit{{
			file: "internal/redis/redisnode/dial_uptime.go",
			old:  "uptime := reported - time.Second",
			new:  "uptime := reported",
		}},
		trial: trial{"internal/redis/redisnode", "TestTheUptimeIsALowerBound"},
	},
	{
		name: "guard-keeps-the-first-uptime",
		bug:  "a new connection uses the uptime from the node's first connection",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_sender.go",
			old:  "type sender struct {",
			new:  "type sender struct {\nfirst process",
		}, {
			file: "internal/redis/redisnode/dial_handshake.go",
			old:  "c.onPush = c.pushedLocked",
			new:  "if s.first.runID == \"\" {\ns.first = c.process\n}\nc.process = s.first\nc.onPush = c.pushedLocked",
		}},
		trial: trial{"tests", "TestARedisNodeVotesWithinASecondAfterTheWindow"},
	},
	{
		name: "guard-uses-the-uptime-of-the-reply",
		bug:  "a vote has the node's uptime at the reply instead of at the request",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_reader.go",
			old:  "a.Uptime = answered.uptime",
			new:  "a.Uptime = c.uptime()",
		}},
		trial: trial{"tests", "TestACommandHasTheUptimeOfWhenItWasSent"},
	},
	{
		name: "guard-keeps-the-uptime-of-a-redirection",
		bug:  "a redirected request keeps the first server's uptime",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_writer.go",
			old:  "next.uptime = uptime",
			new:  "if next.hops == 0 {\nnext.uptime = uptime\n}",
		}},
		trial: trial{"internal/redis/redisnode", "TestARedirectedRequestHasTheUptimeOfTheServerThatExecutedIt"},
	},
	{
		name: "guard-without-drift",
		bug:  "a guard's window has no drift allowance",
		edits: []edit{{
			file: "acquire.go",
			old:  "guard + min(drift, MaxTTL)",
			new:  "max(guard, drift)",
		}},
		trial: trial{"tests", "TestARestartedNodeVotesAfterTheGuardPlusDrift"},
	},
	{
		name: "guard-allows-a-longer-ttl",
		bug:  "a lock can outlast the restart window",
		edits: []edit{{
			file: "options.go",
			old:  "o.RestartGuard > 0 && sent > o.RestartGuard",
			new:  "o.RestartGuard > 0 && sent > MaxTTL",
		}},
		trial: trial{"tests", "TestATTLAboveTheGuardIsInvalid"},
	},
	{
		name: "guard-skips-attempts",
		bug:  "a restarted node votes in an ordinary attempt",
		edits: []edit{{
			file: "internal/lock/lockkey/guard.go",
			old:  "case node.OpRelease,",
			new:  "case node.OpAcquire, node.OpRelease,",
		}},
		trial: trial{"tests", "TestOnlyAGuardedClientIsKeptOutAfterAMajorityRestarts"},
	},
	{
		name: "guard-skips-queue-grants",
		bug:  "a restarted node votes after a queue's grant",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "swap := r.command",
			new:  "r.minUptime = 0\nswap := r.command",
		}},
		trial: trial{"tests", "TestAQueueGrantObeysTheGuard"},
	},
	{
		name: "guard-skips-handoffs",
		bug:  "a restarted node votes in a handoff",
		edits: []edit{{
			file: "internal/lock/lockkey/handoff.go",
			old:  "h.launch()",
			new:  "h.minUptime = 0\nh.launch()",
		}},
		trial: trial{"tests", "TestAHandoffObeysTheGuard"},
	},
	{
		name: "guard-skips-resume",
		bug:  "a node that has restarted from a snapshot votes in Resume",
		edits: []edit{{
			file: "internal/lock/lockkey/transfer.go",
			old:  "r.launch()",
			new:  "r.minUptime = 0\nr.launch()",
		}, {
			file: "internal/lock/lockkey/transfer.go",
			old:  "r.broadcast(true)\n\treturn k.awaitSet(ctx, r)",
			new:  "r.minUptime = 0\nr.broadcast(true)\nreturn k.awaitSet(ctx, r)",
		}},
		trial: trial{"tests", "TestResumeObeysTheRestartGuard"},
	},
	{
		name: "guard-skips-the-first-fencing-round",
		bug:  "a restarted node's fencing token counts toward the agreement",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "range r.state.Yes().Indexes",
			new:  "range r.state.Nodes.Indexes",
		}},
		trial: trial{"tests", "TestAFencingTokenNeedsAQuorumOfOldNodes"},
	},
	{
		name: "guard-skips-the-second-fencing-round",
		bug:  "a restarted node votes in the second fencing round",
		edits: []edit{{
			file: "internal/lock/lockkey/guard.go",
			old:  "case node.OpRelease,",
			new:  "case node.OpNumber, node.OpRelease,",
		}},
		trial: trial{"tests", "TestAFencingTokenNeedsAQuorumOfOldNodes"},
	},
	{
		name: "guard-skips-extensions",
		bug:  "a repaired node votes for extensions right after its restart",
		edits: []edit{{
			file: "internal/lock/lockkey/extend.go",
			old:  "x.minUptime = min(x.minUptime, extendAfter)",
			new:  "x.minUptime = 0",
		}},
		trial: trial{"tests", "TestAVoteThatARestartErasedMakesNoSecondHolder"},
	},
	{
		name: "guard-does-not-confirm",
		bug:  "a slow attempt relies on a vote that a restart may have erased",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "result, r = k.confirmIfSlow(ctx, result)",
			new:  "",
		}},
		trial: trial{"tests", "TestAVoteThatARestartErasedMakesNoSecondHolder"},
	},
	{
		name: "guard-skips-the-confirmation",
		bug:  "a node that has restarted from a snapshot confirms its earlier vote",
		edits: []edit{{
			file: "internal/lock/lockkey/guard.go",
			old:  "r.launch()",
			new:  "r.minUptime = 0\nr.launch()",
		}},
		trial: trial{"tests", "TestANodeThatRestartedSinceItsVoteCannotConfirmIt"},
	},

	// The loss guard.
	{
		name: "loss-guard-trusts-a-bare-quorum",
		bug:  "a bare quorum gets the lock without a delay",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "k.nodes().Spare() + 2",
			new:  "k.nodes().Spare() + 1",
		}},
		trial: trial{"tests", "TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"},
	},
	{
		name: "loss-guard-waits-half",
		bug:  "a delay ends while an earlier lock may still be valid",
		edits: []edit{{
			file: "internal/lock/lockkey/delay.go",
			old:  "d.end = nodes.Now() + d.Spec.LossWindow",
			new:  "d.end = nodes.Now() + d.Spec.LossWindow/2",
		}},
		trial: trial{"tests", "TestOnlyTheLossGuardSurvivesAFlushOfTheSharedNode"},
	},
	{
		name: "loss-guard-sets-the-key-again",
		bug:  "a delay sets the key again, which hides that a voter has lost it",
		edits: []edit{{
			file: "internal/lock/lockkey/delay.go",
			old:  "r.state.Nodes, r.state.Required = d.voters, d.voters",
			new:  "r.command.Op, r.command.Old = node.OpSwap, r.command.Value\nr.state.Nodes, r.state.Required = d.voters, d.voters",
		}},
		trial: trial{"tests", "TestADelayStartsOverIfAVoterLosesTheKey"},
	},
	{
		name: "loss-guard-skips-the-last-round",
		bug:  "a delay ends without confirming that the voters still have the key",
		edits: []edit{{
			file: "internal/lock/lockkey/delay.go",
			old:  "var kept bool",
			new:  "if nodes.Now() >= d.end {\nreturn set, start\n}\nvar kept bool",
		}},
		trial: trial{"tests", "TestADelayEndsWithAConfirmationByEveryVoter"},
	},
	{
		name: "loss-guard-counts-a-restarted-node",
		bug:  "the vote of a recently restarted node ends a delay",
		edits: []edit{{
			file: "internal/lock/lockkey/delay.go",
			old:  "others := r.state.Nodes &^ d.voters",
			new:  "r.minUptime = 0\nothers := r.state.Nodes &^ d.voters",
		}},
		trial: trial{"tests", "TestBothGuardsSurviveARestartAndAFlushUnderAHolder"},
	},
	{
		name: "loss-guard-counts-unconfirmed-votes",
		bug:  "a vote that a restart has erased helps to avoid the delay",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "result, r = k.confirmIfSlow(ctx, result)",
			new:  "result, _ = k.confirmIfSlow(ctx, result)",
		}},
		trial: trial{"tests", "TestAVoteThatARestartErasedMakesNoStrongQuorum"},
	},
	{
		name: "loss-guard-delays-an-early-attempt",
		bug:  "a token is delayed while its queue entry can restore a lost key unnoticed",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "return Result{round: r}",
			new:  "",
		}},
		trial: trial{"tests", "TestTheQueueRestoresNoKeyThatIsLostDuringADelay"},
	},
}
