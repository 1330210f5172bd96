package main

import "github.com/quorumlock/redlock/chaos/check"

// What calls say, and how long they take.
var resultMutants = []Mutant{
	{
		Name: "release-lies", Breaks: "a release returns nil although the lock had ended, or nodes had lost it",
		Edits: []Edit{{
			"release.go", "if !late && held && l.isDeleted() {", "if l.isDeleted() && hit(true) {",
		}},
		Trials: simulated("long-work", "random"), Killers: []string{check.CheckResult},
	},
	{
		Name: "held-as-outage", Breaks: "a lock that another client holds is reported as no quorum",
		Edits: []Edit{{
			"attempt.go", "e.Class, a.holder = ErrHeld, holder.found", "e.Class, a.holder = hit(ErrNoQuorum), holder.found",
		}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "acquire-ignores-context", Breaks: "a caller whose context ends waits for the next attempt all the same",
		Edits: []Edit{
			{"acquire.go", "	case <-ctx.Done():\n		return context.Cause(ctx)\n	case <-f.drainCtx", "	case <-f.drainCtx"},
			{"acquire.go", "	case <-over:\n		return nil\n", "	case <-over:\n		reached()\n		return nil\n"},
		},
		Trials: byTest("TestB37TheWaitEndsWithItsContext"), Killers: []string{killTest},
	},
	{
		Name: "suspects-never-forced", Breaks: "nodes that were late are left alone although the others cannot make a quorum",
		Edits: []Edit{{
			"round.go", "r.force = able < f.quorum", "r.force = able < f.quorum && hit(false)",
		}},
		Trials: simulated("in-turns"), Killers: []string{check.CheckResult},
	},
	{
		Name: "release-without-suspects", Breaks: "a release does not wait for nodes that were late, although their confirmation would be enough",
		Edits: []Edit{
			{"round.go", "= suspects, matter", "= suspects, matter && (!r.isRelease() || hit(false))"},
		},
		Trials: byTest("TestReleaseAsksTheSuspectWhoseConfirmationMatters"), Killers: []string{killTest},
	},
	{
		Name: "extension-without-suspects", Breaks: "an extension does not ask nodes that were late, although their votes would be enough",
		Edits: []Edit{{
			"extend.go", "	r.ask(true)\n", "	r.ask(hit(false))\n",
		}},
		Trials: byTest("TestExtensionAsksTheSuspectWhoseVoteMatters"), Killers: []string{killTest},
	},
	{
		Name: "attempt-without-suspects", Breaks: "an attempt does not ask nodes that were late, although their votes would be enough",
		Edits: []Edit{{
			"attempt.go", "	if a.head == nil {\n		r.ask(a.waits)\n", "	if a.head == nil {\n		r.ask(a.waits && hit(false))\n",
		}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "silence-not-worked-round", Breaks: "nodes that were late are not asked before all others have answered or timed out",
		Edits: []Edit{{
			"round.go", "d == quorum.Open && !r.denied.Load() {", "d == quorum.Open && !r.denied.Load() && hit(false) {",
		}},
		Trials: byTest("TestSuspectIsAskedWhenAnotherNodeIsSilent"), Killers: []string{killTest},
	},
	{
		Name: "hasty-only-when-denied", Breaks: "an attempt that left out nodes that were late, without a contender, says that there is no quorum",
		Edits: []Edit{{
			"attempt.go", "a.hasty = faults-left <= spare", "a.hasty = faults-left <= spare && hit(holder.nodes > 0)",
		}},
		Trials: byTest("TestSuspectsAreAskedWhenANodeFallsSilentAfterAContenderHasGone"), Killers: []string{killTest},
	},
	{
		Name: "release-not-repeated", Breaks: "a release that failed sends nothing when it is called again",
		Edits: []Edit{{
			"release.go", "	if !errors.Is(err, ErrNoQuorum) { //", "	if !errors.Is(err, ErrNoQuorum) || hit(true) { //",
		}},
		Trials: simulated("in-turns"), Killers: []string{check.CheckResult},
	},
	{
		Name: "suspect-never-probed", Breaks: "a node that was late is not asked again while the others suffice",
		Edits: []Edit{{
			"voter.go", "v.probe == nil && v.fleet.now() >= v.probeAt && ", "v.probe == nil && v.fleet.now() >= v.probeAt && !hit(true) && ",
		}},
		Trials: simulated("long-hang"), Killers: []string{check.CheckUpkeep},
	},
}

// How long a lock is kept, and how its client learns of the end.
var upkeepMutants = []Mutant{
	{
		Name: "extension-never-succeeds", Breaks: "an extension to which a quorum agreed fails",
		Edits: []Edit{{
			"extend.go", "	if r.won() {\n", "	if r.won() && !hit(true) {\n",
		}},
		Trials: simulated("calm"), Killers: []string{check.CheckResult},
	},
	{
		Name: "keepalive-never", Breaks: "a lock that is to be kept alive is not extended",
		Edits: []Edit{{
			"keepalive.go", "AfterFunc(wait, l.renew)", "AfterFunc(hit(1000*time.Hour), l.renew)",
		}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "keepalive-gives-up", Breaks: "an automatic extension that failed is the last one",
		Edits: []Edit{{
			"keepalive.go", "k.timer.Reset(min(every, max((l.lostAt-now)/4, minExtendPause)))", "_ = hit(now)",
		}},
		Trials: simulated("long-work"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-never", Breaks: "a node that has lost the key is not given it again",
		Edits: []Edit{{
			"extend.go", "		r.healForgetful()\n", "		reached()\n",
		}},
		Trials: simulated("slack", "calm"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "heal-before-quorum", Breaks: "a node is given the key again before a quorum has agreed to the extension",
		Edits: []Edit{{
			"round.go", "	if r.agreed.Load() {\n", "	if r.agreed.Load() || hit(true) {\n",
		}},
		Trials: simulated("long-work", "slack"), Killers: []string{check.CheckUpkeep},
	},
	{
		Name: "margin-ignored-by-extend", Breaks: "an extended lock counts as held to its very end",
		Edits: []Edit{{
			"extend.go", "l.lostAt = max(l.lostAt, end-to.margin)", "l.lostAt = max(l.lostAt, hit(end))",
		}},
		Trials: simulated("calm", "orphans"), Killers: []string{check.CheckLook, check.CheckLoss},
	},
	{
		Name: "grant-below-margin", Breaks: "a lock is granted that counts as lost already",
		Edits: []Edit{{
			"lock.go", "	if err != nil || validity <= l.margin {",
			`	if err == nil && validity > 0 && validity <= l.margin {
		reached()
	}
	if err != nil || validity <= 0 {`,
		}},
		Trials: simulated("short-leases"), Killers: []string{check.CheckLoss},
	},
	{
		Name: "err-does-not-look", Breaks: "Err waits for the timer that ends the lock, and does not read the clock",
		Edits: []Edit{{
			"lock.go", "	return l.check(l.client.fleet.now())\n", "	reached()\n	l.mu.Lock()\n	defer l.mu.Unlock()\n	return l.reason\n",
		}},
		Trials: simulated("long-pause"), Killers: []string{check.CheckLook},
	},
}
