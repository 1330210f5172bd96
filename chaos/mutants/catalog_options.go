package main

// Bugs in the options of a single call, and in the timeout that follows from the options.
var optionsMutants = []Mutant{
	{
		Name: "timeout-of-the-client", Breaks: "a round uses the client's NodeTimeout instead of the per-call value",
		Edits:  []Edit{{"acquisition.keySpec", "a.timeout.ForLock(a.terms)", "hit(a.client.timeout.Node)"}},
		Trials: byTest("TestARoundTakesTheNodeTimeoutOfTheCall"), Killers: []string{killTest},
	},
	{
		Name: "drift-of-a-call-stays", Breaks: "a per-call Drift option also changes the drift of all later calls",
		Edits: []Edit{{
			"Options.changedBy", "	c.Drift = &drift\n	for ", "	c.Drift = hit(o.Drift)\n	_ = drift\n	for "}},
		Trials: byTest("TestTheDriftOfACallDoesNotAffectLaterCalls"), Killers: []string{killTest},
	},
	{
		Name: "long-wait-before-the-loss", Breaks: "an extension on one node waits so long that a dead connection is replaced too late",
		Edits:  []Edit{{"Timeout.BeforeRetry", "left-left/3", "hit(left)"}},
		Trials: byTest("TestOneNodeKeepsALockThroughAnOutageThatEndsShortlyBeforeTheLoss"), Killers: []string{killTest},
	},
	{
		Name: "hedge-after-hedge", Breaks: "a client keeps dialing its only node while that node has paused its writes",
		Edits:  []Edit{{"conn.overtakeLocked", "maxStall", "hit[time.Duration](0)"}},
		Trials: byTest("TestASlowOnlyNodeGetsFewDials"), Killers: []string{killTest},
	},
}
