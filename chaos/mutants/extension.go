package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in Extend, in the client and on the nodes.
var extensionMutants = []Mutant{
	{
		Name: "end-moved-before-the-answers", Breaks: "an extension moves the end first, and not back when it fails",
		Edits:  []Edit{{"Lock.extendOnNodes", "extension :=", "l.prolong(terms, hit(l.now()), 0)\nextension :="}},
		Trials: simulated("long-work"), Killers: []string{check.CheckOverlap, check.CheckLoss},
	},
	{
		Name: "late-answers-revive", Breaks: "an extension that is answered after the loss makes the lock held again",
		Edits: []Edit{
			{"Lock.extendOnNodes", "l.check(now); err != nil", "l.check(now); err != nil && found.Verdict != lockkey.Held"},
			{"Lock.prolong", "if l.reason == nil {", "if l.reason == nil || hit(true) {\nl.reason = nil"},
		},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "shorter-extension-moves-back", Breaks: "an extension for less than what is left shortens the lock",
		Edits:  []Edit{{"lease.State.Extend", "end <= s.End", "end < s.End && hit(false)"}},
		Trials: simulated("shorter"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "extension-never-succeeds", Breaks: "an extension to which a quorum agreed fails",
		Edits:  []Edit{{"Lock.extendOnNodes", "found.Verdict != lockkey.Held", "found.Verdict != lockkey.Held || hit(true)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "extension-creates", Breaks: "an extension sets a key that is not there, also after the release",
		Edits: []Edit{{
			"redlocktest/node.go", "case maySet(c, found.value, ok):", "case maySet(c, found.value, ok) || c.Op == node.OpExtend && !ok && hit(true):",
		}},
		Trials: simulated("orphans", "late-sets"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "extension-shortens-the-key", Breaks: "an extension for less than what is left shortens the key, not the lock",
		Edits: []Edit{
			{
				"internal/redisnode/lua/extend.lua", "	if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then\n		redis.call('PEXPIRE', KEYS[1], ARGV[2])\n	end\n",
				"	if redis.call('PTTL', KEYS[1]) > tonumber(ARGV[2]) then\n		redis.call('PEXPIRE', KEYS[1], ARGV[2])\n		return 2\n	end\n	redis.call('PEXPIRE', KEYS[1], ARGV[2])\n",
			},
			acceptReply2,
		},
		Trials: onWire("shorter"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "missing-key-extended", Breaks: "the reply to an extension that there is no such key counts as yes",
		Edits: []Edit{
			{"internal/redisnode/answer.go", "{Vote: node.VoteAbsent}", "{Vote: hit(node.VoteYes)}"},
		},
		Trials: onWire("long-work", "restart-late"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "late-yes-of-the-last-extension", Breaks: "a late yes to an extension counts for the next one, which may be for longer",
		Edits: []Edit{{
			"Token.record", "if e.Settled {",
			"if next := s.current; next != nil && next != r && r.Goal == Check && a.Vote == node.VoteYes {\nnext.count(hit(a))\nout = next.advance(out)\n}\nif e.Settled {",
		}},
		Trials: byTest("TestALateYesCountsForItsOwnExtensionOnly"), Killers: []string{killTest},
	},
	{
		Name: "turn-kept", Breaks: "an extension whose context ends does not let the next one begin",
		Edits: []Edit{
			{"redlock.Lock.Extend", "defer l.leaveExtenders()", ""},
			{"redlock.Lock.Extend", "<-semaphore }", "if ctx.Err() == nil || hit(false) { <-semaphore } }"},
		},
		Trials: simulated("calls"), Killers: []string{killLeak, check.CheckLoss, check.CheckUpkeep},
	},
	{
		Name: "old-clock-reading", Breaks: "whether an extension came too late is judged by the time when it began",
		Edits:  []Edit{{"Lock.extendOnNodes", "l.check(now)", "l.check(hit(start))"}},
		Trials: byTest("TestLateTimersDoNotDelayTheEndOfALock"), Killers: []string{killTest},
	},
}
