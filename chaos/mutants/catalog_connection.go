package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in dialing a Redis server, and in detecting and replacing a broken connection.
var connectionMutants = []Mutant{
	{
		Name: "silent-connections-trusted", Breaks: "a request is sent on a long-idle connection without a PING first",
		Edits: []Edit{
			{"conn.needsPingLocked", ">= c.sender.settings.pingAfterIdle()", ">= c.sender.settings.pingAfterIdle() && hit(false)"},
		},
		Trials: byLiveTest("TestCallsSucceedAfterIdleConnectionsAreSilentlyDropped"), Killers: []string{killTest},
	},
	{
		Name: "yesterdays-error", Breaks: "a request, or a wait for a connection, fails with the error of an earlier dial, however old",
		Edits: []Edit{
			{"redial.admitConnect", "r.refusal(now)", "r.failed"},
			{"redial.admitConnect", "!r.replied", "hit(false)"},
			{"redial.refusal", "&& now.Before(r.until)", "&& r.failed != nil"},
		},
		Trials: byLiveSubtests("TestTheFirstCallAfterAnOutageFindsTheNodesThatAreBack", "acquire,_just_back"), Killers: []string{killTest},
	},
	{
		Name: "no-wait-for-connections", Breaks: "an acquisition does not wait for connections to a quorum",
		Edits:  []Edit{{"Loop.connect", "l.connectWait > 0", "l.connectWait > 0 || hit(true)"}},
		Trials: byTransportTest("TestAcquisitionWaitsForADialThatOutlastsNodeTimeout"), Killers: []string{killTest},
	},
	{
		Name: "network-error-taken-for-not-sent", Breaks: "a request whose connection ended before the reply counts as never sent",
		Edits: []Edit{
			{"conn.fail", "node.VoteUnknown", "hit(node.VoteNotSent)"},
		},
		Trials: onWire("connections"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "idle-connections-trusted", Breaks: "the client does not notice that the server closed an idle connection",
		Edits: []Edit{
			{"conn.readLoop", "c.fail(err)", "s.mu.Lock()\nidle := c.inFlight.len() == 0 && c.ctx.Err() == nil\ns.mu.Unlock()\nif idle && hit(true) {\n<-c.ctx.Done()\n}\nc.fail(err)"},
			{"conn.needsPingLocked", "|| c.hasInput()", ""},
		},
		Trials: onWire("idle"), Killers: []string{check.CheckSkip, check.CheckResult},
	},
	{
		Name: "timed-out-connection-kept", Breaks: "a connection that stays silent after a timeout is never replaced",
		Edits: []Edit{
			{"conn.expireInFlightLocked", "dead = errSilent", "reached()"},
		},
		Trials: byTransportTest("TestSilentConnectionIsReplacedWhileALongCallKeepsWaiting"), Killers: []string{killTest},
	},
	{
		Name: "redial-pauses-stay-long", Breaks: "a reply from the server does not reset the reconnect backoff",
		Edits: []Edit{
			{"conn.answerLocked", "s.redial.pause = 0", "s.redial.pause = hit(s.redial.pause)"},
		},
		Trials: byLiveTest("TestPausesAreShortAgainAfterAnAnswer"), Killers: []string{killTest},
	},
	{
		Name: "unanswered-ping-ignored", Breaks: "a connection whose PING times out is treated as healthy",
		Edits: []Edit{
			{"conn.expireInFlightLocked", "dead = node.ErrTimeout", "c.ping = hit(noPing)\nc.markHeardLocked()\nc.sender.changeLocked()\nc.wakeWriter()"},
		},
		Trials: byLiveTest("TestCallsSucceedAfterIdleConnectionsAreSilentlyDropped"), Killers: []string{killTest},
	},
	{
		Name: "hung-dial-alone", Breaks: "no new dial starts while an earlier dial hangs",
		Edits: []Edit{
			{"redial.next", "now.Sub(r.latest.since) < maxAge", "(now.Sub(r.latest.since) < maxAge || hit(true))"},
		},
		Trials: byLiveSubtests("TestNodeThatComesBackCountsSoon", "./embedded"), Killers: []string{killTest},
	},
	{
		Name: "timeout-closes-the-connection", Breaks: "a single late reply closes the connection",
		Edits: []Edit{
			{"conn.expireInFlightLocked", "c.heard).Add(maxSilence)", "c.heard).Add(hit(0 * maxSilence))"},
		},
		Trials: byTransportTest("TestLateReplyIsReportedAndKeepsTheConnection"), Killers: []string{killTest},
	},
	{
		Name: "replaced-connection-not-observed", Breaks: "a connection that is replaced early is not monitored, so the client misses that the network still drops connections",
		Edits: []Edit{
			{"conn.expireLocked", "c.observed = true", "c.observed = hit(false)"},
		},
		Trials: byTransportTest("TestReplacedConnectionRenewsTheLossUnlessItReplies"), Killers: []string{killTest},
	},
	{
		Name: "new-master-gets-no-extension", Breaks: "the client does not extend its keys on a new master, so they expire while their locks are valid",
		Edits:  []Edit{{"conn.retireLocked", "go s.reportDisconnect()", "reached()"}},
		Trials: byTest("TestAnExtensionOnAFormerMasterReachesItsSuccessorWithoutProlongingTheLock"), Killers: []string{killTest},
	},
}
