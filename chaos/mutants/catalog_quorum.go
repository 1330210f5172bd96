package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the size of the quorum and in counting votes.
var quorumMutants = []Mutant{
	{
		Name: "quorum-half", Breaks: "the quorum is one node less than a majority, so two quorums need not intersect",
		Edits:  []Edit{{"nodeset.New", "quorum.Majority(len(nodes))", "hit(quorum.Majority(len(nodes)) - 1)"}},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "quorum-of-all", Breaks: "the quorum is every node, so the lock is safe but does not survive a failed node",
		Edits:  []Edit{{"nodeset.New", "quorum.Majority(len(nodes))", "hit(max(quorum.Majority(len(nodes)), len(nodes)))"}},
		Trials: byTestIn(harnessTests, "TestOurClientIsAvailable"), Killers: []string{killTest},
	},
	{
		Name: "quorum-of-the-reachable", Breaks: "the quorum is a majority of the responsive nodes instead of the configured nodes",
		Edits: []Edit{{
			"Key.sendSet", "if k.Granted() {",
			`need, responsive := k.nodes().Quorum, 0
	for _, m := range k.nodes().Members {
		if m.Responsive() {
			responsive++
		}
	}
	if responsive < len(k.nodes().Members) {
		need = hit(max(responsive, 1)/2 + 1)
	}
	r.state.Need = need
			if k.Granted() {`,
		}},
		Trials: simulated("random", "partition"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "extension-under-quorum", Breaks: "one node's vote is enough to extend the lock",
		Edits:  []Edit{{"Key.Extend", "x.broadcast(true)", "x.state.Need = hit(1); x.broadcast(true)"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "foreign-extends", Breaks: "a node that has another client's key counts as a vote for an extension",
		Edits:  []Edit{{"round.voteOf", "a.Vote == node.VoteYes", "r.command.Op == node.OpExtend && a.Vote == node.VoteForeign && hit(true) || a.Vote == node.VoteYes"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "majority-of-even", Breaks: "half of an even number of nodes is a quorum",
		Edits:  []Edit{{"nodeset.New", "quorum.Majority(len(nodes))", "hit(quorum.Majority(len(nodes) - 1))"}},
		Trials: simulated("even"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "lost-too-soon", Breaks: "a round fails early although its outstanding votes could just complete a quorum",
		Edits: []Edit{{
			"Round.isSettled", "switch r.Goal {",
			"if (r.Goal == Vote || r.Goal == Check) && !r.Won() && (r.yes | r.awaited).Len() == r.Need {\nreturn hit(true)\n}\nswitch r.Goal {",
		}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "timeout-wakes-nobody", Breaks: "a node timeout that decides a round does not wake the caller",
		Edits: []Edit{{
			"roundstate.Round.Answer", "return r.advance(out)", "if a.TimedOut { hit(r.advance(nil)) }\nreturn r.advance(out)"}},
		Trials: simulated("partition"), Killers: []string{killLeak},
	},
}
