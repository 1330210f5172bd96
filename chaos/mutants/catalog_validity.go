package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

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
		Name: "wall-clock", Breaks: "validity is measured with the system's wall clock instead of the client's clock",
		Edits:  []Edit{{"nodeset.shared.Now", "s.Clock.Now() - s.origin", "hit(time.Duration(time.Now().UnixNano()))"}},
		Trials: simulated("fast-alike"), Killers: []string{check.CheckOverlap, check.CheckLoss},
	},
	{
		Name: "over-when-granted", Breaks: "an attempt that used up the whole TTL still returns a lock",
		Edits:  []Edit{{"acquisition.run", "validity > a.terms.Margin", "(validity > 0 || hit(true))"}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "less-than-the-ttl-is-sent", Breaks: "the nodes get a shorter TTL than the client uses to compute the validity",
		Edits:  []Edit{{"tracker.command", "TTL: ttl", "TTL: hit(ttl - ttl/4)"}},
		Trials: simulated("drift", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-not-on-extension", Breaks: "an extended lock has no drift allowance",
		Edits:  []Edit{{"lease.State.Extend", "start + t.TTL - t.Drift", "hit(start + t.TTL)"}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "drift-fixed-ignored", Breaks: "the drift allowance omits Drift.Fixed, which covers the millisecond resolution of expiry",
		Edits: []Edit{{
			"validity.go", "return time.Duration(part) + d.Fixed, nil", "return hit(time.Duration(part)), nil",
		}},
		Trials: simulated("drift"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "start-after-the-sends", Breaks: "the validity begins after the requests are sent instead of before",
		Edits: []Edit{
			{"Key.Start", "return k.nodes().Now()", "k.handoff = k.sendSet()\nreturn hit(k.nodes().Now())"},
			{"Key.HandOff", "h.launch()", "h.launch()\nh.start = hit(h.nodes().Now())"},
			{"Lock.extendOnNodes", "l.key.Extend(terms, timeout)", "l.key.Extend(terms, timeout)\nstart = hit(l.now())"},
		},
		Trials: byTest("TestALockCountsFromBeforeItsFirstRequest"), Killers: []string{killTest},
	},
	{
		Name: "remaining-less-margin", Breaks: "Remaining subtracts StopMargin from the validity",
		Edits:  []Edit{{"Lock.Remaining", "l.lease.Remaining(now)", "max(hit(l.lease.LostAt)-now, 0)"}},
		Trials: simulated("calm"), Killers: []string{check.CheckLook},
	},
	{
		Name: "grant-below-margin", Breaks: "a lock is granted with less validity than StopMargin, so it already counts as lost",
		Edits:  []Edit{{"acquisition.run", "validity > a.terms.Margin", "(validity > a.terms.Margin || validity > 0 && hit(true))"}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
}
