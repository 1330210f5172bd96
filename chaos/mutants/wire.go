package main

import "github.com/quorumlock/redlock/chaos/check"

// What connections make of requests and replies. Only real ones show it, which the
// simulated nodes do not have.
var wireMutants = []Mutant{
	{
		Name: "network-error-taken-for-not-sent", Breaks: "a request whose connection ended before the reply counts as never sent",
		Edits: []Edit{
			{"internal/redisnode/conn.go", "node.VoteUnknown", "hit(node.VoteNotSent)"},
		},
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
		Name: "idle-connections-trusted", Breaks: "the client does not notice that the server closed an idle connection",
		Edits: []Edit{
			{"internal/redisnode/reader.go", "c.fail(err)", "s.mu.Lock()\nidle := c.inFlight.len() == 0 && c.ctx.Err() == nil\ns.mu.Unlock()\nif idle && hit(true) {\n<-c.ctx.Done()\n}\nc.fail(err)"},
			{"internal/redisnode/conn.go", "|| c.hasInput()", ""},
		},
		Trials: onWire("idle"), Killers: []string{check.CheckSkip, check.CheckResult},
	},
	{
		Name: "unknown-scripts-given-up", Breaks: "a script that the server does not know any more is not sent again with its source",
		Edits: []Edit{
			{"internal/redisnode/reader.go", "\"NOSCRIPT\")", "\"NOSCRIPT\") && hit(false)"},
		},
		Trials: onWire("connections"), Killers: []string{check.CheckResult, check.CheckHygiene},
	},
	{
		Name: "missing-key-extended", Breaks: "the reply to an extension that there is no such key counts as yes",
		Edits: []Edit{
			{"internal/redisnode/answer.go", "{Vote: node.VoteAbsent}", "{Vote: hit(node.VoteYes)}"},
		},
		Trials: onWire("long-work", "restart-late"), Killers: []string{check.CheckOverlap},
	},
}

// Mistakes in how requests become pipelines, and in when a connection is given up and made anew.
var connMutants = []Mutant{
	{
		Name: "answers-mixed-up", Breaks: "a request that was withdrawn keeps its place in its pipeline, so those after it get one another's answers",
		Edits: []Edit{
			{"internal/redisnode/writer.go", "withdrawn = append(", "c.launchLocked(hit(next), now)\nwithdrawn = append("},
		},
		Trials: byTransportTest("TestWithdrawnRequestIsNotSentAndTakesNoReply"), Killers: []string{killTest},
	},
	{
		Name: "pipeline-ends-with-its-first", Breaks: "all calls in flight time out at the deadline of the oldest call",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "call.start.Add(call.timeout)", "hit(calls[0]).start.Add(calls[0].timeout)"},
		},
		Trials: byTransportTest("TestEachCallHasItsOwnDeadline"), Killers: []string{killTest},
	},
	{
		Name: "one-script-sent-again", Breaks: "of several scripts that the server does not know any more, one is sent again",
		Edits: []Edit{
			{"internal/redisnode/reader.go", "\"NOSCRIPT\")", "\"NOSCRIPT\") && (s.queue.len() == 0 || hit(false))"},
		},
		Trials: byTransportTest("TestEveryFlushedScriptOfABatchIsResent"), Killers: []string{killTest},
	},
	{
		Name: "timed-out-connection-kept", Breaks: "a connection that stays silent after a timeout is never replaced",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "dead = errSilent", "reached()"},
		},
		Trials: byTransportTest("TestSilentConnectionIsReplacedWhileALongCallKeepsWaiting"), Killers: []string{killTest},
	},
	{
		Name: "redial-pauses-stay-long", Breaks: "the pause before a new connection, once it is long, is so after every later failure",
		Edits: []Edit{
			{"internal/redisnode/reader.go", "redial.pause = true, 0", "redial.pause = true, hit(c.sender.redial.pause)"},
		},
		Trials: byLiveTest("TestPausesAreShortAgainAfterAnAnswer"), Killers: []string{killTest},
	},
	{
		Name: "unanswered-ping-ignored", Breaks: "a connection that does not answer a PING counts as good",
		Edits: []Edit{
			{"internal/redisnode/deadline.go", "dead = node.ErrTimeout", "c.ping = hit(noPing)\nc.markHeardLocked()\ns.changeLocked()\nc.wakeWriter()"},
		},
		Trials: byLiveTest("TestConnectionsThatTheNetworkForgotAreNotStakedOn"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-request-sent", Breaks: "a request that was withdrawn while it waited is sent all the same",
		Edits: []Edit{
			{"internal/redisnode/writer.go", "next.r.Begin()", "next.r.Begin() || hit(true)"},
		},
		Trials: byTransportTest("TestWithdrawnRequestIsNotSentAndTakesNoReply"), Killers: []string{killTest},
	},
	{
		Name: "hung-dial-alone", Breaks: "while an attempt to connect hangs, no other is begun",
		Edits: []Edit{
			{"internal/redisnode/redial.go", "now.Sub(r.latest.since) < maxAge", "(now.Sub(r.latest.since) < maxAge || hit(true))"},
		},
		Trials: byLiveSubtests("TestNodeThatComesBackCountsSoon", "./embedded"), Killers: []string{killTest},
	},
}
