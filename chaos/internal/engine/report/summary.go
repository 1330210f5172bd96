package report

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Maker is the value of "made_by" in every summary.json. A folder whose summary.json lacks this
// value is never overwritten.
const Maker = "github.com/quorumlock/redlock/chaos"

// SummaryFormat is the version of summary.json. It is incremented when a field changes its
// meaning, not for new fields.
const SummaryFormat = 1

// A Summary has the figures of a run, as in summary.json. Times are in milliseconds of true time
// unless their name says seconds.
type Summary struct {
	MadeBy string `json:"made_by"` // always Maker
	Format int    `json:"format"`  // always SummaryFormat

	Plan    string `json:"plan"`
	Lock    string `json:"lock,omitempty"` // the lock under test in a harness run; Plan is then the scenario
	Class   string `json:"class"`          // "in model", "slack", "out of model"
	Expect  string `json:"expect"`         // what the plan is expected to show
	Backend string `json:"backend"`
	Seed    uint64 `json:"seed"`
	Commit  string `json:"commit,omitempty"`  // of this project, if the build recorded it; see Settings.Version
	Replay  string `json:"replay,omitempty"`  // the command that runs it again
	History string `json:"history,omitempty"` // hash of the history; identical runs have the same hash

	Nodes   int     `json:"nodes"`
	Quorum  int     `json:"quorum"`
	Clients int     `json:"clients"`
	Seconds float64 `json:"seconds"` // true time from the first to the last event

	Settings Settings `json:"settings,omitzero"` // zero in the summaries of earlier releases

	Result  string `json:"result"`           // "PASS", "FAIL" or "INCONCLUSIVE"
	Verdict string `json:"verdict"`          // a [check.Verdict], which also tells whether a violation was expected
	Exit    int    `json:"exit"`             // 0 pass, 1 fail, 2 could not run, 3 inconclusive
	Reason  string `json:"reason,omitempty"` // explains the verdict

	Checks []check.Outcome `json:"checks,omitempty"`

	Counts  Counts   `json:"counts"`
	Before  Phase    `json:"before"`            // before the first fault
	During  Phase    `json:"during"`            // from the first fault until all faults have ended
	After   Phase    `json:"after"`             // after all faults have ended
	All     Phase    `json:"all"`               // the whole run
	Attacks []Attack `json:"attacks,omitempty"` // one entry per kind of fault, sorted by name
	Clocks  []Clock  `json:"clocks,omitempty"`  // the clocks whose offsets were measured
	Pace    string   `json:"pace,omitempty"`    // effect of minority faults on the grant rate

	// Findings are the earliest findings, sorted by time. Counts has the totals.
	Findings []Finding `json:"findings,omitempty"`

	Explanation *Explanation `json:"explanation,omitempty"` // explains the first violation in a scenario
}

// maxFindings limits Summary.Findings: a broken lock may have one per millisecond.
const maxFindings = 100

// Counts are the totals of a run.
type Counts struct {
	Acquisitions int            `json:"acquisitions"` // acquire calls that began
	Contended    int            `json:"contended"`    // acquire calls that were contended
	Grants       int            `json:"grants"`
	Failed       map[string]int `json:"failed,omitempty"` // failed acquire calls, by error class
	Lost         int            `json:"lost"`             // locks whose loss their holder noticed
	Writes       int            `json:"writes"`           // writes to the store under a lock
	Crashes      int            `json:"crashes"`
	Faults       int            `json:"faults"`
	Overlaps     int            `json:"overlaps"`
	LostUpdates  int            `json:"lost_updates"`
	StaleWrites  int            `json:"stale_writes"`
	Notes        int            `json:"notes"` // other findings
}

// A Phase holds the grant count and acquire latency for one part of a run.
type Phase struct {
	Seconds float64 `json:"seconds"`
	Grants  int     `json:"grants"`
	P50     float64 `json:"acquire_p50_ms"` // median latency of successful calls; 0 if there are none
	P99     float64 `json:"acquire_p99_ms"`
}

// An Attack summarizes all injections of one kind of fault.
type Attack struct {
	Fault  string `json:"fault"`
	Where  string `json:"where"`  // the targets, such as "nodes 1-5"
	Struck int    `json:"struck"` // number of injections
	Seen   int    `json:"seen"`   // number of injections that were observed to take effect
	Size   Size   `json:"size,omitzero"`

	ActedMS float64 `json:"acted_ms"` // total time the fault was active; 0 for an instant fault
	Grants  int     `json:"grants"`   // grants while the fault was active

	// Grants per second in the half second before each injection, and in the half second after it
	// ended.
	Before float64 `json:"grants_per_s_before"`
	After  float64 `json:"grants_per_s_after"`

	// Recovery is the time from the end of an injection to the next grant of any lock.
	Recovered   int     `json:"recovered"` // number of injections that a grant followed
	RecoveryP50 float64 `json:"recovery_p50_ms"`
	RecoveryMax float64 `json:"recovery_max_ms"`
}

// A Clock summarizes the measured offsets of one clock from true time.
type Clock struct {
	Of       string  `json:"of"` // the clock's owner, such as "node 3" or "client 1"
	Measured int     `json:"measured"`
	LowMS    float64 `json:"low_ms"`  // minimum offset
	HighMS   float64 `json:"high_ms"` // maximum offset
	LastMS   float64 `json:"last_ms"`
}

