package harness

import (
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// A Span is a range of durations, with the fields Min and Max.
type Span = plan.Span

// An Outcome is the result of one check. It has a Name, such as "mutual exclusion", a Status, and a
// Detail with the first finding, or with the reason why the check could not decide.
type Outcome = check.Outcome

// The values of an [Outcome]'s Status.
const (
	CheckPassed       = check.Passed
	CheckFailed       = check.Failed
	CheckSkipped      = check.Skipped      // the check does not apply to this run
	CheckInconclusive = check.Inconclusive // the check applies, but this run cannot decide it
)

// The figures of a run, as in summary.json.
type (
	Summary      = report.Summary
	Counts       = report.Counts // the totals, in Summary.Counts
	FaultSummary = report.Attack // the injections of one kind of fault, in Summary.Attacks
)
