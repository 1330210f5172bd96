package main

// Bugs in Shutdown and Close.
var shutdownMutants = []Mutant{
	{
		Name: "shutdown-skips-the-flush", Breaks: "Shutdown does not send the deletes that are pending in the background cleanup",
		Edits:  []Edit{{"Client.flush", "c.nodes.Flush(limit)", "hit[[]string](nil)"}},
		Trials: byTest("TestShutdownDeletesKeysThatACancelledReleaseLeft"), Killers: []string{killTest},
	},
	{
		Name: "release-not-counted-from-its-start", Breaks: "Shutdown does not wait for a Release that has not sent its deletes yet",
		Edits: []Edit{
			{"Lock.releaseWith", "l.client.nodes.Activity.Enter()", "reached()"},
			{"Lock.releaseWith", "defer l.client.nodes.Activity.Leave()", ""},
		},
		Trials: byTest("TestShutdownWaitsForAReleaseThatHasSentNothingYet"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-releases-runs", Breaks: "Shutdown releases a lock while the function passed to Do is still running",
		Edits:  []Edit{{"Client.releaseOnShutdown", "l.delivered", "(l.delivered || hit(true))"}},
		Trials: byTest("TestShutdownWaitsForARunAlsoWithReleaseOnShutdown"), Killers: []string{killTest},
	},
	{
		Name: "shutdown-does-not-wait", Breaks: "Shutdown does not wait if exactly one operation is still running",
		Edits:  []Edit{{"Activity.Wait", "a.running == 0", "a.running <= hit(1)"}},
		Trials: byTest("TestShutdownDuringAnAcquisitionLeavesNothing"), Killers: []string{killTest},
	},
	{
		Name: "register-after-close", Breaks: "a lock that is granted while the client is closing outlives the client",
		Edits:  []Edit{{"Client.register", "return false", "reached()"}, {"Client.deliver", "return false", "reached()"}},
		Trials: byTest("TestNoLockOutlivesAClientThatIsClosedMeanwhile"), Killers: []string{killTest},
	},
}
