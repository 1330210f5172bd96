package main

// Directories of the tests for scheduled jobs.
const (
	onceTests   = "once"
	recordTests = "internal/jobs/record"
	periodTests = "internal/jobs/period"
)

// Bugs that repeat or skip a period of a scheduled job, or that misreport its state.
var jobMutants = []Mutant{
	{
		Name: "job-record-ends-with-the-context", Breaks: "a job's record is not retried after the caller's context has ended, so a short outage repeats the period",
		Edits:  []Edit{{"jobrun.run.write", "context.WithoutCancel(ctx)", "hit(ctx)"}},
		Trials: byTestIn(onceTests, "TestTheRecordIsRetriedDuringAnOutageAfterTheContextIsCanceled"), Killers: []string{killTest},
	},
	{
		Name: "job-not-rechecked-under-the-lock", Breaks: "a waiter does not read the record once it has the lock, and repeats the previous holder's period",
		Edits:  []Edit{{"jobrun.run.find", "err := r.read(ctx)", "var err error; if holdsLock { reached() } else { err = r.read(ctx) }"}},
		Trials: byTestIn(onceTests, "TestOneHostRunsAndTheOthersWaitForItsResult"), Killers: []string{killTest},
	},
	{
		Name: "job-record-needs-a-quorum", Breaks: "a record that only a minority of nodes still has is ignored, so its period runs again",
		Edits:  []Edit{{"record.Judge", "r.Expired(now)", "(r.Expired(now) || hit(true))"}},
		Trials: byTestIn(recordTests, "TestWhichRecordCountsAndIsCopied"), Killers: []string{killTest},
	},
	{
		Name: "job-adopts-an-old-keep-record", Breaks: "the -keep record of an earlier period counts for the current period, which is silently skipped",
		Edits:  []Edit{{"record.Details.countsFor", "!d.Ended.Before(p.Start)", "(!d.Ended.Before(p.Start) || !d.Ended.IsZero() && hit(true))"}},
		Trials: byTestIn(recordTests, "TestAKeepRecordCountsOnlyForThePeriodInWhichItEnded"), Killers: []string{killTest},
	},
	{
		Name: "job-week-has-the-calendar-year", Breaks: "a week that starts in late December gets the ID of that year's first week, and is silently skipped",
		Edits:  []Edit{{"period.Calendar.id", "year, week := nominal.ISOWeek()", "year, week := nominal.ISOWeek(); if year != nominal.Year() { year = hit(nominal.Year()) }"}},
		Trials: byTestIn(periodTests, "TestPeriodsPartitionTimeAndHaveUniqueIDs"), Killers: []string{killTest},
	},
	{
		Name: "job-zone-name-is-not-stored", Breaks: "a zone name with an underscore is not stored, so status cannot judge a job in America/New_York",
		Edits:  []Edit{{"period.Calendar.Schedule", "zoneCharacters", `hit(strings.ReplaceAll(zoneCharacters, "_", ""))`}},
		Trials: byTestIn(periodTests, "TestAStoredScheduleKeepsTheTimeZone"), Killers: []string{killTest},
	},
	{
		Name: "job-forgets-its-success", Breaks: "a running Job repeats its period after a flush of all nodes",
		Edits:  []Edit{{"jobrun.run.reconcile", "r.Memory.load(r.slot.Name)", `hit(token.Value(""))`}},
		Trials: byTestIn(onceTests, "TestTheManualsLoopRunsOnceAlthoughAllNodesLoseTheirData"), Killers: []string{killTest},
	},
	{
		Name: "job-undoes-an-unlock", Breaks: "a running Job restores a record that an operator has deleted, so the period is silently skipped",
		Edits:  []Edit{{"jobrun.run.reconcile", "isLost(attempt)", `(isLost(attempt) || found == "" && hit(true))`}},
		Trials: byTestIn(onceTests, "TestAJobDoesNotRestoreARecordThatUnlockHasDeleted"), Killers: []string{killTest},
	},
	{
		Name: "job-is-healthy-in-every-retry", Breaks: "a job that always fails counts as healthy whenever a retry is running",
		Edits:  []Edit{{"health.isRepeatedRetry", "e.Attempts > firstRetry", "(e.Attempts > firstRetry && hit(false))"}},
		Trials: byTestIn(onceTests, "TestAJobIsFailingDuringEveryRetryButTheFirst"), Killers: []string{killTest},
	},
	{
		Name: "job-history-trusts-any-holder", Breaks: "a period whose host crashed is shown as running while another period holds the job's lock",
		Edits:  []Edit{{"history.Job.isHeld", "v.Token() == lockToken", "(v.Token() == lockToken || hit(true))"}},
		Trials: byTestIn(onceTests, "TestHistoryShowsWhatBecameOfEachPeriodSinceTheFirst"), Killers: []string{killTest},
	},
}
