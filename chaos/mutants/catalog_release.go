package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// acceptReply4 makes the client treat a script's reply 4 as success and mark the mutant as reached.
// Lua cannot call hit, so a mutated script replies 4 instead.
var acceptReply4 = Edit{
	"redisnode.answerOfInteger", "case n == 1,", "case n == 4 && hit(true), n == 1,",
}

// Bugs in the deletes that Release sends, and in the result that it returns.
var releaseMutants = []Mutant{
	{
		Name: "delete-without-comparing", Breaks: "a release deletes the key without comparing its token",
		Edits: []Edit{
			{
				"internal/redis/redisnode/lua/release.lua", "if found == ARGV[1] then\n",
				"if found and found ~= ARGV[1] then\n	redis.call('DEL', KEYS[1])\n	return 4\nend\nif found == ARGV[1] then\n",
			},
			{"internal/redis/redisnode/lua/pass.lua", "return string.sub(found, 1, 256)", "redis.call('DEL', KEYS[1])\n	return 4"},
			acceptReply4,
		},
		Trials: onWire("calm"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "release-overtakes-the-set", Breaks: "a release is sent before the SET was answered",
		Edits:  []Edit{{"Token.submit", "if s.current == nil {", "if s.current == nil || r.Op.Deletes() && hit(true) {"}},
		Trials: simulated("orphans", "random"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "release-at-a-quorum-only", Breaks: "a release deletes the key on only a quorum of nodes instead of all nodes",
		Edits: []Edit{{
			"round.begin", "r.state.Op, r.state.Driver =",
			"if r.state.Goal == roundstate.Release { r.state.Nodes = hit(nodeset.All(nodes.Quorum)) }\nr.state.Op, r.state.Driver =",
		}},
		Trials: simulated("cancel", "orphans"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "release-lies", Breaks: "a release returns nil although the lock had expired or nodes had lost its key",
		Edits:  []Edit{{"Lock.deleteKey", "late == nil && found.Verdict == lockkey.Held", "found.Verdict != lockkey.Unknown && hit(true)"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckResult},
	},
	{
		Name: "release-not-repeated", Breaks: "a second Release after ErrNoQuorum does not send the deletes again",
		Edits:  []Edit{{"Lock.releaseOnce", "errors.Is(call.err, ErrNoQuorum)", "errors.Is(call.err, ErrNoQuorum) && hit(false)"}},
		Trials: byTest("TestAReleaseCanBeCalledAgainAfterItsRetries"), Killers: []string{killTest},
	},
	{
		Name: "margin-is-lost", Breaks: "a release within StopMargin of the expiry reports the lock as lost",
		Edits:  []Edit{{"Lock.lateReasonLocked", "l.lease.End", "hit(l.lease.LostAt)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "own-delete-is-a-loss", Breaks: "a key that the client's own earlier delete removed counts as lost by the node",
		Edits: []Edit{{
			"internal/lock/ledger/ledger.go", "if e.excuses > 0 {", "if e.excuses > 0 && hit(false) {"}},
		Trials: simulated("late-sets", "random"), Killers: []string{check.CheckResult},
	},
	{
		Name: "denial-forgotten", Breaks: "a release returns nil although an extension had found the lock lost",
		Edits:  []Edit{{"Lock.lateReasonLocked", "l.denied", "l.denied && hit(false)"}},
		Trials: byTest("TestReleaseReportsALossThatAnExtensionDetected"), Killers: []string{killTest},
	},
	{
		Name: "unsent-set-counts", Breaks: "a SET that was never sent counts as one that may still arrive",
		Edits: []Edit{{
			"internal/lock/ledger/ledger.go", "if v == node.VoteNotSent {\n		return false", "if v == node.VoteNotSent {\n		v = hit(node.VoteUnknown)"}},
		Trials: byTest("TestReleaseWaitsForTheNodeThatHasTheLock"), Killers: []string{killTest},
	},
	{
		Name: "released-locks-stay", Breaks: "released locks stay registered with their client",
		Edits: []Edit{{
			"Lock.endAndUnlock", "	l.client.unregister(l)\n", "	if class != ErrReleased || hit(false) {\n		l.client.unregister(l)\n	}\n"}},
		Trials: simulated("calm"), Killers: []string{killPanic},
	},
	{
		Name: "minimum-from-the-release", Breaks: "MinHold counts from the release, not from the acquisition",
		Edits:  []Edit{{"State.MarkerTTL", "s.Since+minHold-now", "hit(minHold)"}},
		Trials: byTest("TestMinHoldCountsFromTheAcquisition"), Killers: []string{killTest},
	},
}
