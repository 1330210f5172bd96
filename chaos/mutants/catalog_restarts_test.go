package mutants

// restartMutants let a second holder start beside the first after a restart or a failover, without a
// guard. They break the rules Confirm, Away and Grace of docs/algorithm.md.
var restartMutants = []mutant{
	// Confirm.
	{
		name: "no-repair",
		bug:  "a node that has lost the key never gets it again",
		edits: []edit{{
			file: "extend.go",
			old:  "extension.Repair(l.repairTerms(terms, start))",
			new:  "",
		}},
		trial: trial{"tests", "TestAnExtensionRepairsAMinorityThatLostTheKey"},
	},
	{
		name: "no-early-repair",
		bug:  "the winner of a contended start keeps a bare quorum until its first extension",
		edits: []edit{{
			file: "repair.go",
			old:  "l.scheduleRepair(lease.FirstRepair)",
			new:  "",
		}},
		trial: trial{"tests", "TestAContendedWinnerSurvivesTheFailureOfANode"},
	},
	{
		name: "disconnect-ignored",
		bug:  "a holder does not confirm its lock after a connection has ended",
		edits: []edit{{
			file: "redial.go",
			old:  "l.key.Disconnected(i)",
			new:  "",
		}},
		trial: trial{"tests", "TestAHolderLearnsOfARivalThatRanWhileAMajorityWasEmpty"},
	},
	{
		name: "failover-not-reported",
		bug:  "the client does not confirm its locks on a new master",
		edits: []edit{{
			file: "internal/redis/redisnode/conn.go",
			old:  "go s.reportDisconnect()",
			new:  "",
		}},
		trial: trial{"tests", "TestAnExtensionOnAFormerMasterReachesItsSuccessorWithoutProlongingTheLock"},
	},
	{
		name: "redial-gives-up",
		bug:  "a holder asks a failed node only once",
		edits: []edit{{
			file: "internal/lock/retry/redial.go",
			old:  "r.schedule(s, probe.Key, failedRedialPause)",
			new:  "",
		}},
		trial: trial{"tests", "TestAConfirmationOutlastsANewMasterThatRefusesWrites"},
	},
	{
		name: "confirmation-ends-at-shutdown",
		bug:  "a lock is not confirmed while Shutdown waits for its holder",
		edits: []edit{{
			file: "redial.go",
			old:  "!c.nodes.Activity.IsClosed()",
			new:  "!c.nodes.Activity.IsDraining()",
		}},
		trial: trial{"tests", "TestAConfirmationContinuesWhileShutdownWaitsForTheHolder"},
	},
	{
		name: "confirmation-waits-for-writes",
		bug:  "a holder does not learn of a loss from nodes that refuse writes",
		edits: []edit{{
			file: "repair.go",
			old:  "othersHaveQuorum := doubted.Len() <= c.nodes.Spare()",
			new:  "",
		}, {
			file: "repair.go",
			old:  "case othersHaveQuorum && member.RefusesWrites(key):",
			new:  "case member.RefusesWrites(key):",
		}},
		trial: trial{"tests", "TestAHolderLearnsOfALossFromNodesThatRefuseWrites"},
	},
	{
		name: "confirmation-waits-for-a-retry",
		bug:  "a renewal that pauses before its retry delays the confirmation",
		edits: []edit{{
			file: "extend.go",
			old:  "return l.asking",
			new:  "return l.extenders > 0",
		}},
		trial: trial{"tests", "TestARenewalThatWaitsToRetryDoesNotDelayAConfirmation"},
	},

	// Away.
	{
		name: "failed-dial-is-not-away",
		bug:  "a node that refuses connections is not away, so its restart causes no grace",
		edits: []edit{{
			file: "internal/lock/nodeset/health.go",
			old:  "h.down, h.away = true, true",
			new:  "h.down = true",
		}},
		trial: trial{"tests", "TestAWaiterNoticesAnyMajorityGoDown"},
	},
	{
		name: "loading-is-not-away",
		bug:  "a node that replies LOADING is not away",
		edits: []edit{{
			file: "internal/lock/nodeset/away.go",
			old:  "h.rejected && (h.away || isLoading)",
			new:  "h.rejected && h.away",
		}},
		trial: trial{"tests", "TestLoadingIsAnOutageEvenIfNoDialFails"},
	},
	{
		name: "error-reply-ends-away",
		bug:  "a node is back as soon as it replies, even with an error",
		edits: []edit{{
			file: "internal/lock/nodeset/away.go",
			old:  "h.rejected && (h.away || isLoading)",
			new:  "h.rejected && isLoading",
		}},
		trial: trial{"tests", "TestTheGraceCountsFromTheFirstReplyWithoutAnError"},
	},
	{
		name: "slow-redial-is-not-away",
		bug:  "a restart that a proxy hides behind a slow dial is no outage",
		edits: []edit{{
			file: "internal/lock/retry/redial.go",
			old:  "overdue := nodes.Clock.AfterFunc(limit, func() { member.MarkAway(probe.Key) })\n\tdefer overdue.Stop()",
			new:  "",
		}},
		trial: trial{"tests", "TestAWaiterHoldsBackAfterARestartThatAProxyHides"},
	},
	{
		name: "silent-node-is-not-away",
		bug:  "a node is not away if its reads keep timing out after a restart",
		edits: []edit{{
			file: "internal/lock/retry/redial.go",
			old:  "w.silentSince = cmp.Or(w.silentSince, began)",
			new:  "w.silentSince = began",
		}, {
			file: "internal/lock/retry/redial.go",
			old:  `"cmp"`,
			new:  "",
		}},
		trial: trial{"tests", "TestANodeThatConnectsButAnswersNoReadIsAway"},
	},
	{
		name: "waiter-misses-an-earlier-outage",
		bug:  "a waiter does not watch a node that went down before its call",
		edits: []edit{{
			file: "internal/lock/retry/loop.go",
			old:  "hook(l.spec.Probe())",
			new:  "",
		}},
		trial: trial{"tests", "TestAWaiterNoticesANodeThatWentDownBeforeItsCall"},
	},

	// Grace.
	{
		name: "no-grace",
		bug:  "a waiter starts as soon as a majority is back, while the previous holder may still run",
		edits: []edit{{
			file: "redlock.go",
			old:  "votes, start = a.awaitGrace(key, votes, start)",
			new:  "",
		}},
		trial: trial{"tests", "TestAWaiterHoldsBackAfterAMajorityWasDown"},
	},
	{
		name: "grace-without-the-stop-margin",
		bug:  "the grace leaves the previous holder time to reconnect, but not to stop",
		edits: []edit{{
			file: "internal/lock/lease/lease.go",
			old:  "min(t.TTL/10, time.Second) + t.Margin",
			new:  "min(t.TTL/10, time.Second)",
		}},
		trial: trial{"tests", "TestTheGraceCoversAnyStopMargin"},
	},
	{
		name: "grace-only-after-a-majority",
		bug:  "a waiter starts beside a holder that one restart has displaced",
		edits: []edit{{
			file: "internal/lock/retry/grace.go",
			old:  "max(nodes.RecoveredAt(since), l.planner.holder.displacedAt)",
			new:  "nodes.RecoveredAt(since)",
		}},
		trial: trial{"tests", "TestAWaiterHoldsBackIfOneRestartHasDisplacedTheHolder"},
	},
}
