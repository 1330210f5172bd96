package plancheck

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A role determines under which conditions the findings of a check are violations.
type role int

const (
	always      role = iota
	damage           // expected if the plan breaks an assumption, otherwise violations
	assumed          // violations unless the plan breaks an assumption
	timed            // violations unless the plan breaks an assumption or the machine stalled
	unavoidable      // never violations, as no lock prevents them; expected if an assumption is broken
)

// The names under which several results are reported as one check.
const (
	lostUpdates = "lost updates"
	fencing     = "fencing tokens"
)

// validity is the name of the check whose outcome has the [check.Margin].
const validity = "validity"

type checked struct {
	check.Findings
	name    string
	role    role
	skipped string // the reason why the check was skipped, if it was
}

// record stores the findings of the check that has just run. The check counts as skipped if it
// returned early because of [index.lacks], or if it has no findings and the run does not meet one
// of the needs in subjects.
func (x *index) record(name string, r role, f check.Findings, subjects ...need) {
	x.lacks(subjects...)
	x.results, x.skipped = append(x.results, checked{f, name, r, x.skipped}), ""
}

// found returns the findings of the checks with the given roles, in the order in which they ran.
func (x *index) found(roles ...role) (all []check.Findings) {
	for _, c := range x.results {
		if c.Count > 0 && slices.Contains(roles, c.role) {
			all = append(all, c.Findings)
		}
	}
	return all
}

// checkAll runs every check and stores the statistics in s. The caller must already have filled in
// the activity counts of s.
func (x *index) checkAll(s *Stats) {
	calls, grants := need{s.Attempts > 0, "no acquire calls"}, need{s.Grants > 0, "no grants"}
	releases, keptAlive := x.has(history.Released, "no releases"), x.has(history.Renews, unused)
	waiters := need{slices.ContainsFunc(x.Calls, func(c history.Call) bool { return !c.Try && c.Set == 0 }), "no caller waited"}
	tickets := x.has(history.Detached, unused)
	sets := need{slices.ContainsFunc(x.Calls, func(c history.Call) bool { return c.Set != 0 }), unused}
	inspected := need{x.Calm >= 0, unfinished}

	overlaps, revivals, ends := x.Overlaps(), x.revivals(), x.ends()
	s.Overlaps, s.Revivals = overlaps.Count, revivals.Count
	s.Damage, s.Progress, s.Skips, s.LeakedKeys = x.Store(), x.liveness(), x.skip(), x.hygiene()
	s.Numbers = x.Fences()
	revived := assumed
	if revivals.Count == x.lateRecords() {
		revived = timed
	}

	x.record("mutual exclusion", damage, overlaps, grants)
	x.record(lostUpdates, damage, s.Damage.Violations, need{s.Damage.Writes > 0, "no writes"})
	x.record("key ownership", always, s.LeakedKeys.Foreign, x.watched(), x.has(history.Deleted, "no key was deleted"))
	x.record("key TTLs", always, s.LeakedKeys.WithoutTTL, calls, need{x.Watched || inspected.met, unfinished})
	x.record("goroutine leaks", always, goroutines(x, s.LeakedKeys.Goroutines), x.has(history.End, unfinished))
	x.record("expiry checks", always, x.looks(ends), x.has(history.Read, "no reads"))
	x.record("release results", always, x.falseResults(ends), releases)
	x.record(fencing, always, s.Numbers.Wrong, need{s.Numbers.Locks > 0, unused})
	x.record(fencing, unavoidable, s.Numbers.Small)
	x.record("revived locks", revived, revivals, grants)
	x.record("recovery", timed, s.Progress.Stuck, need{s.Progress.Healed+s.Progress.Judged > 0, "no acquire calls after the faults"})
	x.record("refusals", timed, s.Skips.Wrong, need{s.Skips.Held+s.Skips.Groups > 0, "no call was refused a held lock"})
	x.record("orphaned keys", timed, s.LeakedKeys.Orphans, calls, inspected)
	x.record("rollback", assumed, x.undone(), calls)
	x.record("extension after release", assumed, x.prolonged(), x.requestsRecorded(), x.has(history.Prolongs, "no lock was extended"))
	x.record("loss notification", assumed, x.losses(), grants)
	x.record("keep-alive", assumed, x.renewals(), keptAlive)
	x.record("renewal interval", assumed, x.upkeep(), keptAlive)
	x.record("key repair", assumed, x.heals(), x.requestsRecorded(), need{s.Work.Heals > 0 || x.Quick && x.has(history.Missing, "").met, "no repair was due"})
	x.record("confirmation", always, x.confirms())
	x.record("grace", assumed, x.graces())
	x.record("node reuse", assumed, x.absences(), grants)
	x.record("false outages", assumed, x.outages(), calls)
	x.record("errors at a deadline", assumed, x.missingClasses(), need{len(x.interrupts) > 0, "no call ran out of time"})
	x.record("false losses", assumed, x.falseLosses(ends), releases)
	x.record("call durations", timed, x.durations(), calls)
	x.record("waiter wake-ups", assumed, x.idle(), waiters)
	x.record("queue order", assumed, x.turns(), waiters)
	x.record("commands per grant", assumed, x.costs())
	x.record(validity, assumed, x.deadlines(&s.Margin), grants)
	x.record("restart guard", assumed, x.youngVotes(), grants)
	x.record("loss guard", assumed, x.bareGrants(s), grants)
	s.Resumption = x.resumption()
	x.record("resumption after restarts", assumed, s.Resumption.Late)
	x.record("tickets", assumed, x.tickets(), tickets)
	x.record("lock sets", assumed, x.sets(), sets)
	s.Waits = x.waits()
	x.record("deadlocks", timed, s.Waits.Stuck, calls)
	x.record("ticket and set cleanup", assumed, x.leaks(), need{tickets.met || sets.met, unused})
}
