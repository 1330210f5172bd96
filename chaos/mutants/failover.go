package main

// Bugs in the confirmation of locks after a Sentinel failover.
var failoverMutants = []Mutant{
	{
		Name: "confirmation-gives-up", Breaks: "a confirmation that the new master refuses is not repeated, so the key expires under its holder",
		Edits:  []Edit{{"Client.confirmLocks", "len(pending) == 0", "len(pending) == 0 || hit(true)"}},
		Trials: byTest("TestAConfirmationOutlastsANewMasterThatRefusesWrites"), Killers: []string{killTest},
	},
	{
		Name: "confirmation-ends-at-shutdown", Breaks: "a lock is not confirmed while Shutdown waits for its holder",
		Edits:  []Edit{{"Client.confirmLocks", "c.nodes.Activity.Closed", "hit(c.nodes.Activity.Draining)"}},
		Trials: byTest("TestAConfirmationContinuesWhileShutdownWaitsForTheHolder"), Killers: []string{killTest},
	},
	{
		Name: "confirmations-pile-up", Breaks: "each failover adds a loop of confirmations",
		Edits:  []Edit{{"Client.confirmLocks", "(*cancelPrevious)()", "reached()"}},
		Trials: byTest("TestFailoversInARowCostEachLockOneConfirmationPerSecond"), Killers: []string{killTest},
	},
	{
		Name: "confirmation-without-drift", Breaks: "a confirmed key expires before the validity on a master with a fast clock",
		Edits:  []Edit{{"Terms.withValidity", "validity + t.Drift", "hit(validity)"}},
		Trials: byTest("TestAConfirmationAllowsForTheDriftOfTheNewMaster"), Killers: []string{killTest},
	},
}
