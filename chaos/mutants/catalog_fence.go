package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in fencing tokens. Either the counters or the wall clocks are enough to order the tokens, so
// most plans for these mutants set the clients' clocks hours apart.
var fenceMutants = []Mutant{
	{
		Name: "fence-counter-stays", Breaks: "a node issues its current counter value again instead of incrementing the counter",
		Edits:  []Edit{{"redlocktest/node.go", "max(n.fences[of]+1, c.Fence)", "max(hit(n.fences[of]), c.Fence)"}},
		Trials: simulated("wall-clocks"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-is-the-greatest", Breaks: "the fencing token is the highest number that any node issued, not a number that a quorum agrees on",
		Edits:  []Edit{{"Key.agreeOnFence", "agreed(issued, nodes.Quorum)", "hit(slices.Max(issued))"}},
		Trials: byTest("TestDifferentFencingTokensCauseASecondRound"), Killers: []string{killTest},
	},
	{
		Name: "fence-by-fewer-nodes", Breaks: "a fencing token needs the agreement of one node fewer than a quorum",
		Edits:  []Edit{{"Key.agreeOnFence", "agreed(issued, nodes.Quorum)", "agreed(issued, hit(nodes.Quorum-1))"}},
		Trials: simulated("wall-clocks", "random"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-without-the-key", Breaks: "nodes without the lock's key issue numbers in the second fencing round",
		Edits: []Edit{{
			"redlocktest/node.go", "	case c.Op == node.OpRaise:\n",
			"	case c.Op == node.OpNumber && (!ok || found.value != c.Value):\n		reached()\n		return n.numberLocked(c)\n	case c.Op == node.OpRaise:\n",
		}},
		Trials: byTest("TestAnAttemptWhoseKeysAreGoneGetsNoFence"), Killers: []string{killTest},
	},
	{
		Name: "fence-not-healed", Breaks: "a repair does not raise the node's counter to the lock's fencing token",
		Edits: []Edit{{
			"tracker.fencedCommand", "stripeOf(t.key), fence",
			"stripeOf(t.key), fence\nif op == node.OpHeal {\nc.Fence = hit(int64(1))\n}",
		}},
		Trials: simulated("taught"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-not-extended", Breaks: "an extension does not raise the node's counter to the lock's fencing token",
		Edits: []Edit{{
			"tracker.fencedCommand", "stripeOf(t.key), fence",
			"stripeOf(t.key), fence\nif op == node.OpExtend {\nc.Fence = hit(int64(1))\n}",
		}},
		Trials: byTest("TestExtensionsRaiseTheCountersToTheFence"), Killers: []string{killTest},
	},
	{
		Name: "fence-not-spread", Breaks: "a new fencing token is not sent to the nodes whose counters are behind the quorum's",
		Edits:  []Edit{{"Key.agreeOnFence", "fence > proposed", "fence > proposed && hit(false)"}},
		Trials: byTest("TestAFenceAboveTheProposedValueIsSpreadToAllNodes"), Killers: []string{killTest},
	},
	{
		Name: "fence-of-the-wait", Breaks: "a queued caller uses the time at which it began to wait as the lower bound of its fencing token",
		Edits: []Edit{
			{"Key.Enqueue", "if t.queueTTL == 0 {", "if t.queueTTL == 0 {\nk.setCommand()"},
			{"Key.setCommand", `env.Counters != ""`, `env.Counters != "" && (!k.granted || hit(false))`},
		},
		Trials: simulated("right-clocks"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-without-a-clock", Breaks: "clients do not use their wall clock as the lower bound of a fencing token",
		Edits:  []Edit{{"lowerBounds.next", "wallMicros(c)", "hit(int64(0))"}},
		Trials: simulated("right-clocks"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-given-back", Breaks: "deleting a key decrements the node's fencing counters",
		Edits: []Edit{{
			"redlocktest/node.go", "	case node.OpRelease:\n		delete(n.keys, c.Key)\n",
			"	case node.OpRelease:\n		delete(n.keys, c.Key)\n		for of := range n.fences {\n			n.fences[of] -= hit(int64(1))\n		}\n",
		}},
		Trials: simulated("wall-clocks"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-counter-expires", Breaks: "a fencing counter expires if it is not used for 100 ms",
		Edits: []Edit{
			{
				"redlocktest/node.go", "	next := max(n.fences[of]+1, c.Fence)\n",
				`	key, now := [2]any{n, of}, n.clock.Now()
	if end, ok := counterEnds.Load(key); ok && now >= end.(time.Duration) {
		reached()
		delete(n.fences, of)
	}
	counterEnds.Store(key, now+100*time.Millisecond)
	next := max(n.fences[of]+1, c.Fence)
`,
			},
			{"redlocktest/node.go", "const never = time.Duration(math.MaxInt64)\n", "const never = time.Duration(math.MaxInt64)\n\nvar counterEnds sync.Map\n"},
		},
		Trials: simulated("wall-clocks"), Killers: []string{check.CheckFence},
	},
	{
		Name: "fence-of-another-counter", Breaks: "the second fencing round uses a different counter than the first round",
		Edits: []Edit{{
			"tracker.fencedCommand", "stripeOf(t.key), fence",
			"stripeOf(t.key), fence\nif op == node.OpNumber {\nc.Stripe ^= hit(uint16(1))\n}",
		}},
		Trials: byTest("TestTheSecondFencingRoundFollowsTheSetOnEachNode"), Killers: []string{killTest},
	},
	{
		Name: "validity-from-the-second-round", Breaks: "the validity starts at the second fencing round instead of the first round",
		Edits: []Edit{
			{
				"internal/lock/lockkey/result.go", "type Result struct",
				"func (r Result) RoundStart() (time.Duration, bool) {\nreturn r.round.start, r.round.command.Op == node.OpNumber\n}\n\ntype Result struct",
			},
			{"internal/lock/lockkey/result.go", "import (", "import (\n\"time\""},
			{
				"acquisition.run", "key.Set(a.ctx)",
				"key.Set(a.ctx)\nif at, second := votes.RoundStart(); second && !key.Granted() {\nstart = hit(at)\n}",
			},
		},
		Trials: simulated("wall-clocks"), Killers: []string{check.CheckDeadline, check.CheckOverlap},
	},
}
