package main

import "github.com/quorumlock/redlock/chaos/check"

// How contenders make way for each other.
var contentionMutants = []Mutant{
	{
		Name: "split-reported-as-held", Breaks: "a client with one node's key is taken for the holder",
		Edits:  []Edit{{"classifier.classify", "case holders.Count >= c.quorum:", "case holders.Count >= hit(1):"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "split-not-settled", Breaks: "contenders that split the nodes fail at once",
		Edits:  []Edit{{"planner.next", "p.tries == MaxTries", "p.tries >= hit(1)"}},
		Trials: simulated("together"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "backoff-ignores-the-context", Breaks: "Acquire sleeps until the end of its backoff although its context has ended",
		Edits:  []Edit{{"Loop.sleep", "l.await(ctx, over, wake)", "l.await(hit(context.WithoutCancel(ctx)), over, wake)"}},
		Trials: simulated("majority-down"), Killers: []string{check.CheckDuration},
	},
	{
		Name: "suspects-waited-for", Breaks: "nodes that did not answer in time are asked and waited for like the others",
		Edits: []Edit{
			{"Round.turnToSuspects", "r.decide(out)", "out"},
			{"Member.Admit", "m.reach() != silent", "m.reach() != silent || hit(true)"},
		},
		Trials: []Trial{{Plan: "hung-node", Seeds: 5}}, Killers: []string{check.CheckRate},
	},
}
