package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in detecting that a lock has ended, and in notifying its holder.
var lossMutants = []Mutant{
	{
		Name: "loss-timer-never-set", Breaks: "the holder is not notified when its lock ends",
		Edits:  []Edit{{"Lock.start", "min(l.lease.LostAt, l.trackAt)-l.lease.Since", "hit(1000*time.Hour)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "timed-out-node-counts-as-no", Breaks: "a node that times out during an extension counts as having lost the key",
		Edits:  []Edit{{"round.voteOf", "a.Vote.Denies()", "a.Vote.Denies() || r.command.Op == node.OpExtend && a.Vote == node.VoteUnknown && hit(true)"}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "lost-with-a-quorum", Breaks: "a lock is reported lost although exactly a quorum of nodes still has its key",
		Edits:  []Edit{{"Round.support", "r.lacking().Len()", "hit(r.lacking().Len()) - 1"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "margin-ignored-by-extend", Breaks: "an extended lock ignores StopMargin and counts as held until it expires",
		Edits:  []Edit{{"lease.State.Extend", "end-t.Margin", "hit(end)"}},
		Trials: simulated("calm", "orphans"), Killers: []string{check.CheckLook, check.CheckLoss},
	},
	{
		Name: "err-does-not-look", Breaks: "Err relies on the lock's timer instead of reading the clock",
		Edits:  []Edit{{"Lock.Err", "return l.check(l.now())", "reached()\nl.mu.Lock()\ndefer l.mu.Unlock()\nreturn l.reason"}},
		Trials: simulated("long-pause"), Killers: []string{check.CheckLook},
	},
}
