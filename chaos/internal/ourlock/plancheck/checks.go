package plancheck

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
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
// returned early because of [Checker.lacks], or if it has no findings and the run does not meet one
// of the needs in subjects.
func (x *Checker) record(name string, r role, f check.Findings, subjects ...need) {
	x.lacks(subjects...)
	x.results, x.skipped = append(x.results, checked{f, name, r, x.skipped}), ""
}

// found returns the findings of the checks with the given roles, in the order in which they ran.
func (x *Checker) found(roles ...role) (all []check.Findings) {
	for _, c := range x.results {
		if c.Count > 0 && slices.Contains(roles, c.role) {
			all = append(all, c.Findings)
		}
	}
	return all
}

// checkAll runs every check and stores the statistics in s. The caller must already have filled in
// the activity counts of s.
func (x *Checker) checkAll(s *Stats) {
	calls, grants := need{s.Attempts > 0, "no acquire calls"}, need{s.Grants > 0, "no grants"}
	releases, keptAlive := x.has(history.Released, "no releases"), x.has(history.Renews, unused)
	waiters := need{slices.ContainsFunc(x.Calls, func(c history.Call) bool { return !c.Try && c.Set == 0 }), "no caller waited"}
	tickets := x.has(history.Detached, unused)
	sets := need{slices.ContainsFunc(x.Calls, func(c history.Call) bool { return c.Set != 0 }), unused}
	inspected := need{x.Calm >= 0, unfinished}
	rollback := x.Timeout + x.Clean
	outlivesRollback := need{x.MaxTTL > rollback, "the TTL is at most the " + humanize.Length(rollback) + " that a rollback may take"}

	overlaps, revivals := x.Overlaps(), x.RevivedLocks()
	s.Overlaps = overlaps.Count
	s.Damage, s.Progress, s.Skips, s.LeakedKeys = x.Store(), x.Liveness(), x.Skip(), x.Hygiene()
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
	x.record("expiry checks", always, x.Looks(), x.has(history.Read, "no reads"))
	x.record("release results", always, x.FalseResults(), releases)
	x.record(fencing, always, s.Numbers.Wrong, need{s.Numbers.Locks > 0, unused})
	x.record(fencing, unavoidable, s.Numbers.Small)
	x.record("revived locks", revived, revivals, grants)
	x.record("recovery", timed, s.Progress.Stuck, need{s.Progress.Healed+s.Progress.Judged > 0, "no acquire calls after the faults"})
	x.record("refusals", timed, s.Skips.Wrong, need{s.Skips.Held+s.Skips.Groups > 0, "no call was refused a held lock"})
	x.record("orphaned keys", timed, s.LeakedKeys.Orphans, calls, inspected)
	x.record("rollback", assumed, x.Undone(), calls, outlivesRollback)
	x.record("extension after release", assumed, x.Prolonged(), x.requestsRecorded(), x.has(history.Prolongs, "no lock was extended"))
	x.record("loss notification", assumed, x.Losses(), grants)
	x.record("keep-alive", assumed, x.Renewals(), keptAlive)
	x.record("renewal interval", assumed, x.Upkeeps(), keptAlive)
	x.record("key repair", assumed, x.Heals(), x.requestsRecorded(), need{s.Work.Heals > 0 || x.Quick && x.has(history.Missing, "").met, "no repair was due"})
	x.record("confirmation", always, x.Confirmations())
	x.record("grace", assumed, x.Graces())
	x.record("node reuse", assumed, x.Absences(), grants)
	x.record("false outages", assumed, x.Outages(), calls)
	x.record("errors at a deadline", assumed, x.missingClasses(), need{len(x.interrupts) > 0, "no call ran out of time"})
	x.record("false losses", assumed, x.FalseLosses(), releases)
	x.record("call durations", timed, x.Durations(), calls)
	x.record("waiter wake-ups", assumed, x.Idle(), waiters)
	x.record("queue order", assumed, x.Order(), waiters)
	x.record("commands per grant", assumed, x.Costs())
	x.record(validity, assumed, x.Deadlines(&s.Margin), grants)
	x.record("restart guard", assumed, x.YoungVotes(), grants)
	x.record("loss guard", assumed, x.bareGrants(s), grants)
	s.Resumption = x.Resume()
	x.record("resumption after restarts", assumed, s.Resumption.Late)
	x.record("tickets", assumed, x.Tickets(), tickets)
	x.record("lock sets", assumed, x.Sets(), sets)
	s.Waits = x.Deadlocks()
	x.record("deadlocks", timed, s.Waits.Stuck, calls)
	x.record("ticket and set cleanup", assumed, x.Leaks(), need{tickets.met || sets.met, unused})
}
