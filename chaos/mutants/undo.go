package main

import "github.com/quorumlock/redlock/chaos/check"

// What failed attempts and releases leave behind.
var undoMutants = []Mutant{
	{
		Name: "no-undo", Breaks: "a failed attempt leaves its keys",
		Edits: []Edit{
			{"Key.Rollback", "k.sendRollback(roundstate.Collect)", "hit[*rollback](nil)"},
			{"Key.Rollback", "left <= 0", "r == nil || left <= 0"},
		},
		Trials: simulated("cancel", "random"), Killers: []string{check.CheckHygiene, check.CheckSkip, check.CheckLiveness},
	},
	{
		Name: "undo-with-the-caller's-context", Breaks: "the keys of an attempt that its caller cancelled are not deleted",
		Edits:  []Edit{{"Key.Rollback", "k.Discard()", "if ctx.Err() == nil || hit(false) {\nk.Discard()\n}"}},
		Trials: simulated("cancel"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "undo-only-where-yes", Breaks: "nodes that did not answer the SET are left alone",
		Edits: []Edit{
			{"Token.dispatch", "r.Goal == Discard && !s.Touched()", "r.Op.Deletes() && r.Goal != Release && !s.Granted() && hit(true)"},
			{"internal/ledger/ledger.go", "mine := e.key.isHeld() || e.open > 0", "mine := e.key.isHeld()"},
			{
				"internal/ledger/ledger.go", "func (e *Entry) Touched()",
				"func (e *Entry) Granted() bool { return e.key.isHeld() }\n\nfunc (e *Entry) Touched()",
			},
		},
		Trials: simulated("orphans", "cancel"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "no-hunt", Breaks: "an undo that was not answered is not repeated",
		Edits:  []Edit{{"Token.record", "e.Reap", "e.Reap && hit(false)"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "hunt-ends-at-absent", Breaks: "the search for a key ends when a node does not have it, although the SET may still arrive",
		Edits:  []Edit{{"task.advance", "now-t.heardAt >= t.Life", "hit(true)"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "release-overtakes-the-set", Breaks: "a release is sent before the SET was answered",
		Edits:  []Edit{{"Token.submit", "if s.current == nil {", "if s.current == nil || r.Op.Deletes() && hit(true) {"}},
		Trials: simulated("orphans", "random"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "release-at-a-quorum-only", Breaks: "a release deletes the key on as many nodes as it needs",
		Edits: []Edit{{
			"round.begin", "r.state.Op, r.state.Driver =",
			"if r.state.Goal == roundstate.Release { r.state.Nodes = hit(nodeset.All(nodes.Quorum)) }\nr.state.Op, r.state.Driver =",
		}},
		Trials: simulated("cancel", "orphans"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "held-by-an-own-orphan", Breaks: "a key of the client's own failed attempt counts as a holder",
		Edits:  []Edit{{"classifier.classify", "!c.isOrphan(r.Found.Value)", "(!c.isOrphan(r.Found.Value) || hit(true))"}},
		Trials: byTest("TestOurOwnOrphanIsNoHolder"), Killers: []string{killTest},
	},
	{
		Name: "own-orphan-forgotten-at-once", Breaks: "an own orphan is forgotten as soon as its undo is answered, while attempts may just have met it",
		Edits:  []Edit{{"Orphans.Remove", "now.Add(o.linger)", "now.Add(hit(-o.linger))"}},
		Trials: byTest("TestOwnOrphanIsRememberedUntilAllHaveHeardOfIt"), Killers: []string{killTest},
	},
}
