package mutants

// fenceMutants let a later holder get a fencing token that is not greater than an earlier token.
var fenceMutants = []mutant{
	{
		name: "fence-counter-stays",
		bug:  "a node issues its counter's value again",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/acquire.lua",
			old:  "(redis.call('HGET', KEYS[2], ARGV[3]) or 0) + 1",
			new:  "tonumber(redis.call('HGET', KEYS[2], ARGV[3]) or 0)",
		}},
		trial: trial{"internal/redis/redisnode", "TestNodeConforms"},
	},
	{
		name: "fence-counter-expires",
		bug:  "the fencing counters expire with a lock's key",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/acquire.lua",
			old:  "return number",
			new:  "redis.call('PEXPIRE', KEYS[2], ARGV[2])\nreturn number",
		}},
		trial: trial{"internal/redis/redisnode", "TestFencingCountersDoNotExpire"},
	},
	{
		name: "fence-without-the-key",
		bug:  "a node without the lock's key issues a token in the second round",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/number.lua",
			old:  "if found ~= ARGV[1] then",
			new:  "if found and found ~= ARGV[1] then",
		}},
		trial: trial{"internal/redis/redisnode", "TestNodeConforms"},
	},
	{
		name: "fence-is-the-greatest",
		bug:  "the token is the greatest that any node has issued, without the agreement of a quorum",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "fence := agreed(issued, nodes.Quorum)",
			new:  "fence := slices.Max(issued)",
		}},
		trial: trial{"tests", "TestDifferentFencingTokensCauseASecondRound"},
	},
	{
		name: "fence-without-a-quorum",
		bug:  "a token needs the agreement of one node fewer than a quorum",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "same >= need",
			new:  "same >= need-1",
		}},
		trial: trial{"internal/lock/lockkey", "TestAQuorumMustIssueTheSameFence"},
	},
	{
		name: "fence-of-another-counter",
		bug:  "the second round uses the first counter for every lock",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "r.broadcast(false)",
			new:  "r.command.Stripe = 0\nr.broadcast(false)",
		}},
		trial: trial{"tests", "TestTheSecondFencingRoundFollowsTheSetOnEachNode"},
	},
	{
		name: "fence-not-spread",
		bug:  "a new token is not sent to the nodes whose counters are behind",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "if fence > proposed {",
			new:  "if fence < proposed {",
		}},
		trial: trial{"tests", "TestAFenceAboveTheProposedValueIsSpreadToAllNodes"},
	},
	{
		name: "fence-not-extended",
		bug:  "an extension does not raise a node's counter to the lock's token",
		edits: []edit{{
			file: "internal/lock/lockkey/extend.go",
			old:  "t.fencedCommand(node.OpExtend, terms.TTL, k.fence)",
			new:  "t.command(node.OpExtend, terms.TTL)",
		}},
		trial: trial{"tests", "TestExtensionsRaiseTheCountersToTheFence"},
	},
	{
		name: "fence-not-repaired",
		bug:  "a repair does not raise a node's counter to the lock's token",
		edits: []edit{{
			file: "internal/lock/lockkey/extend.go",
			old:  "x.tracker.fencedCommand(node.OpHeal, terms.TTL, x.key.fence)",
			new:  "x.tracker.command(node.OpHeal, terms.TTL)",
		}},
		trial: trial{"tests", "TestExtensionsRaiseTheCountersToTheFence"},
	},
	{
		name: "fence-without-the-clock",
		bug:  "the proposed token does not depend on the wall clock, so tokens restart if the counters are lost",
		edits: []edit{{
			file: "internal/lock/lockkey/fence.go",
			old:  "now := wallMicros(c)",
			new:  "var now int64",
		}},
		trial: trial{"tests", "TestFencesGrowWithTheClockWhereAllCountersAreLost"},
	},
	{
		name: "fence-from-the-start-of-the-wait",
		bug:  "a waiter proposes the time at which it joined the queue",
		edits: []edit{{
			file: "internal/lock/lockkey/enqueue.go",
			old:  "if t.queueTTL == 0 {",
			new:  "if t.queueTTL == 0 {\nk.fence = t.env.bounds.next(k.nodes().Clock)",
		}, {
			file: "internal/lock/lockkey/set.go",
			old:  `if env.Counters != "" {`,
			new:  `if env.Counters != "" && k.fence == 0 {`,
		}},
		trial: trial{"tests", "TestAWaitersFenceUsesTheTimeOfTheGrant"},
	},
}
