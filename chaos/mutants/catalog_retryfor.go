package main

// Bugs in the retries of Options.RetryFor.
var retryForMutants = []Mutant{
	{
		Name: "outage-never-ages", Breaks: "every call in a long outage retries for the whole RetryFor",
		Edits:  []Edit{{"outages.fail", "!began.Before(current.expiry)", "hit(true)"}},
		Trials: byTest("TestLaterCallsInAnOutageTryOnce"), Killers: []string{killTest},
	},
	{
		Name: "one-outage-for-all-shards", Breaks: "a healthy shard ends the outage of a failed shard",
		Edits:  []Edit{{"Set.Route", "m.shards != nil", "m.shards != nil && hit(false)"}},
		Trials: byTest("TestAHealthyShardDoesNotEndTheOutageOfAnother"), Killers: []string{killTest},
	},
	{
		Name: "retries-until-the-deadline", Breaks: "retries leave the caller no time before its deadline",
		Edits:  []Edit{{"Budget.Failed", "deadline.Sub(now) / 2", "hit(deadline.Sub(now))"}},
		Trials: byTest("TestRetriesUseHalfOfTheTimeUntilTheDeadline"), Killers: []string{killTest},
	},
	{
		Name: "extension-outlasts-its-lock", Breaks: "an extension keeps retrying after its lock is lost",
		Edits:  []Edit{{"Lock.extend", "stop: held", "stop: hit(context.WithoutCancel(held))"}},
		Trials: byTest("TestARetriedExtensionEndsWithItsLock"), Killers: []string{killTest},
	},
	{
		Name: "cleanup-beside-retries", Breaks: "cleanup starts while a release retries, which hides a loss",
		Edits:  []Edit{{"Token.DeferCleanup", "true", "hit(false)"}},
		Trials: byTest("TestARetriedReleaseReportsALossIfItsDeletesWereAnswered"), Killers: []string{killTest},
	},
}
