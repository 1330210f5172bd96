package mutants

// validityMutants let a lock outlast its keys.
var validityMutants = []mutant{
	{
		name: "elapsed-not-subtracted",
		bug:  "the validity of a new lock begins when its round ends",
		edits: []edit{{
			file: "redlock.go",
			old:  "Validity(a.terms.TTL, now-start,",
			new:  "Validity(a.terms.TTL, 0,",
		}},
		trial: trial{"tests", "TestAnAttemptHasTheValidityOfTheRedlockFormula"},
	},
	{
		name: "drift-added",
		bug:  "the drift allowance lengthens the validity of a new lock",
		edits: []edit{{
			file: "validity.go",
			old:  "left := ttl - drift",
			new:  "left := ttl + drift",
		}},
		trial: trial{"tests", "TestAnAttemptHasTheValidityOfTheRedlockFormula"},
	},
	{
		name: "fixed-drift-ignored",
		bug:  "the drift allowance omits Drift.Fixed",
		edits: []edit{{
			file: "validity.go",
			old:  "return time.Duration(part) + d.Fixed, nil",
			new:  "return time.Duration(part), nil",
		}},
		trial: trial{"tests", "TestAnAttemptHasTheValidityOfTheRedlockFormula"},
	},
	{
		name: "drift-of-a-call-stays",
		bug:  "one call's drift, which may be smaller, applies to all later calls",
		edits: []edit{{
			file: "options.go",
			old:  "drift := *o.Drift\n\tc.Drift = &drift\n\tfor _, change",
			new:  "for _, change",
		}},
		trial: trial{"tests", "TestTheDriftOfACallDoesNotAffectLaterCalls"},
	},
	{
		name: "granted-too-late",
		bug:  "an attempt that has used up its validity still returns a lock",
		edits: []edit{{
			file: "redlock.go",
			old:  "if votes.Won && err == nil && validity > a.terms.Margin {",
			new:  "if votes.Won && err == nil {",
		}},
		trial: trial{"tests", "TestAnAttemptFailsIfItsQuorumRepliesTooLate"},
	},
	{
		name: "ttl-in-whole-seconds",
		bug:  "the nodes get a shorter TTL than the client uses for the validity",
		edits: []edit{{
			file: "internal/lock/lockkey/tracker.go",
			old:  "TTL: ttl}",
			new:  "TTL: min(ttl, max(ttl.Truncate(time.Second), time.Second))}",
		}},
		trial: trial{"tests", "TestATTLIsRoundedDownAndCountsAsSent"},
	},
	{
		name: "wall-clock",
		bug:  "the validity is measured with the wall clock",
		edits: []edit{{
			file: "internal/lock/nodeset/set.go",
			old:  "return s.Clock.Now() - s.origin",
			new:  "return time.Duration(clock.WallOf(s.Clock).UnixNano())",
		}},
		trial: trial{"tests", "TestAStepOfTheWallClockDoesNotChangeTheValidity"},
	},
	{
		name: "start-after-the-sends",
		bug:  "the validity begins after the requests are sent",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "return k.nodes().Now()",
			new:  "k.handoff = k.sendSet()\nreturn k.nodes().Now()",
		}},
		trial: trial{"tests", "TestALockCountsFromBeforeItsFirstRequest"},
	},
	{
		name: "start-of-the-second-fencing-round",
		bug:  "the validity begins with the last round of an attempt, not with the round that set the key",
		edits: []edit{{
			file: "redlock.go",
			old:  "votes := key.Set(a.ctx)",
			new:  "votes := key.Set(a.ctx)\nstart = votes.Start()",
		}, {
			file: "internal/lock/lockkey/set.go",
			old:  "// SkipSuspects makes",
			new:  "func (r Result) Start() time.Duration { return r.round.start }\n\n// SkipSuspects makes",
		}},
		trial: trial{"tests", "TestDifferentFencingTokensCauseASecondRound"},
	},
	{
		name: "handoff-starts-at-the-wakeup",
		bug:  "after a handoff, the validity begins when the caller wakes, not before the writes",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "if k.handoff != nil {",
			new:  "if k.handoff != nil && k.early {",
		}},
		trial: trial{"tests", "TestAHandoffCountsFromBeforeTheRelease"},
	},
	{
		name: "early-attempt-starts-after-its-rounds",
		bug:  "the validity of an early attempt begins when its rounds have ended",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "if k.handoff != nil {",
			new:  "if k.handoff != nil && !k.early {",
		}},
		trial: trial{"tests", "TestAnEarlyLockIsValidFromBeforeItsLastRound"},
	},
	{
		name: "early-key-is-not-renewed",
		bug:  "a key from an earlier round of an early attempt votes without a new TTL",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "r.requests[i].Command = &swap",
			new:  "r.requests[i].Command = &swap\nif k.handoff != nil && k.handoff.state.Yes().Has(i) {\n\tr.requests[i].Command = new(k.tracker.checkCommand())\n}",
		}},
		trial: trial{"tests", "TestAnEarlyLockIsValidFromBeforeItsLastRound"},
	},

	// Extensions.
	{
		name: "extension-without-drift",
		bug:  "an extended lock has no drift allowance",
		edits: []edit{{
			file: "internal/lock/lease/lease.go",
			old:  "end := start + t.TTL - t.Drift",
			new:  "end := start + t.TTL",
		}},
		trial: trial{"internal/lock/lease", "TestExtendNeverMovesADeadlineBackward"},
	},
	{
		name: "extension-starts-at-its-end",
		bug:  "the validity of an extended lock begins when the round ends",
		edits: []edit{{
			file: "extend.go",
			old:  "l.prolong(terms, start, now)",
			new:  "l.prolong(terms, now, now)",
		}},
		trial: trial{"tests", "TestAnExtensionCountsFromItsStartAndDoesNotWaitForSlowNodes"},
	},
	{
		name: "extension-before-its-votes",
		bug:  "an extension prolongs the lock before the nodes reply, even if it then fails",
		edits: []edit{{
			file: "extend.go",
			old:  "extension := l.key.Extend(terms, timeout)",
			new:  "l.prolong(terms, start, start)\nextension := l.key.Extend(terms, timeout)",
		}},
		trial: trial{"tests", "TestAFailedManualExtensionLeavesTheLockUnchanged"},
	},
	{
		name: "confirmation-without-drift",
		bug:  "a confirmed key expires before the validity ends on a node with a fast clock",
		edits: []edit{{
			file: "internal/lock/lease/lease.go",
			old:  "(validity + t.Drift + time.Millisecond - 1)",
			new:  "(validity + time.Millisecond - 1)",
		}},
		trial: trial{"tests", "TestAConfirmationAllowsForTheDriftOfTheNewMaster"},
	},
	{
		name: "repair-too-short",
		bug:  "a short extension repairs a node with a key that expires before the lock",
		edits: []edit{{
			file: "extend.go",
			old:  "extension.Repair(l.repairTerms(terms, start))",
			new:  "extension.Repair(terms)",
		}},
		trial: trial{"tests", "TestAShortExtensionRepairsANodeForTheRestOfTheLock"},
	},
}
