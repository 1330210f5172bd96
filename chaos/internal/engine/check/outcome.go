package check

import (
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// An Outcome is the result of one check in one run.
type Outcome struct {
	Name   string `json:"name"` // a display name, such as "mutual exclusion"
	Status Status `json:"status"`

	// Detail is the first finding of a failed check, or the reason why a check was skipped or is
	// inconclusive. For a check that passed, it may say how much was checked.
	Detail string `json:"detail,omitempty"`
}

// A Status tells whether a check ran, and with what result.
type Status string

// The statuses of a check.
const (
	Passed       Status = "passed"
	Failed       Status = "failed"
	Skipped      Status = "skipped"      // the check does not apply to this run
	Inconclusive Status = "inconclusive" // the check applies, but this run cannot decide it
)

// outcomes returns an Outcome for each name in x.results. If two results have the same name, the
// first result that has findings is used.
func (x *index) outcomes(s *Stats) []Outcome {
	// Lost updates caused by stale writes are not findings, but the check must not appear to pass.
	stale := checked{name: lostUpdates, role: unavoidable}
	if s.Damage.Lost > 0 {
		stale.add(Finding{Text: "stale writes caused " + humanize.Plural(s.Damage.Lost, "lost update")})
	}
	var all []Outcome
	for _, c := range append(x.results, stale) {
		switch i := slices.IndexFunc(all, func(o Outcome) bool { return o.Name == c.name }); {
		case i < 0:
			all = append(all, x.outcome(&c))
		case c.Count > 0 && (all[i].Status == Passed || all[i].Status == Skipped):
			all[i] = x.outcome(&c)
		}
	}

	if i := slices.Index(all, Outcome{Name: validity, Status: Passed}); i >= 0 {
		all[i].Detail = s.Margin.String()
	}
	return all
}

func (x *index) outcome(c *checked) Outcome {
	broken := x.Class == history.OutOfModel
	switch {
	case c.Count == 0 && c.skipped != "":
		return Outcome{c.name, Skipped, c.skipped}
	case c.Count == 0:
		return Outcome{Name: c.name, Status: Passed}
	case c.role == always:
	case broken && (c.role == damage || c.role == unavoidable):
		return Outcome{c.name, Failed, "expected, because the plan breaks an assumption: " + c.List[0].Text}
	case broken, c.role == unavoidable:
		return Outcome{c.name, Inconclusive, "excused by a broken assumption: " + c.List[0].Text}
	case c.role == timed && Stalled(&x.Header):
		return Outcome{c.name, Inconclusive, "excused by a stall of the machine: " + c.List[0].Text}
	}
	return Outcome{c.name, Failed, c.List[0].Text}
}

// activity returns the outcome of the minimum activity check. The parameter missing is the result
// of [Honesty].
func (x *index) activity(floors history.Floors, missing []string) Outcome {
	const name = "minimum activity"
	switch {
	case len(missing) > 0:
		return Outcome{name, Inconclusive, strings.Join(missing, "; ")}
	case Stalled(&x.Header) && x.Noise >= maxStall:
		return Outcome{name, Inconclusive, "the machine stalled for " + humanize.Length(x.Noise)}
	case floors == history.Floors{}:
		return Outcome{name, Skipped, unlimited}
	}
	return Outcome{Name: name, Status: Passed}
}
