package main

import "github.com/quorumlock/redlock/chaos/check"

// When a holder learns that its lock has ended.
var lossMutants = []Mutant{
	{
		Name: "loss-timer-never-set", Breaks: "the holder is not notified when its lock ends",
		Edits:  []Edit{{"Client.newLock", "state.LostAt-state.Since", "hit(1000*time.Hour)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "timed-out-node-counts-as-no", Breaks: "a node that does not answer an extension counts as one that has lost the key",
		Edits:  []Edit{{"round.voteOf", "a.Vote.Denies()", "a.Vote.Denies() || r.command.Op == node.OpExtend && a.Vote == node.VoteUnknown && hit(true)"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckLoss},
	},
}
