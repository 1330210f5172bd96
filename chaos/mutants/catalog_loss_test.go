package mutants

// lossMutants tell a holder too late, or never, that its lock has ended.
var lossMutants = []mutant{
	{
		name: "timer-only-tracks",
		bug:  "the lock's timer does not fire when the lock ends",
		edits: []edit{{
			file: "lock.go",
			old:  "at := min(l.lease.LostAt, l.trackAt)",
			new:  "at := l.trackAt",
		}},
		trial: trial{"tests", "TestALockContextEndsWithItsParentOrWithTheLock"},
	},
	{
		name: "err-relies-on-the-timer",
		bug:  "Err does not read the clock",
		edits: []edit{{
			file: "lock.go",
			old:  "return l.check(l.now())",
			new:  "l.mu.Lock()\ndefer l.mu.Unlock()\nreturn l.reason",
		}},
		trial: trial{"tests", "TestLateTimersDoNotDelayTheEndOfALock"},
	},
	{
		name: "late-votes-revive-the-lock",
		bug:  "an extension that is confirmed after the lock has ended makes it held again",
		edits: []edit{{
			file: "extend.go",
			old:  "if err := l.check(now); err != nil {",
			new:  "if err := l.check(start); err != nil {",
		}},
		trial: trial{"tests", "TestLateTimersDoNotDelayTheEndOfALock"},
	},
	{
		name: "extension-forgets-the-stop-margin",
		bug:  "an extended lock counts as held until it expires",
		edits: []edit{{
			file: "internal/lock/lease/lease.go",
			old:  "max(s.LostAt, end-t.Margin)",
			new:  "end",
		}},
		trial: trial{"internal/lock/lease", "TestExtendNeverMovesADeadlineBackward"},
	},
	{
		name: "release-hides-a-loss",
		bug:  "Release returns nil although the nodes had lost the key",
		edits: []edit{{
			file: "release.go",
			old:  "case late == nil && found.Verdict == lockkey.Held:",
			new:  "case late == nil && found.Verdict != lockkey.Unknown:",
		}},
		trial: trial{"tests", "TestReleaseDetectsALossFromTheNodesThatGrantedTheLock"},
	},
	{
		name: "release-forgets-a-denial",
		bug:  "Release returns nil although an extension had found the lock lost",
		edits: []edit{{
			file: "release.go",
			old:  "case l.denied:\n\t\treturn errDenied",
			new:  "",
		}},
		trial: trial{"tests", "TestReleaseReportsALossThatAnExtensionDetected"},
	},
	{
		name: "set-keeps-a-lost-name",
		bug:  "a name of a set that was lost during the wait still counts as held",
		edits: []edit{{
			file: "lockset.go",
			old:  "return !p.isDelayed() && p.lock.Err() != nil",
			new:  "return !p.isDelayed() && p.lock == nil",
		}},
		trial: trial{"tests", "TestANameLostDuringTheWaitIsAcquiredAgain"},
	},

	// Tracking.
	{
		name: "report-ignored",
		bug:  "a holder ignores a node's report that its key has changed",
		edits: []edit{{
			file: "internal/lock/lockkey/doubt.go",
			old:  "t.mu.Unlock()\n\n\tt.env.Hooks.Changed(t.value)",
			new:  "t.mu.Unlock()",
		}},
		trial: trial{"tests", "TestAReportedLossOfTheOnlyKeyEndsTheLock"},
	},
	{
		name: "tracking-never-starts",
		bug:  "a holder does not ask the nodes to report changes to its key",
		edits: []edit{{
			file: "lock.go",
			old:  "l.key.Track()",
			new:  "",
		}},
		trial: trial{"tests", "TestALockIsTrackedHoweverItWasAcquired"},
	},
	{
		name: "report-taken-for-an-echo",
		bug:  "a report that arrives just before a failed extension's reply is ignored",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_watches.go",
			old:  "case c.pushed:",
			new:  "case c.pushed && vote.Denies():",
		}},
		trial: trial{"tests", "TestALossAroundAnExtensionIsNotTakenForItsEcho"},
	},
	{
		name: "crash-pauses-the-tracking",
		bug:  "a crash counts as a refusal of tracking, which then pauses for a minute",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_tracking.go",
			old:  "if p.conn == latest {\n\t\tp.until = time.Time{}\n\t}",
			new:  "",
		}},
		trial: trial{"tests", "TestACrashDuringTheFirstRequestForTrackingIsNoRefusal"},
	},
	{
		name: "outage-resumes-refused-tracking",
		bug:  "any failed dial ends the pause in tracking, so a proxy hangs up on the next confirmation",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_tracking.go",
			old:  "if p.conn == latest {\n\t\tp.until = time.Time{}\n\t}",
			new:  "p.until = time.Time{}",
		}},
		trial: trial{"tests", "TestAHolderNoticesAnEmptyRestartAtOnceAfterARefusal"},
	},

	// A node that regains the key must not hide a rival that has run meanwhile.
	{
		name: "repair-without-a-quorum",
		bug:  "an extension repairs the nodes before a quorum has confirmed the key",
		edits: []edit{{
			file: "extend.go",
			old:  "found := extension.Wait(ctx)",
			new:  "extension.Repair(terms)\nfound := extension.Wait(ctx)",
		}},
		trial: trial{"tests", "TestAnExtensionNeverBringsALostLockBack"},
	},
	{
		name: "extension-trusts-a-repair",
		bug:  "an unproven node does not count toward a loss in an extension",
		edits: []edit{{
			file: "internal/lock/roundstate/decision.go",
			old:  "r.no | r.awaitingRepair | r.token.Unproven()",
			new:  "r.no | r.awaitingRepair",
		}},
		trial: trial{"tests", "TestAnExtensionAfterARepairReportsAHiddenRival"},
	},
	{
		name: "release-trusts-a-repair",
		bug:  "an unproven node does not count toward a loss in a release",
		edits: []edit{{
			file: "internal/lock/roundstate/token.go",
			old:  "!s.Missed() && !t.Unproven().Has(i) &&",
			new:  "!s.Missed() &&",
		}},
		trial: trial{"tests", "TestAReleaseAfterARepairReportsAHiddenRival"},
	},
	{
		name: "grant-is-trusted",
		bug:  "a node that gets the key from its queue is not unproven",
		edits: []edit{{
			file: "internal/lock/ledger/ledger.go",
			old:  "return e.key == lost || e.key == requested && e.queued && e.open == 0",
			new:  "return e.key == lost",
		}},
		trial: trial{"tests", "TestAReservationHidesNoRival"},
	},
	{
		name: "returned-key-is-trusted",
		bug:  "a node that has the key again after denying it is not unproven",
		edits: []edit{{
			file: "internal/lock/ledger/ledger.go",
			old:  "return e.key == lost || e.key == requested",
			new:  "return e.key == requested",
		}},
		trial: trial{"tests", "TestAKeyThatReturnsFromASnapshotAfterItsDenialHidesNoRival"},
	},
	{
		name: "failure-proves-a-repair",
		bug:  "a node that fails to answer counts toward the quorum that proves a repair",
		edits: []edit{{
			file: "internal/lock/roundstate/proof.go",
			old:  "case a.Vote != node.VoteYes:",
			new:  "case a.Vote.Denies(), a.Vote.Failed() && r.Goal != Check:",
		}},
		trial: trial{"tests", "TestANodeThatDoesNotAnswerProvesNoRepair"},
	},
}
