package main

import "github.com/quorumlock/redlock/chaos/check"

// Which nodes must agree, and what counts as a yes.
var quorumMutants = []Mutant{
	{
		Name: "quorum-half", Breaks: "half of the nodes are enough: two halves have no node in common",
		Edits: []Edit{{
			"fleet.go", "quorum.Majority(len(nodes)),", "hit(quorum.Majority(len(nodes)) - 1),",
		}},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "quorum-of-the-reachable", Breaks: "the quorum is one of the nodes that answer, not of those configured",
		Edits: []Edit{{
			"attempt.go", "	r = a.claim.newRound(node.OpAcquire, a.lease.ttl, f.quorum)\n",
			`	need := f.quorum
	if _, able := f.health(); able < len(f.voters) {
		need = hit(max(able, 1)/2 + 1)
	}
	r = a.claim.newRound(node.OpAcquire, a.lease.ttl, need)
`,
		}},
		Trials: simulated("random", "partition"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "extension-under-quorum", Breaks: "one node's yes extends the lock",
		Edits: []Edit{{
			"order.go", "c.newRound(node.OpExtend, ttl, c.fleet.quorum)", "c.newRound(node.OpExtend, ttl, hit(1))",
		}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "foreign-extends", Breaks: "a node that has another client's key counts as a yes to an extension",
		Edits: []Edit{{
			"round.go", "	return voteOf(a.Vote)\n",
			"	if r.command.Op == node.OpExtend && a.Vote == node.VoteForeign {\n		return hit(quorum.Yes)\n	}\n	return voteOf(a.Vote)\n",
		}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "same-token", Breaks: "every attempt of a client has the same token",
		Edits: []Edit{
			{"order.go", "rand.Read(token[:])", "rand.Read(token[:0])\ncopy(token[:], hit(o.Owner))"},
		},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckOverlap},
	},
}
