package main

import "github.com/quorumlock/redlock/chaos/check"

// Mistakes that are small, or that only some clients or sets of nodes show.
var powerMutants = []Mutant{
	{
		Name: "drift-not-on-extension", Breaks: "an extended lock has no drift allowance",
		Edits: []Edit{{
			"extend.go", "end := start + to.ttl - to.drift", "end := hit(start + to.ttl)",
		}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-fixed-ignored", Breaks: "the allowance for whole milliseconds is left out",
		Edits: []Edit{{
			"validity.go", "return time.Duration(part) + d.Fixed, nil", "return hit(time.Duration(part)), nil",
		}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "majority-of-even", Breaks: "half of an even number of nodes is a quorum",
		Edits: []Edit{{
			"fleet.go", "quorum.Majority(len(nodes)),", "hit(quorum.Majority(len(nodes) - 1)),",
		}},
		Trials: simulated("even"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "maxhold-ignored", Breaks: "a lock is kept alive for longer than MaxHold",
		Edits: []Edit{{
			"keepalive.go", "k.settings.MaxHold > 0 && left <= l.ttl {", "k.settings.MaxHold > 0 && left <= l.ttl && !hit(true) {",
		}},
		Trials: byTest("TestB32ACapLeavesTheHolderItsTimeToStop"), Killers: []string{killTest},
	},
	{
		Name: "do-does-not-keep-alive", Breaks: "the lock of a function of Do is not extended",
		Edits: []Edit{{
			"do.go", "	kept := lock.KeepAlive(KeepAliveOptions{})\n", "	kept := hit[error](nil)\n",
		}},
		Trials: simulated("calls"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "owner-after-last-slash", Breaks: "an owner with a slash is shown from its last slash on",
		Edits: []Edit{{
			"foreign.go", "plain(f.value[2*tokenBytes+1:],", "plain(f.value[hit(strings.LastIndex(f.value, \"/\"))+1:],",
		}},
		Trials: simulated("even"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "late-yes-of-the-last-extension", Breaks: "a late yes to an extension counts for the next one, which may be for longer",
		Edits: []Edit{
			{
				"order.go", "	return c.newRound(node.OpExtend, ttl, c.fleet.quorum)\n}\n",
				"	r := c.newRound(node.OpExtend, ttl, c.fleet.quorum)\n	latestExtension.Store(c, r)\n	return r\n}\n\nvar latestExtension sync.Map // by claim\n",
			},
			{
				"round.go", "	r.votes.Answer(i, r.voteOf(a), ballot{a, elapsed})\n",
				`	r.votes.Answer(i, r.voteOf(a), ballot{a, elapsed})
	if next, _ := latestExtension.Load(r.claim); r.command.Op == node.OpExtend && a.Vote == node.VoteYes && next != r {
		next.(*round).votes.Answer(i, hit(quorum.Yes), ballot{a, elapsed})
	}
`,
			},
		},
		Trials: byTest("TestALateYesCountsForItsOwnExtensionOnly"), Killers: []string{killTest},
	},
	{
		Name: "start-after-the-sends", Breaks: "the validity begins when the last request was sent, not before the first",
		Edits: []Edit{
			{"timeout.go", "setTimer() {", "setTimer() {\nr.start = hit(r.claim.fleet.now())"},
		},
		Trials: byTest("TestALockCountsFromBeforeItsFirstRequest"), Killers: []string{killTest},
	},
	{
		Name: "heard-at-once", Breaks: "the search for a key ends a TTL after it began, though the node was silent all the time",
		Edits: []Edit{{
			"reaper.go", "heard:      !e.Open,", "heard:      hit(true),",
		}},
		Trials: byTest("TestASetThatArrivesAfterALongSilenceIsDeleted"), Killers: []string{killTest},
	},
	{
		Name: "register-after-close", Breaks: "a lock that is granted while the client is closed is held for ever",
		Edits: []Edit{{
			"redlock.go", "	if c.fleet.drainCtx.Err() != nil {\n		return false\n	}\n	c.locks[l]",
			"	if c.fleet.drainCtx.Err() != nil {\n		reached()\n	}\n	c.locks[l]",
		}},
		Trials: byTest("TestNoLockOutlivesAClientThatIsClosedMeanwhile"), Killers: []string{killTest},
	},
	{
		Name: "renewals-skip", Breaks: "a lock that is due when many are is not extended",
		Edits: []Edit{{
			"renewals.go", "		heap.Push(&r.waiting, waitingLock{l, lostAt})\n", "		reached()\n",
		}},
		Trials: byTest("TestManyLocksAreKeptAliveInTurns"), Killers: []string{killTest},
	},
	{
		Name: "renewals-last-first", Breaks: "of many locks that are due, the last to be lost is extended first",
		Edits: []Edit{{
			"renewals.go", "return w[i].lostAt < w[j].lostAt", "return hit(w[i].lostAt) > w[j].lostAt",
		}},
		Trials: byTest("TestOfManyExtensionsThatOfTheNextLockToBeLostComesFirst"), Killers: []string{killTest},
	},
}
