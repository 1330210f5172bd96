package plancheck

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Stats holds the statistics of a run.
type Stats struct {
	check.Activity
	Attempts int // acquire calls
	Delayed  int // grants with a bare quorum, after the loss guard's full delay

	Overlaps   int // pairs of overlapping hold intervals
	Damage     check.Damage
	Numbers    check.Numbers
	Progress   Progress
	Skips      Skips
	LeakedKeys LeakedKeys
	Work       history.Work
	Margin     check.Margin

	LossesWhileHeld int // how often a node lost its data while a client held a lock
	Resumption      Resumption

	Mix   history.Mix
	Waits Waits
}

// A Report is the result of [Judge].
type Report struct {
	Verdict  check.Verdict
	Why      string          // a one-line explanation of the verdict
	Findings []check.Finding // violations (expected with UnsafeDetected), by check and then by time
	Missing  []string        // reasons to consider the run inconclusive
	Stats    Stats
	Checks   []check.Outcome // the outcome of every check, including skipped checks
}

// Judge runs all checks and returns a verdict.
//
// If the plan keeps the assumptions (classes InModel and Slack, or an unknown class), any finding
// is a violation. A plan that breaks an assumption must cause overlaps, lost updates or fencing
// tokens that are too small. Late grants and late deletions in such a run are attributed to the
// broken assumption. Some findings are violations in every plan: deleting another token's key,
// setting a key without a TTL, leaking goroutines, and wrong fencing tokens while A5 held.
//
// A run that [Stalled] is inconclusive if only checks that depend on time limits failed, or if the
// stall lasted half a second or longer. Safety violations count regardless of stalls.
func Judge(h *history.History, floors history.Floors) Report {
	x := NewChecker(h)
	var r Report
	s := &r.Stats
	x.count(s)
	x.checkAll(s)
	r.Missing = x.honesty(floors, s)
	activity := x.activity(floors, r.Missing)
	certain := count(x.found(always)) // violations that a stall cannot cause
	if h.Class == history.OutOfModel {
		r.outOfModel(x.found(always), x.found(damage, unavoidable))
	} else {
		r.inModel(slices.Concat(x.found(always), x.found(damage), x.found(assumed, timed)))
		certain += count(x.found(damage, assumed))
	}
	if Stalled(&h.Header) && certain == 0 {
		r.discountStall(h.Noise)
	}
	r.Checks = append(x.outcomes(s), activity)
	return r
}

func (r *Report) inModel(all []check.Findings) {
	r.Findings = list(all)
	switch n := count(all); {
	case n > 0:
		r.Verdict, r.Why = check.Violation, fmt.Sprintf("%d findings, the first: %s", n, r.Findings[0].Text)
	case len(r.Missing) > 0:
		r.Verdict, r.Why = check.InconclusiveRun, r.Missing[0]
	default:
		r.Verdict, r.Why = check.AsPromised, fmt.Sprintf("%d grants, %d contended acquire calls, no overlap, no lost update", r.Stats.Grants, r.Stats.Contended)
	}
}

func (r *Report) outOfModel(never, harm []check.Findings) {
	lost, small := r.Stats.Damage.Lost, r.Stats.Numbers.Small.Count
	switch {
	case count(never) > 0:
		r.Findings = list(append(never, harm...))
		r.Verdict, r.Why = check.Violation, "the broken assumption does not explain this: "+r.Findings[0].Text
	case count(harm) > 0 || lost > 0:
		r.Findings = list(harm)
		r.Verdict, r.Why = check.UnsafeDetected, fmt.Sprintf("%d overlaps, %d lost updates, %d stale writes, %d fencing tokens too small", r.Stats.Overlaps, lost, r.Stats.Damage.Stale, small)
	case len(r.Missing) > 0:
		r.Verdict, r.Why = check.InconclusiveRun, r.Missing[0]
	default:
		r.Verdict, r.Why = check.Unexpected, "no overlap and no lost update, although an assumption was broken"
	}
}

func goroutines(x *Checker, n int) (f check.Findings) {
	if n > 0 {
		f.Add(check.Finding{Check: CheckHygiene, From: x.End, To: x.End, Text: fmt.Sprintf("%d goroutines leaked", n)})
	}
	return f
}

func list(all []check.Findings) (l []check.Finding) {
	for _, f := range all {
		l = append(l, f.List...)
	}
	return l
}

func count(all []check.Findings) (n int) {
	for _, f := range all {
		n += f.Count
	}
	return n
}
