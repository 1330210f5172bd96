package plancheck

import (
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// outcomes returns an Outcome for each name in x.results. If two results have the same name, the
// first result that has findings is used.
func (x *Checker) outcomes(s *Stats) []check.Outcome {
	// Lost updates caused by stale writes are not findings, but the check must not appear to pass.
	stale := checked{name: lostUpdates, role: unavoidable}
	if s.Damage.Lost > 0 {
		stale.Add(check.Finding{Text: "stale writes caused " + humanize.Plural(s.Damage.Lost, "lost update")})
	}
	var all []check.Outcome
	for _, c := range append(x.results, stale) {
		switch i := slices.IndexFunc(all, func(o check.Outcome) bool { return o.Name == c.name }); {
		case i < 0:
			all = append(all, x.outcome(&c))
		case c.Count > 0 && (all[i].Status == check.Passed || all[i].Status == check.Skipped):
			all[i] = x.outcome(&c)
		}
	}

	if i := slices.Index(all, check.Outcome{Name: validity, Status: check.Passed}); i >= 0 {
		all[i].Detail = s.Margin.String()
	}
	return all
}

func (x *Checker) outcome(c *checked) check.Outcome {
	broken := x.Class == history.OutOfModel
	switch {
	case c.Count == 0 && c.skipped != "":
		return check.Outcome{Name: c.name, Status: check.Skipped, Detail: c.skipped}
	case c.Count == 0:
		return check.Outcome{Name: c.name, Status: check.Passed}
	case c.role == always:
	case broken && (c.role == damage || c.role == unavoidable):
		return check.Outcome{Name: c.name, Status: check.Failed, Detail: "expected, because the plan breaks an assumption: " + c.List[0].Text}
	case broken, c.role == unavoidable:
		return check.Outcome{Name: c.name, Status: check.Inconclusive, Detail: "excused by a broken assumption: " + c.List[0].Text}
	case c.role == timed && Stalled(&x.Header):
		return check.Outcome{Name: c.name, Status: check.Inconclusive, Detail: "excused by a stall of the machine: " + c.List[0].Text}
	}
	return check.Outcome{Name: c.name, Status: check.Failed, Detail: c.List[0].Text}
}

// activity returns the outcome of the minimum activity check. The parameter missing is the result
// of honesty.
func (x *Checker) activity(floors history.Floors, missing []string) check.Outcome {
	const name = "minimum activity"
	switch {
	case len(missing) > 0:
		return check.Outcome{Name: name, Status: check.Inconclusive, Detail: strings.Join(missing, "; ")}
	case Stalled(&x.Header) && x.Noise >= maxStall:
		return check.Outcome{Name: name, Status: check.Inconclusive, Detail: "the machine stalled for " + humanize.Length(x.Noise)}
	case floors == history.Floors{}:
		return check.Outcome{Name: name, Status: check.Skipped, Detail: unlimited}
	}
	return check.Outcome{Name: name, Status: check.Passed}
}
