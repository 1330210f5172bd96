package harness

import (
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// A Span is a range of durations, with the fields Min and Max.
type Span = plan.Span

// A Plan is the schedule that [Resolve] derives from a scenario and a seed. See [plan.Plan] for its
// fields.
type Plan = plan.Plan

// An Outcome is the result of one check. It has a Name, such as "mutual exclusion", a Status, and a
// Detail with the first finding, or with the reason why the check could not decide.
type Outcome = check.Outcome

// A CheckStatus is the Status of an [Outcome].
type CheckStatus = check.Status

// The values of [CheckStatus].
const (
	CheckPassed       = check.Passed
	CheckFailed       = check.Failed
	CheckSkipped      = check.Skipped      // the check does not apply to this run
	CheckInconclusive = check.Inconclusive // the check applies, but this run cannot decide it
)

// A Summary holds the figures of a run, as in summary.json. See [report.Summary] for its fields.
type Summary = report.Summary

// Counts holds the totals of a [Summary].
type Counts = report.Counts

// A PhaseSummary holds the grants and latencies before, during or after the faults.
type PhaseSummary = report.Phase

// A FaultSummary describes the injections of one kind of fault.
type FaultSummary = report.Attack

// A ClockSummary holds the measured offsets of one clock.
type ClockSummary = report.Clock

// A Finding is a violation, or another notable event of a run.
type Finding = report.Finding

// An Explanation lists the events that led to the first violation.
type Explanation = report.Explanation
