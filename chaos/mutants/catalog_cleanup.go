package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the rollback of failed attempts, and in the background cleanup of leftover keys.
var cleanupMutants = []Mutant{
	{
		Name: "no-undo", Breaks: "a failed attempt is not rolled back, so its keys stay until they expire",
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
		Name: "undo-only-where-yes", Breaks: "a rollback skips the nodes that did not answer the SET",
		Edits: []Edit{
			{"Token.dispatch", "r.Goal == Discard && !s.Touched()", "r.Op.Deletes() && r.Goal != Release && !s.Granted() && hit(true)"},
			{"internal/lock/ledger/ledger.go", "mine := e.key.isHeld() || e.open > 0", "mine := e.key.isHeld()"},
			{
				"internal/lock/ledger/ledger.go", "func (e *Entry) Touched()",
				"func (e *Entry) Granted() bool { return e.key.isHeld() }\n\nfunc (e *Entry) Touched()",
			},
		},
		Trials: simulated("orphans", "cancel"), Killers: []string{check.CheckHygiene, check.CheckSkip},
	},
	{
		Name: "no-hunt", Breaks: "background cleanup does not retry a delete that got no reply",
		Edits:  []Edit{{"Entry.Record", "e.recordRelease(v, current)", "e.recordRelease(v, current) && hit(false)"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "hunt-ends-at-absent", Breaks: "cleanup stops when a node lacks the key, although a delayed SET may still arrive",
		Edits:  []Edit{{"task.advance", "now-t.heardAt >= t.Life", "hit(true)"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "held-by-an-own-orphan", Breaks: "a key left by the client's own failed attempt is reported as a holder",
		Edits:  []Edit{{"classifier.tallyReplies", "!c.isOrphan(r.Found.Value)", "(!c.isOrphan(r.Found.Value) || hit(true))"}},
		Trials: byTest("TestAnOwnOrphanOnAQuorumIsNotReportedAsHeld"), Killers: []string{killTest},
	},
	{
		Name: "own-orphan-forgotten-at-once", Breaks: "the client stops recognizing its orphaned key right after the delete, although a concurrent attempt may have seen the key",
		Edits:  []Edit{{"Orphans.Remove", "now.Add(o.linger)", "now.Add(hit(-o.linger))"}},
		Trials: byTest("TestAnOwnOrphanIsStillRecognizedJustAfterItsDeletion"), Killers: []string{killTest},
	},
	{
		Name: "orphan-forgotten-with-one-node", Breaks: "a key that is orphaned on several nodes counts as a holder once it is deleted from one node",
		Edits:  []Edit{{"Orphans.Add", "o.values[value]++", "o.values[value] = hit(1)"}},
		Trials: byTest("TestAnOrphanIsKnownUntilItIsGoneFromAllNodes"), Killers: []string{killTest},
	},
	{
		Name: "second-set-forgotten", Breaks: "after one successful delete, the client assumes that no other delayed SET can arrive",
		Edits: []Edit{{
			"internal/lock/ledger/ledger.go", "e.open = int32(max(e.keys()-1, 0))", "e.open = int32(hit(0))"}},
		Trials: simulated("late-sets"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "late-set-not-counted", Breaks: "the client assumes that a SET that timed out will never arrive",
		Edits: []Edit{{
			"internal/lock/ledger/ledger.go", "		if current {\n			e.open++\n", "		if current && hit(false) {\n			e.open++\n"}},
		Trials: simulated("orphans"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "heard-at-once", Breaks: "cleanup stops one TTL after it began, even if the node was unreachable for that time",
		Edits:  []Edit{{"newTask", "!l.SetInFlight", "!l.SetInFlight || hit(true)"}},
		Trials: byTest("TestASetThatArrivesAfterALongSilenceIsDeleted"), Killers: []string{killTest},
	},
	{
		Name: "searches-do-not-hurry", Breaks: "cleanup keeps its backoff delay after the node becomes reachable again",
		Edits:  []Edit{{"Member.resumeLocked", "m.cleanup.expedite(now)", "reached()"}},
		Trials: byTest("TestAllKeysAreDeletedWhenTheirNodeAnswersAgain"), Killers: []string{killTest},
	},
	{
		Name: "withdrawn-probe-ends-the-search", Breaks: "cleanup is not rescheduled after a probe of the node was withdrawn",
		Edits:  []Edit{{"Member.releaseProbe", "m.scheduleLocked(now)", "_ = hit(now)"}},
		Trials: byTest("TestAWithdrawnProbeDoesNotEndCleanup"), Killers: []string{killTest},
	},
	{
		Name: "margin-cut-short", Breaks: "the keys of a lost lock are deleted while its holder may still be stopping",
		Edits:  []Edit{{"Lock.scheduleCleanupLocked", "l.lease.Remaining(l.now())", "hit(time.Duration(0))"}},
		Trials: byTest("TestKeysOfALostLockAreCleanedUp"), Killers: []string{killTest},
	},
	{
		Name: "lost-keys-stay", Breaks: "the remaining keys of a lost lock are not cleaned up",
		Edits:  []Edit{{"Lock.scheduleCleanupLocked", "l.key.Discard()", "reached()"}},
		Trials: byTest("TestKeysOfALostLockAreCleanedUp"), Killers: []string{killTest},
	},
	{
		Name: "late-extension-leaves-keys", Breaks: "the keys of a lock that is lost during its extension live for the new TTL",
		Edits:  []Edit{{"State.Request", "start+t.TTL-t.Drift", "hit(time.Duration(0))"}},
		Trials: byTest("TestKeysOfALockThatIsLostDuringItsExtensionAreCleanedUp"), Killers: []string{killTest},
	},
	{
		Name: "rollback-skips-suspects", Breaks: "a suspect node gets the delete of a failed attempt only as its probe",
		Edits:  []Edit{{"Token.dispatch", "r.Op.Deletes() && s.Touched()", "hit(r.Goal == Release) && s.Touched()"}},
		Trials: byModel(), Killers: []string{killTest},
	},
}
