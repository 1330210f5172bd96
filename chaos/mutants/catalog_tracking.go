package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in tracking, by which a node reports a change to a held key, and in the proof of a repair.
var trackingMutants = []Mutant{
	{
		Name: "report-ignored", Breaks: "a holder ignores a report, so a flushed node stays empty until the next extension",
		Edits:  []Edit{{"tracker.Changed", "t.env.Hooks.Changed(t.value)", "reached()"}},
		Trials: simulated("reported-losses"), Killers: []string{check.CheckConfirm},
	},
	{
		Name: "tracking-read-never", Breaks: "no read starts the tracking, so a key is not tracked until its first extension",
		Edits:  []Edit{{"Key.Track", "t.state.MayHold() &^ t.doubted", "hit(nodeset.Mask(0))"}},
		Trials: simulated("reported-losses"), Killers: []string{check.CheckConfirm},
	},
	{
		Name: "crash-is-refusal", Breaks: "a failed dial does not end the pause in tracking, so a crash counts as a refusal",
		Edits:  []Edit{{"trackingPause.dialFailed", "p.conn == latest", "p.conn == latest && hit(false)"}},
		Trials: byTest("TestACrashDuringTheFirstRequestForTrackingIsNoRefusal"), Killers: []string{killTest},
	},
	{
		Name: "outage-ends-pause", Breaks: "any failed dial ends the pause in tracking, so a proxy hangs up on the confirmation after an outage",
		Edits:  []Edit{{"trackingPause.dialFailed", "p.conn == latest", "p.conn == latest || hit(true)"}},
		Trials: byTest("TestAHolderNoticesAnEmptyRestartAtOnceAfterARefusal"), Killers: []string{killTest},
	},
	{
		Name: "echo-reported", Breaks: "the push that a renewal itself causes is reported, so each renewal costs a confirmation",
		Edits:  []Edit{{"watches.invalidated", "key == w.echo", "key == w.echo && hit(false)"}},
		Trials: byTest("TestWaitersAndRenewalsCauseNoConfirmation"), Killers: []string{killTest},
	},
	{
		Name: "extension-trusts-repair", Breaks: "an unproven node does not count toward a loss in an extension, so a repair hides a rival",
		Edits:  []Edit{{"Round.lacking", "r.token.Unproven()", "hit(r.token.Unproven())&0"}},
		Trials: byTest("TestAnExtensionAfterARepairReportsAHiddenRival"), Killers: []string{killTest},
	},
	{
		Name: "release-trusts-repair", Breaks: "an unproven node does not count toward a loss in a release, so a repair hides a rival",
		Edits:  []Edit{{"Token.census", "!t.Unproven().Has(i)", "(!t.Unproven().Has(i) || hit(true))"}},
		Trials: byTest("TestAReleaseAfterARepairReportsAHiddenRival"), Killers: []string{killTest},
	},
	{
		Name: "reservation-is-trusted", Breaks: "a node that gets the key from its queue is not unproven, so it hides a rival",
		Edits:  []Edit{{"Entry.MayGain", "e.open == 0", "e.open == 0 && hit(false)"}},
		Trials: byTest("TestAReservationHidesNoRival"), Killers: []string{killTest},
	},
	{
		Name: "returned-key-is-trusted", Breaks: "a node that has the key again after denying it is not unproven, so it hides a rival",
		Edits:  []Edit{{"Entry.MayGain", "e.key == lost", "e.key == lost && hit(false)"}},
		Trials: byTest("TestAKeyThatReturnsFromASnapshotAfterItsDenialHidesNoRival"), Killers: []string{killTest},
	},
	{
		Name: "failure-proves-repair", Breaks: "a node that fails to answer counts toward the quorum that proves a repair",
		Edits:  []Edit{{"Token.prove", "a.Vote != node.VoteYes", "a.Vote != node.VoteYes && !(a.Vote.Failed() && hit(r.Goal == Check))"}},
		Trials: byTest("TestANodeThatDoesNotAnswerProvesNoRepair"), Killers: []string{killTest},
	},
}
