package main

import "github.com/quorumlock/redlock/chaos/check"

// What an extension changes.
var extensionMutants = []Mutant{
	{
		Name: "end-moved-before-the-answers", Breaks: "an extension moves the end first, and not back when it fails",
		Edits:  []Edit{{"Lock.extendOnNodes", "extension :=", "l.prolong(terms, hit(l.now()), 0)\nextension :="}},
		Trials: simulated("long-work"), Killers: []string{check.CheckOverlap, check.CheckLoss},
	},
	{
		Name: "late-answers-revive", Breaks: "an extension that is answered after the loss makes the lock held again",
		Edits: []Edit{
			{"Lock.extendOnNodes", "l.check(now); err != nil", "l.check(now); err != nil && found.Verdict != lockkey.Held"},
			{"Lock.prolong", "if l.reason == nil {", "if l.reason == nil || hit(true) {\nl.reason = nil"},
		},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "shorter-extension-moves-back", Breaks: "an extension for less than what is left shortens the lock",
		Edits:  []Edit{{"lease.State.Extend", "end <= s.End", "end < s.End && hit(false)"}},
		Trials: simulated("shorter"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "extensions-block-each-other", Breaks: "an automatic extension does not give its turn back",
		Edits:  []Edit{{"Lock.renew", "defer func() { <-semaphore }()", "reached()"}, {"Lock.renew", "defer l.leaveExtenders()", ""}},
		Trials: simulated("long-work"), Killers: []string{killLeak, check.CheckLoss},
	},
	{
		Name: "keep-alive-after-release", Breaks: "a released lock is extended on",
		Edits: []Edit{
			{"Lock.endAndUnlock", "l.timer.Stop()", ""},
			{"Lock.onTimer", "l.check(now)", "unlessReleased(l.check(now))"},
			{
				"lockend.go", "func (l *Lock) onTimer(",
				"func unlessReleased(err error) error {\nif errors.Is(err, ErrReleased) {\nreturn hit[error](nil)\n}\nreturn err\n}\n\nfunc (l *Lock) onTimer(",
			},
			{"Lock.renew", "l.Err()", "unlessReleased(l.Err())"},
			{"Lock.extend", "err := l.Err()", "err := unlessReleased(l.Err())"},
			{"Lock.extendOnNodes", "l.check(start)", "unlessReleased(l.check(start))"},
			{"Lock.recordRequest", "l.reason", "unlessReleased(l.reason)"},
			{"Token.dispatch", "!r.Op.Deletes()", "r.Op == node.OpAcquire"},
		},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckHygiene},
	},
}
