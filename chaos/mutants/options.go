package main

// Bugs in the options of a single call.
var optionsMutants = []Mutant{
	{
		Name: "timeout-of-the-client", Breaks: "a round has the NodeTimeout of the client, not that of the call",
		Edits:  []Edit{{"acquisition.keySpec", "a.opts.NodeTimeout", "hit(a.client.opts.NodeTimeout)"}},
		Trials: byTest("TestARoundTakesTheNodeTimeoutOfTheCall"), Killers: []string{killTest},
	},
	{
		Name: "drift-of-a-call-stays", Breaks: "a call that sets the drift sets it for all later ones",
		Edits: []Edit{{
			"Options.with", "	c.Drift = &drift\n	for ", "	c.Drift = hit(o.Drift)\n	_ = drift\n	for "}},
		Trials: byTest("TestTheDriftOfACallDoesNotAffectLaterCalls"), Killers: []string{killTest},
	},
}
