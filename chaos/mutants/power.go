package main

import "github.com/quorumlock/redlock/chaos/check"

// Mistakes that are small, or that only some clients or sets of nodes show.
var powerMutants = []Mutant{
	{
		Name: "drift-not-on-extension", Breaks: "an extended lock has no drift allowance",
		Edits:  []Edit{{"lease.State.Extend", "start + t.TTL - t.Drift", "hit(start + t.TTL)"}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-fixed-ignored", Breaks: "the allowance for whole milliseconds is left out",
		Edits: []Edit{{
			"validity.go", "return time.Duration(part) + d.Fixed, nil", "return hit(time.Duration(part)), nil",
		}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "majority-of-even", Breaks: "half of an even number of nodes is a quorum",
		Edits:  []Edit{{"nodeset.New", "quorum.Majority(len(nodes))", "hit(quorum.Majority(len(nodes) - 1))"}},
		Trials: simulated("even"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "maxhold-ignored", Breaks: "a lock is kept alive for longer than MaxHold",
		Edits:  []Edit{{"Schedule.Next", "left <= t.TTL", "left <= t.TTL && hit(false)"}},
		Trials: byTest("TestACapLeavesTheHolderItsTimeToStop"), Killers: []string{killTest},
	},
	{
		Name: "do-does-not-keep-alive", Breaks: "the lock of a function of Do is not extended",
		Edits:  []Edit{{"do", "lock.KeepAlive(KeepAliveOptions{})", "hit[error](nil)"}},
		Trials: simulated("calls"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "owner-after-last-slash", Breaks: "an owner with a slash is shown from its last slash on",
		Edits:  []Edit{{"token.Value.Owner", "digits+1", `hit(strings.LastIndex(string(v), "/"))+1`}},
		Trials: simulated("even"), Killers: []string{check.CheckSkip},
	},
	{
		Name: "late-yes-of-the-last-extension", Breaks: "a late yes to an extension counts for the next one, which may be for longer",
		Edits: []Edit{{
			"Token.record", "if e.Settled {",
			"if next := s.current; next != nil && next != r && r.Goal == Check && a.Vote == node.VoteYes {\nnext.count(hit(a))\nout = next.advance(out)\n}\nif e.Settled {",
		}},
		Trials: byTest("TestALateYesCountsForItsOwnExtensionOnly"), Killers: []string{killTest},
	},
	{
		Name: "start-after-the-sends", Breaks: "the validity begins when the last request was sent, not before the first",
		Edits: []Edit{
			{"Key.Start", "return k.nodes().Now()", "k.handoff = k.sendSet()\nreturn hit(k.nodes().Now())"},
			{"Key.HandOff", "h.launch()", "h.launch()\nh.start = hit(h.nodes().Now())"},
			{"Lock.extendOnNodes", "l.key.Extend(terms)", "l.key.Extend(terms)\nstart = hit(l.now())"},
		},
		Trials: byTest("TestALockCountsFromBeforeItsFirstRequest"), Killers: []string{killTest},
	},
	{
		Name: "heard-at-once", Breaks: "the search for a key ends a TTL after it began, though the node was silent all the time",
		Edits:  []Edit{{"newTask", "!l.SetInFlight", "!l.SetInFlight || hit(true)"}},
		Trials: byTest("TestASetThatArrivesAfterALongSilenceIsDeleted"), Killers: []string{killTest},
	},
	{
		Name: "register-after-close", Breaks: "a lock that is granted while the client is closed is held for ever",
		Edits:  []Edit{{"Client.register", "return false", "reached()"}, {"Client.deliver", "return false", "reached()"}},
		Trials: byTest("TestNoLockOutlivesAClientThatIsClosedMeanwhile"), Killers: []string{killTest},
	},
	{
		Name: "renewals-skip", Breaks: "a lock that is due when many are is not extended",
		Edits:  []Edit{{"Limiter.Begin", "l.waiting.Push(&minheap.Entry[T]{Value: item, Due: deadline})", "reached()"}},
		Trials: byTest("TestManyLocksAreKeptAliveInTurns"), Killers: []string{killTest},
	},
	{
		Name: "renewals-last-first", Breaks: "of many locks that are due, the last to be lost is extended first",
		Edits:  []Edit{{"Limiter.Begin", "Due: deadline", "Due: hit(-deadline)"}},
		Trials: byTest("TestOfManyExtensionsThatOfTheNextLockToBeLostComesFirst"), Killers: []string{killTest},
	},
}
