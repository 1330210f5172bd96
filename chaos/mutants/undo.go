package main

import "github.com/quorumlock/redlock/chaos/check"

// What failed attempts and releases leave behind.
var undoMutants = []Mutant{
	{
		Name: "no-undo", Breaks: "a failed attempt leaves its keys",
		Edits: []Edit{{
			"attempt.go", "undo := a.claim.undo(true)", "undo := hit[*round](nil)",
		}},
		Trials: simulated("cancel", "random"), Killers: []string{check.CheckHygiene, check.CheckSkip, check.CheckLiveness},
	},
	{
		Name: "undo-with-the-caller's-context", Breaks: "the keys of an attempt that its caller cancelled are not deleted",
		Edits: []Edit{{
			"attempt.go", "	if err := r.wait(a.ctx, c.fleet.drainCtx); err != nil {\n		a.claim.undo(false)\n",
			`	if err := r.wait(a.ctx, c.fleet.drainCtx); err != nil {
		if a.ctx.Err() == nil {
			a.claim.undo(false)
		} else {
			reached()
		}
`,
		}},
		Trials: simulated("cancel"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "undo-only-where-yes", Breaks: "nodes that did not answer the SET are left alone",
		Edits: []Edit{
			{
				"round.go", "	case r.undoing && !r.looking && !touched:\n",
				`	case r.undoing && !r.claim.slots[req.Index].Granted():
		reached()
		return ErrNotAsked
	case r.undoing && !r.looking && !touched:
`,
			},
			{"internal/ledger/ledger.go", "mine := e.granted || e.open > 0", "mine := e.granted"},
			{"internal/ledger/ledger.go", "func (e *Entry) Touched()", "func (e *Entry) Granted() bool { return e.granted }\n\nfunc (e *Entry) Touched()"},
		},
		Trials: simulated("orphans", "cancel"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "no-hunt", Breaks: "an undo that was not answered is not repeated",
		Edits: []Edit{{
			"round.go", "	if e.Reap {\n", "	if e.Reap && hit(false) {\n",
		}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "hunt-ends-at-absent", Breaks: "the search for a key ends when a node does not have it, although the SET may still arrive",
		Edits: []Edit{{
			"reaper.go", "(!s.unanswered || now-s.heardAt >= s.life) {", "(!s.unanswered || hit(true)) {",
		}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "release-overtakes-the-set", Breaks: "a release is sent before the SET was answered",
		Edits: []Edit{{
			"order.go", "	if busy == nil {\n", "	if busy == nil || r.Op.Deletes() && hit(true) {\n",
		}},
		Trials: simulated("orphans", "random"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "release-at-a-quorum-only", Breaks: "a release deletes the key on as many nodes as it needs",
		Edits: []Edit{{
			"round.go", "	for i := range f.voters {\n		if r.granted",
			`	for i := range f.voters {
		if r.command.Op.Deletes() && i >= f.quorum && hit(true) {
			r.votes.Answer(i, quorum.Fault, ballot{})
			continue
		}
		if r.granted`,
		}},
		Trials: simulated("cancel", "orphans"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "held-by-an-own-orphan", Breaks: "a key of the client's own failed attempt counts as a holder",
		Edits: []Edit{{
			"attempt.go", "e.holder(c.fleet.orphans.has)", "e.holder(hit[func(string) bool](nil))",
		}},
		Trials: byTest("TestB15OurOwnOrphanIsNoHolder"), Killers: []string{killTest},
	},
	{
		Name: "own-orphan-forgotten-at-once", Breaks: "an own orphan is forgotten as soon as its undo is answered, while attempts may just have met it",
		Edits: []Edit{{
			"orphans.go", "	if left.count == 0 {\n", "	if left.count == 0 {\n		reached()\n		delete(o.values, value)\n		return\n",
		}},
		Trials: byTest("TestOwnOrphanIsRememberedUntilAllHaveHeardOfIt"), Killers: []string{killTest},
	},
}
