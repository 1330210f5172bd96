package main

// Bugs that make Shutdown close the client before its keys are deleted.
var shutdownMutants = []Mutant{
	{
		Name: "shutdown-skips-the-flush", Breaks: "Shutdown does not send the deletes that are pending in the background cleanup",
		Edits:  []Edit{{"Client.flush", "c.nodes.Flush(ctx)", "hit[[]string](nil)"}},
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
}