// A Finding is a Mark in summary.json.
type Finding struct {
	Kind    MarkKind `json:"kind"`
	Name    string   `json:"name,omitempty"`
	FromMS  float64  `json:"from_ms"`
	ToMS    float64  `json:"to_ms"`
	Clients []int    `json:"clients,omitempty"`
	Text    string   `json:"text,omitempty"`
}

// Summarize returns the figures of a run.
func Summarize(run Run) Summary {
	run = run.Complete()
	h := run.History
	s := Summary{
		MadeBy: Maker, Format: SummaryFormat,
		Plan: h.Plan, Lock: h.Lock, Class: string(h.Class), Expect: h.Expect, Backend: h.Backend, Seed: h.Seed,
		Commit: run.Commit, Replay: run.Replay,
		Nodes: h.Nodes, Quorum: h.Quorum, Clients: h.Clients, Settings: settingsOf(&h.Header),
		Verdict: run.Verdict, Exit: run.Exit, Reason: run.Reason, Checks: run.Checks, Pace: run.Pace,
		Result: check.ExitWord(run.Exit), Explanation: run.Explanation,
	}
	s.Counts.Contended = run.Contended
	s.Counts.Overlaps = run.Count(Overlap)
	s.Counts.LostUpdates = run.Count(LostUpdate)
	s.Counts.StaleWrites = run.Count(StaleWrite)
	s.Counts.Notes = run.Count(Note)
	s.Findings = findings(run.Marks)

	v := h.Intervals()
	s.Counts.tally(v)
	grants, end := granted(v), v.End
	s.Seconds = end.Seconds()
	healed := healedAt(v)
	begun := end + 1 // if there are no faults, the whole run counts as "before"
	var ended time.Duration
	for i := range v.Faults {
		begun, ended = min(begun, v.Faults[i].From), max(ended, v.Faults[i].To)
	}
	if h.Lock != "" { // a scenario has no random network faults, so it is healthy once its last fault ends
		healed = min(healed, ended)
	}
	healed = max(healed, min(begun, end))
	s.Before = phase(grants, history.Span{To: min(begun, end)}, end < begun)
	s.During = phase(grants, history.Span{From: min(begun, end), To: healed}, false)
	s.After = phase(grants, history.Span{From: healed, To: end}, begun <= end)
	s.All = phase(grants, history.Span{To: end}, true)
	s.Attacks = attacks(v.Faults, grants, calmAt(v))
	s.Clocks = clocks(h)
	return s
}

// A grant is a successful acquisition.
type grant struct{ at, took time.Duration }

// granted returns all grants, by time.
func granted(v *history.Intervals) (all []grant) {
	for i := range v.HoldIntervals {
		if b := &v.HoldIntervals[i]; b.Grant {
			all = append(all, grant{b.From, b.From - b.Asked})
		}
	}
	return all
}

func (c *Counts) tally(v *history.Intervals) {
	c.Acquisitions, c.Grants, c.Faults = len(v.Calls), len(granted(v)), len(v.Faults)
	for i := range v.Events {
		switch e := &v.Events[i]; e.Kind {
		case history.Failed:
			if c.Failed == nil {
				c.Failed = map[string]int{}
			}
			c.Failed[cmp.Or(e.Class, "other")]++
		case history.Lost:
			c.Lost++
		case history.Write:
			c.Writes++
		case history.Crash:
			c.Crashes++
		}
	}
}

// healedAt returns the time at which all faults had ended.
func healedAt(v *history.Intervals) time.Duration {
	if v.Healed >= 0 {
		return v.Healed
	}
	last := time.Duration(-1)
	for i := range v.Faults {
		last = max(last, v.Faults[i].To)
	}
	if last < 0 {
		return v.End
	}
	return last
}

// calmAt returns the time at which clients stopped requesting locks.
func calmAt(v *history.Intervals) time.Duration {
	if v.Calm >= 0 {
		return v.Calm
	}
	return v.End
}

// phase counts the grants in [of.From, of.To), or in [of.From, of.To] if closed.
func phase(grants []grant, of history.Span, closed bool) Phase {
	var took []time.Duration
	for _, g := range grants {
		if g.at >= of.From && (g.at < of.To || closed && g.at == of.To) {
			took = append(took, g.took)
		}
	}
	slices.Sort(took)
	return Phase{Seconds: of.Length().Seconds(), Grants: len(took), P50: quantile(took, 0.5), P99: quantile(took, 0.99)}
}

// quantile returns the nearest-rank q-quantile of the sorted values, in milliseconds.
func quantile(values []time.Duration, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	return millis(values[max(0, int(math.Ceil(q*float64(len(values))))-1)])
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// findings returns the first marks, by time.
func findings(marks []Mark) []Finding {
	marks = slices.Clone(marks)
	slices.SortStableFunc(marks, func(a, b Mark) int { return cmp.Compare(a.From, b.From) })
	var all []Finding
	for i := range marks[:min(len(marks), maxFindings)] {
		m := &marks[i]
		all = append(all, Finding{m.Kind, m.Name, millis(m.From), millis(m.To), m.Clients, m.Text})
	}
	return all
}
