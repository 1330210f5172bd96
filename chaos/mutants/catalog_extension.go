package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in Extend, in the client and on the nodes.
var extensionMutants = []Mutant{
	{
		Name: "end-moved-before-the-answers", Breaks: "an extension moves the lock's expiry before the nodes reply, and does not restore it on failure",
		Edits:  []Edit{{"Lock.extendOnNodes", "extension :=", "l.prolong(terms, hit(l.now()), 0)\nextension :="}},
		Trials: simulated("long-work"), Killers: []string{check.CheckOverlap, check.CheckLoss},
	},
	{
		Name: "late-answers-revive", Breaks: "extension replies that arrive after the lock was lost make it held again",
		Edits: []Edit{
			{"Lock.extendOnNodes", "l.check(now); err != nil", "l.check(now); err != nil && found.Verdict != lockkey.Held"},
			{"Lock.prolong", "if l.reason == nil {", "if l.reason == nil || hit(true) {\nl.reason = nil"},
		},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "shorter-extension-moves-back", Breaks: "an extension with a TTL below the remaining validity shortens the lock",
		Edits:  []Edit{{"lease.State.Extend", "end <= s.End", "end < s.End && hit(false)"}},
		Trials: simulated("shorter"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "extension-never-succeeds", Breaks: "an extension fails although a quorum confirmed it",
		Edits:  []Edit{{"Lock.extendOnNodes", "found.Verdict != lockkey.Held", "found.Verdict != lockkey.Held || hit(true)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "failed-extension-gives-up", Breaks: "an extension that reaches no quorum ends a lock that is still valid",
		Edits:  []Edit{{"Lock.extendFailed", "found.Verdict == lockkey.Lost", "found.Verdict == lockkey.Lost || hit(true)"}},
		Trials: byTestIn(harnessTests, "TestOurClientRetainsItsLock"), Killers: []string{killTest},
	},
	{
		Name: "extension-creates", Breaks: "an extension creates a missing key, even after the release",
		Edits: []Edit{{
			"redlocktest/node.go", "case maySet(c, found.value, ok):", "case maySet(c, found.value, ok) || c.Op == node.OpExtend && !ok && hit(true):",
		}},
		Trials: simulated("orphans", "late-sets"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "extension-shortens-the-key", Breaks: "an extension with a TTL below the remaining validity shortens the key's TTL, but not the lock's validity",
		Edits: []Edit{
			{
				"internal/redis/redisnode/lua/extend.lua", "	local result = 2\n",
				"	local result = 2\n	if redis.call('PTTL', KEYS[1]) > tonumber(ARGV[2]) then\n		redis.call('PEXPIRE', KEYS[1], ARGV[2])\n		return 4\n	end\n",
			},
			acceptReply4,
		},
		Trials: onWire("shorter"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "missing-key-extended", Breaks: "a node's reply that the key is missing counts as a vote for the extension",
		Edits: []Edit{
			{"redisnode.answerOf", "{Vote: node.VoteAbsent}", "{Vote: hit(node.VoteYes)}"},
		},
		Trials: onWire("long-work", "restart-late"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "late-yes-of-the-last-extension", Breaks: "a late reply to one extension counts as a vote for the next, which may have a longer TTL",
		Edits: []Edit{{
			"Token.record", "if e.Settled {",
			"if next := s.next; next != nil && next != r && r.Goal == Check && a.Vote == node.VoteYes {\nnext.count(hit(a))\nout = next.advance(out)\n}\nif e.Settled {",
		}},
		Trials: byTest("TestALateYesCountsForItsOwnExtensionOnly"), Killers: []string{killTest},
	},
	{
		Name: "turn-kept", Breaks: "an extension whose context ends blocks all later extensions of the lock",
		Edits: []Edit{
			{"redlock.Lock.Extend", "defer l.leaveExtenders()", ""},
			{"redlock.Lock.Extend", "<-semaphore }", "if ctx.Err() == nil || hit(false) { <-semaphore } }"},
		},
		Trials: simulated("calls"), Killers: []string{killLeak, check.CheckLoss, check.CheckUpkeep},
	},
	{
		Name: "old-clock-reading", Breaks: "the expiry check after an extension uses the extension's start time instead of the current time",
		Edits:  []Edit{{"Lock.extendOnNodes", "l.check(now)", "l.check(hit(start))"}},
		Trials: byTest("TestLateTimersDoNotDelayTheEndOfALock"), Killers: []string{killTest},
	},
}
