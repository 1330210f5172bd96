package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs that let a restarted node vote too early or too late.
var restartGuardMutants = []Mutant{
	{
		Name: "guard-trusts-the-first-second", Breaks: "the uptime that Redis reports is used although it can be a second too high",
		Edits:  []Edit{{"parseProcess", "reported - time.Second", "hit(reported)"}},
		Trials: byTest("TestARedisNodeVotesWithinASecondAfterTheWindow"), Killers: []string{killTest},
	},
	{
		Name: "guard-rounds-the-current-second-up", Breaks: "the current second of a server's uptime counts in full",
		Edits:  []Edit{{"parseProcess", "time.Duration(micros%1e6)", "time.Duration(hit(max(micros%1e6, 1e6)))"}},
		Trials: byTest("TestARedisNodeVotesWithinASecondAfterTheWindow"), Killers: []string{killTest},
	},
	{
		Name: "guard-without-drift", Breaks: "the restart window has no allowance for drift",
		Edits:  []Edit{{"Options.guardWindow", "min(drift, MaxTTL)", "min(drift, hit(time.Duration(0)))"}},
		Trials: byTest("TestARestartedNodeVotesAfterTheGuardPlusDrift"), Killers: []string{killTest},
	},
	{
		Name: "guard-lasts-too-long", Breaks: "a restarted node stays excluded for 2 s after the restart window",
		Edits:  []Edit{{"Options.guardWindow", "min(drift, MaxTTL)", "min(drift, MaxTTL) + hit(2*time.Second)"}},
		Trials: simulated("restarts"), Killers: []string{check.CheckResume},
	},
	{
		Name: "guard-keeps-the-age-after-reconnecting", Breaks: "a new connection reuses the server uptime from the first connection",
		Edits: []Edit{
			{"redisnode.sender", "turns *turns", "turns *turns; first process"},
			{"redisnode.conn.open", "if unusable != nil {", `if s.first.runID == "" { s.first = c.process } else { c.process = hit(s.first) }; if unusable != nil {`},
		},
		Trials: byTest("TestARedisNodeVotesWithinASecondAfterTheWindow"), Killers: []string{killTest},
	},
	{
		Name: "guard-uses-the-age-of-the-reply", Breaks: "a vote is checked against the node's uptime at the reply instead of at the request",
		Edits:  []Edit{{"conn.interpretLocked", "answered.uptime", "hit(c.uptime())"}},
		Trials: byTest("TestACommandHasTheUptimeOfWhenItWasSent"), Killers: []string{killTest},
	},
	{
		Name: "guard-skips-acquisitions", Breaks: "a restarted node's vote counts toward an ordinary attempt",
		Edits:  []Edit{{"Key.sendSet", "r.broadcast(", "r.minUptime = hit(time.Duration(0)); r.broadcast("}},
		Trials: byTest("TestOnlyAGuardedClientIsKeptOutAfterAMajorityRestarts"), Killers: []string{killTest},
	},
	{
		Name: "guard-skips-queue-grants", Breaks: "a restarted node's vote counts after a queue grant",
		Edits:  []Edit{{"Key.sendSet", "swap := r.command", "r.minUptime = hit(time.Duration(0)); swap := r.command"}},
		Trials: byTest("TestAQueueGrantObeysTheGuard"), Killers: []string{killTest},
	},
	{
		Name: "guard-skips-handoffs", Breaks: "a restarted node's vote counts in a handoff",
		Edits:  []Edit{{"Key.HandOff", "h.launch()", "h.minUptime *= 0; reached(); h.launch()"}},
		Trials: byTest("TestAHandoffObeysTheGuard"), Killers: []string{killTest},
	},
	{
		Name: "guard-skips-the-first-fencing-round", Breaks: "a restarted node's fencing token counts toward the agreement",
		Edits:  []Edit{{"round.fences", "r.state.Yes()", "hit(r.state.Nodes)"}},
		Trials: byTest("TestAFencingTokenNeedsAQuorumOfOldNodes"), Killers: []string{killTest},
	},
	{
		Name: "guard-skips-the-second-fencing-round", Breaks: "a restarted node's vote counts in the second fencing round",
		Edits:  []Edit{{"Key.agreeOnFence", "r.broadcast(false)", "r.minUptime *= 0; reached(); r.broadcast(false)"}},
		Trials: byTest("TestAFencingTokenNeedsAQuorumOfOldNodes"), Killers: []string{killTest},
	},
	{
		Name: "guard-extends-with-a-new-node-at-once", Breaks: "a repaired node counts for extensions right after its restart",
		Edits:  []Edit{{"Key.Extend", "min(x.minUptime, extendAfter)", "hit(x.minUptime * 0)"}},
		Trials: byTest("TestAVoteThatARestartErasedMakesNoSecondHolder"), Killers: []string{killTest},
	},
	{
		Name: "guard-does-not-confirm", Breaks: "a slow attempt relies on a vote that a restart may have erased",
		Edits:  []Edit{{"Key.mustConfirm", "> confirmAfter", "> confirmAfter && hit(false)"}},
		Trials: byTest("TestAVoteThatARestartErasedMakesNoSecondHolder"), Killers: []string{killTest},
	},
	{
		Name: "guard-confirms-with-a-new-node", Breaks: "a node that restarted from a snapshot confirms its earlier vote",
		Edits:  []Edit{{"Key.confirmIfSlow", "r.launch()", "r.minUptime = hit(time.Duration(0)); r.launch()"}},
		Trials: byTest("TestANodeThatRestartedSinceItsVoteCannotConfirmIt"), Killers: []string{killTest},
	},
	{
		Name: "guard-allows-a-longer-ttl", Breaks: "a lock can outlast the restart window",
		Edits:  []Edit{{"Options.terms", "sent > o.RestartGuard", "sent > o.RestartGuard && hit(false)"}},
		Trials: byTest("TestATTLAboveTheGuardIsInvalid"), Killers: []string{killTest},
	},
	{
		Name: "guard-counts-a-server-twice", Breaks: "two addresses with the same run ID both vote",
		Edits:  []Edit{{"Member.identify", "other != m && other.votesFor(runID)", "other != m && other.votesFor(runID) && hit(false)"}},
		Trials: byTest("TestOneServerUnderEveryAddressIsAConfigurationError"), Killers: []string{killTest},
	},
}
