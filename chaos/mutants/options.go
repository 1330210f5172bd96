package main

// Bugs in the options of a single call.
var optionsMutants = []Mutant{
	{
		Name: "timeout-of-the-client", Breaks: "a round uses the client's NodeTimeout instead of the per-call value",
		Edits:  []Edit{{"acquisition.keySpec", "a.timeout", "hit(a.client.opts.NodeTimeout)"}},
		Trials: byTest("TestARoundTakesTheNodeTimeoutOfTheCall"), Killers: []string{killTest},
	},
	{
		Name: "drift-of-a-call-stays", Breaks: "a per-call Drift option also changes the drift of all later calls",
		Edits: []Edit{{
			"Options.with", "	c.Drift = &drift\n	for ", "	c.Drift = hit(o.Drift)\n	_ = drift\n	for "}},
		Trials: byTest("TestTheDriftOfACallDoesNotAffectLaterCalls"), Killers: []string{killTest},
	},
}
