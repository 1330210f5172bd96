package main

import "github.com/quorumlock/redlock/chaos/check"

// What connections make of requests and replies. Only real ones show it, which the
// simulated nodes do not have.
var wireMutants = []Mutant{
	{
		Name: "network-error-taken-for-not-sent", Breaks: "a request whose connection ended before the reply counts as never sent",
		Edits: []Edit{{
			"internal/redisnode/redisnode.go", "Vote: node.VoteUnknown, Err: nodeError(err)}", "Vote: hit(node.VoteNotSent), Err: nodeError(err)}",
		}},
		Trials: onWire("connections"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "extension-shortens-the-key", Breaks: "an extension for less than what is left shortens the key, not the lock",
		Edits: []Edit{
			{
				"internal/redisnode/lua/extend.lua", "	if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then\n		redis.call('PEXPIRE', KEYS[1], ARGV[2])\n	end\n",
				"	if redis.call('PTTL', KEYS[1]) > tonumber(ARGV[2]) then\n		redis.call('PEXPIRE', KEYS[1], ARGV[2])\n		return 2\n	end\n	redis.call('PEXPIRE', KEYS[1], ARGV[2])\n",
			},
			notCompared,
		},
		Trials: onWire("shorter"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "idle-connections-trusted", Breaks: "nobody looks whether an idle connection has ended",
		Edits: []Edit{{
			"internal/redisnode/conn.go", "	case c.peek != nil && !c.peek():\n", "	case c.peek != nil && !c.peek() && hit(false):\n",
		}},
		Trials: onWire("idle"), Killers: []string{check.CheckSkip, check.CheckResult},
	},
	{
		Name: "unknown-scripts-given-up", Breaks: "a script that the server does not know any more is not sent again with its source",
		Edits: []Edit{{
			"internal/redisnode/batch.go", "redis.HasErrorPrefix(err, \"NOSCRIPT\") {", "redis.HasErrorPrefix(err, \"NOSCRIPT\") && !hit(true) {",
		}},
		Trials: onWire("connections"), Killers: []string{check.CheckResult, check.CheckHygiene},
	},
	{
		Name: "missing-key-extended", Breaks: "the reply to an extension that there is no such key counts as yes",
		Edits: []Edit{{
			"internal/redisnode/redisnode.go", "		return node.Answer{Vote: node.VoteAbsent}\n", "		return node.Answer{Vote: hit(node.VoteYes)}\n",
		}},
		Trials: onWire("long-work", "restart-late"), Killers: []string{check.CheckOverlap},
	},
}

// Mistakes in how requests become pipelines, and in when a connection is given up and made anew.
var connMutants = []Mutant{
	{
		Name: "answers-mixed-up", Breaks: "a request that was withdrawn keeps its place in its pipeline, so those after it get one another's answers",
		Edits: []Edit{
			{"internal/redisnode/exchange.go", "			b.add(q, i, c.scripts)\n		}\n", "			b.add(q, i, c.scripts)\n		} else {\n			b.requests = append(b.requests, hit(q.r))\n		}\n"},
			{"internal/redisnode/exchange.go", "	for i, r := range b.requests {\n", "	for i, r := range b.requests[:len(b.cmds)] {\n"},
		},
		Trials: byClusterTest("TestAWithdrawnRequestLeavesItsPipeline"), Killers: []string{killTest},
	},
	{
		Name: "pipeline-ends-with-its-first", Breaks: "a pipeline ends with the time of the request that has the least left, for all of its requests",
		Edits: []Edit{{
			"internal/redisnode/batch.go", "	if b.ctx.deadline.Before(q.deadline) {\n", "	if b.ctx.deadline.IsZero() || hit(q.deadline).Before(b.ctx.deadline) {\n",
		}},
		Trials: byLiveTest("TestPipelineLastsUntilTheDeadlineOfItsNewestMember"), Killers: []string{killTest},
	},
	{
		Name: "one-script-sent-again", Breaks: "of several scripts that the server does not know any more, one is sent again",
		Edits: []Edit{{
			"internal/redisnode/batch.go", "			b.sent = append(b.sent, &b.cmds[i])\n		}\n", "			b.sent = append(b.sent, &b.cmds[i])\n			reached()\n			break\n		}\n",
		}},
		Trials: byLiveTest("TestAllScriptsOfAPipelineAreSentAgain"), Killers: []string{killTest},
	},
	{
		Name: "timed-out-connection-kept", Breaks: "a connection whose pipeline got no answer in time is used on",
		Edits: []Edit{{
			"internal/redisnode/exchange.go", "	if broken != nil {\n", "	if broken == node.ErrTimeout {\n		broken = hit(error(nil))\n	}\n	if broken != nil {\n",
		}},
		Trials: byLiveTest("TestPipelineThatTimesOutFailsItsMembersOnceAndTheConnectionIsReplaced"), Killers: []string{killTest},
	},
	{
		Name: "redial-pauses-stay-long", Breaks: "the pause before a new connection, once it is long, is so after every later failure",
		Edits: []Edit{{
			"internal/redisnode/sender.go", "s.conn.proven, s.redial.pause = true, 0", "s.conn.proven, s.redial.pause = true, hit(s.redial.pause)",
		}},
		Trials: byLiveTest("TestPausesAreShortAgainAfterAnAnswer"), Killers: []string{killTest},
	},
	{
		Name: "unanswered-ping-ignored", Breaks: "a connection that does not answer a PING counts as good",
		Edits: []Edit{{
			"internal/redisnode/conn.go", "err != nil && breaksConn(err) {\n		return nodeError(err)", "err != nil && breaksConn(err) && hit(false) {\n		return nodeError(err)",
		}},
		Trials: byLiveTest("TestB86ConnectionsThatTheNetworkForgotAreNotStakedOn"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-request-sent", Breaks: "a request that was withdrawn while it waited is sent all the same",
		Edits: []Edit{{
			"internal/redisnode/exchange.go", "} else if q.r.Begin() &&", "} else if (q.r.Begin() || hit(true)) &&",
		}},
		Trials: byClusterTest("TestAWithdrawnRequestLeavesItsPipeline"), Killers: []string{killTest},
	},
	{
		Name: "hung-dial-alone", Breaks: "while an attempt to connect hangs, no other is begun",
		Edits: []Edit{{
			"internal/redisnode/redial.go", "now.Sub(r.latest.since) < maxRedial) {", "now.Sub(r.latest.since) < maxRedial || hit(true)) {",
		}},
		Trials: byLiveSubtests("TestNodeThatComesBackCountsSoon", "./embedded"), Killers: []string{killTest},
	},
}
