package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the automatic extension of a lock, and in its limits MaxHold and MaxCount.
var keepAliveMutants = []Mutant{
	{
		Name: "keepalive-never", Breaks: "keep-alive never extends the lock",
		Edits:  []Edit{{"Lock.KeepAlive", "l.scheduleRenewalLocked(now,", "l.scheduleRenewalLocked(now, hit(1000*time.Hour)+"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "keepalive-gives-up", Breaks: "keep-alive stops after one failed extension",
		Edits:  []Edit{{"Lock.renew", "l.scheduleRenewalLocked(now, max(k.Failed(&l.lease, terms, now)-spent, 0))", "_ = hit(now)"}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "keep-alive-begins-late", Breaks: "the first renewal is due one interval after the KeepAlive call, not after the last grant",
		Edits:  []Edit{{"Schedule.Start", "min(max(granted+every-now, 0), every)", "hit(every + 0*granted)"}},
		Trials: byTest("TestRaisingACapRestoresTheFullTTL"), Killers: []string{killTest},
	},
	{
		Name: "keep-alive-after-release", Breaks: "keep-alive continues to extend a released lock",
		Edits: []Edit{
			{"Lock.endAndUnlock", "l.timer.Stop()", ""},
			{"Lock.onTimer", "l.check(now)", "unlessReleased(l.check(now))"},
			{
				"lock.go", "func (l *Lock) onTimer(",
				"func unlessReleased(err error) error {\nif errors.Is(err, ErrReleased) {\nreturn hit[error](nil)\n}\nreturn err\n}\n\nfunc (l *Lock) onTimer(",
			},
			{"Lock.renew", "l.Err()", "unlessReleased(l.Err())"},
			{"Lock.tryExtend", "err := l.Err()", "err := unlessReleased(l.Err())"},
			{"Lock.extendOnNodes", "l.check(start)", "unlessReleased(l.check(start))"},
			{"Lock.recordRequest", "l.reason", "unlessReleased(l.reason)"},
			{"Token.dispatch", "!r.Op.Deletes()", "r.Op == node.OpAcquire"},
		},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "extensions-block-each-other", Breaks: "an automatic extension does not release its semaphore, which blocks later extensions",
		Edits:  []Edit{{"Lock.renew", "defer func() { <-semaphore }()", "reached()"}, {"Lock.renew", "defer l.leaveExtenders()", ""}},
		Trials: simulated("long-work"), Killers: []string{killLeak, check.CheckLoss},
	},
	{
		Name: "do-does-not-keep-alive", Breaks: "Do does not keep the lock alive while its function runs",
		Edits:  []Edit{{"do", "lock.KeepAlive(KeepAliveOptions{})", "hit[error](nil)"}},
		Trials: simulated("calls"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "failed-extension-waits", Breaks: "a failed renewal is retried only after the full renewal interval",
		Edits:  []Edit{{"Schedule.Failed", "min(s.interval(t), state.RetryDelay(now))", "hit(s.interval(t))"}},
		Trials: byTest("TestAFailedExtensionIsTriedAgainSooner"), Killers: []string{killTest},
	},
	{
		Name: "failed-extension-counts", Breaks: "a failed extension counts toward MaxCount",
		Edits:  []Edit{{"Schedule.Failed", "return", "s.count += hit(1)\nreturn"}},
		Trials: byTest("TestAFailedExtensionDoesNotCount"), Killers: []string{killTest},
	},
	{
		Name: "one-extension-more", Breaks: "keep-alive makes one extension more than MaxCount allows",
		Edits: []Edit{
			{"Schedule.Next", "s.count+1 >=", "hit(s.count) >="},
			{"Schedule.Next", "|| s.count >=", "|| hit(s.count) >"},
		},
		Trials: simulated("calls"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "maxhold-ignored", Breaks: "a lock is kept alive for longer than MaxHold",
		Edits:  []Edit{{"Schedule.Next", "left <= t.TTL", "left <= t.TTL && hit(false)"}},
		Trials: byTest("TestACapDoesNotShortenTheStopMargin"), Killers: []string{killTest},
	},
	{
		Name: "renewals-skip", Breaks: "a renewal is dropped instead of queued if the concurrency limit is reached",
		Edits:  []Edit{{"Limiter.Begin", "l.waiting.Push(&minheap.Entry[T]{Value: item, Due: deadline})", "reached()"}},
		Trials: byTest("TestConcurrentRenewalsAreLimited"), Killers: []string{killTest},
	},
	{
		Name: "renewals-last-first", Breaks: "queued renewals run in reverse order, so the most urgent lock is extended last",
		Edits:  []Edit{{"Limiter.Begin", "Due: deadline", "Due: hit(-deadline)"}},
		Trials: byTest("TestTheLockThatExpiresFirstIsRenewedFirst"), Killers: []string{killTest},
	},
}
