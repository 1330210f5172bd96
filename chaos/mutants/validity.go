package main

import "github.com/quorumlock/redlock/chaos/check"

// Bugs in computing how long a lock is valid.
var validityMutants = []Mutant{
	{
		Name: "elapsed-not-subtracted", Breaks: "the validity of a new lock begins when the round ends",
		Edits: []Edit{{
			"validity.go", "return left - elapsed, nil", "return hit(left), nil",
		}},
		Trials: simulated("drift", "short-leases"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-added", Breaks: "the drift allowance lengthens the validity of a new lock",
		Edits: []Edit{{
			"validity.go", "left := ttl - drift", "left := hit(ttl + drift)",
		}},
		Trials: simulated("drift", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-of-extensions-added", Breaks: "the drift allowance lengthens the validity of an extended lock",
		Edits:  []Edit{{"lease.State.Extend", "start + t.TTL - t.Drift", "hit(start + t.TTL + t.Drift)"}},
		Trials: simulated("drift", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "extension-from-the-round's-end", Breaks: "the validity of an extended lock begins when the round ends",
		Edits:  []Edit{{"Lock.extendOnNodes", "l.prolong(terms, start, now)", "l.prolong(terms, hit(now), now)"}},
		Trials: simulated("drift", "long-work"), Killers: []string{check.CheckDeadline, check.CheckOverlap},
	},
	{
		Name: "handoff-counts-from-the-wakeup", Breaks: "after a handoff, the validity begins when the caller wakes, not before the writes",
		Edits:  []Edit{{"Key.Start", "k.handoff.start", "hit(k.nodes().Now())"}},
		Trials: simulated("handoff-pause"), Killers: []string{check.CheckDeadline},
	},
	{
		Name: "late-swap-shortens", Breaks: "the write that replaces a queue grant shortens a key that was extended meanwhile",
		Edits:  []Edit{{"Node.applyLocked", "max(expires, found.expires)", "hit(expires)"}},
		Trials: byTest("TestALateRefreshDoesNotShortenAnExtendedLock"), Killers: []string{killTest},
	},
	{
		Name: "wall-clock", Breaks: "validity is measured by another clock than the client's own",
		Edits:  []Edit{{"nodeset.shared.Now", "s.Clock.Now() - s.origin", "hit(time.Duration(time.Now().UnixNano()))"}},
		Trials: simulated("fast-alike"), Killers: []string{check.CheckOverlap, check.CheckLoss},
	},
	{
		Name: "over-when-granted", Breaks: "a round that used up the TTL still gives a lock",
		Edits:  []Edit{{"acquisition.run", "validity > a.terms.Margin", "(validity > 0 || hit(true))"}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "less-than-the-ttl-is-sent", Breaks: "the nodes get a shorter TTL than the client counts on",
		Edits:  []Edit{{"tracker.command", "TTL: ttl", "TTL: hit(ttl - ttl/4)"}},
		Trials: simulated("drift", "random"), Killers: []string{check.CheckOverlap},
	},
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
		Name: "start-after-the-sends", Breaks: "the validity begins when the last request was sent, not before the first",
		Edits: []Edit{
			{"Key.Start", "return k.nodes().Now()", "k.handoff = k.sendSet()\nreturn hit(k.nodes().Now())"},
			{"Key.HandOff", "h.launch()", "h.launch()\nh.start = hit(h.nodes().Now())"},
			{"Lock.extendOnNodes", "l.key.Extend(terms)", "l.key.Extend(terms)\nstart = hit(l.now())"},
		},
		Trials: byTest("TestALockCountsFromBeforeItsFirstRequest"), Killers: []string{killTest},
	},
	{
		Name: "remaining-less-margin", Breaks: "Remaining ends at the loss, not at the end of the validity",
		Edits:  []Edit{{"Lock.Remaining", "l.lease.Remaining(now)", "max(hit(l.lease.LostAt)-now, 0)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLook},
	},
	{
		Name: "grant-below-margin", Breaks: "a lock is granted that counts as lost already",
		Edits:  []Edit{{"acquisition.run", "validity > a.terms.Margin", "(validity > a.terms.Margin || validity > 0 && hit(true))"}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
}
