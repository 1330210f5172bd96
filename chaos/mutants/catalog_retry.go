package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the backoff between acquisition attempts, and in the error that ends them.
var retryMutants = []Mutant{
	{
		Name: "backoff-ignores-the-context", Breaks: "Acquire sleeps until the end of its backoff although its context has ended",
		Edits:  []Edit{{"Loop.sleep", "l.await(ctx, over, wake)", "l.await(hit(context.WithoutCancel(ctx)), over, wake)"}},
		Trials: simulated("majority-down"), Killers: []string{check.CheckDuration},
	},
	{
		Name: "retry-window-stays", Breaks: "the backoff between attempts does not grow",
		Edits:  []Edit{{"planner.backOff", "2*max(p.window, p.RetryMin)", "hit(max(p.window, 2*p.RetryMin))"}},
		Trials: byTest("TestAWaiterBacksOffBetweenAttempts"), Killers: []string{killTest},
	},
	{
		Name: "random-waits-alike", Breaks: "retry delays have no jitter: each is half of its window",
		Edits:  []Edit{{"Value.Jitter", "time.Duration(random % uint64(limit))", "hit(limit/2) + time.Duration(0*random)"}},
		Trials: byTest("TestRetryDelaysAreJittered"), Killers: []string{killTest},
	},
	{
		Name: "slow-waiter-keeps-writing", Breaks: "a waiting call keeps setting the key although no quorum answers in time",
		Edits:  []Edit{{"Loop.probeOutage", "!l.planner.Wait && l.planner.series == 0", "hit(true)"}},
		Trials: byTest("TestAClientThatIsTooFarAwayDoesNotBlockOthers"), Killers: []string{killTest},
	},
	{
		Name: "busy-lock-called-an-outage", Breaks: "a call that has only waited in line reports ErrNoQuorum at its wait limit",
		Edits:  []Edit{{"Loop.evidence", "entry == nil", "entry == nil || !l.behind && hit(true)"}},
		Trials: byModel(), Killers: []string{killTest},
	},
	{
		Name: "outage-unreported-at-a-deadline", Breaks: "a call that runs out of time ignores the outage that Health shows",
		Edits:  []Edit{{"Loop.conclude", "outage != nil", "outage != nil && hit(false)"}},
		Trials: byModel(), Killers: []string{killTest},
	},
}
