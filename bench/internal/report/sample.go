// Package report stores benchmark results and renders them as terminal tables, a Markdown
// report, PNG charts and JSON.
package report

import (
	"fmt"
	"math"
	"slices"
)

// A Sample is one quantity, measured once per round.
type Sample struct {
	Subject  string    `json:"subject,omitempty"` // the client; empty if the scenario has only one
	Case     []Param   `json:"case,omitempty"`    // parameters of the measurement
	Quantity string    `json:"quantity"`          // a stable key, such as "p50"; see labels
	Unit     Unit      `json:"unit"`
	Rounds   []float64 `json:"rounds"`
	Want     *Want     `json:"want,omitempty"` // nil if there is no prediction or target
}

// A Param is a parameter of a measurement, such as the node count.
type Param struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// P returns a Param whose value is formatted with fmt.Sprint.
func P(name string, value any) Param { return Param{name, fmt.Sprint(value)} }

// A Want is a prediction or a target.
type Want struct {
	Relation Relation `json:"relation"`
	Value    float64  `json:"value"`

	// Target marks a performance goal for an idle machine. Missing it does not fail the run.
	Target bool `json:"aim,omitempty"`
}

// A Relation is how a measured value compares with a prediction.
type Relation string

// The supported relations.
const (
	Exactly Relation = "="
	AtMost  Relation = "<="
	AtLeast Relation = ">="
	Near    Relation = "~" // within 10%
)

// Equals returns the prediction that a measurement equals v.
func Equals(v float64) *Want { return &Want{Relation: Exactly, Value: v} }

// Max returns the prediction that a measurement is at most v.
func Max(v float64) *Want { return &Want{Relation: AtMost, Value: v} }

// Target returns a performance goal for an idle machine.
func Target(r Relation, v float64) *Want { return &Want{Relation: r, Value: v, Target: true} }

// met reports whether v satisfies the prediction or target.
func (w *Want) met(v float64) bool {
	switch w.Relation {
	case Exactly:
		return v == w.Value
	case Near:
		return math.Abs(v-w.Value) <= w.Value/10
	case AtMost:
		return v <= w.Value
	default:
		return v >= w.Value
	}
}

// Median returns the median of the rounds, or 0 if there are none.
func (s *Sample) Median() float64 {
	sorted := slices.Sorted(slices.Values(s.Rounds))
	n := len(sorted)
	switch {
	case n == 0:
		return 0
	case n%2 == 1:
		return sorted[n/2]
	default:
		return (sorted[n/2-1] + sorted[n/2]) / 2
	}
}

// Spread returns the minimum and maximum of the rounds.
func (s *Sample) Spread() (low, high float64) {
	if len(s.Rounds) == 0 {
		return 0, 0
	}
	return slices.Min(s.Rounds), slices.Max(s.Rounds)
}

// Met reports whether the sample meets its Want. A prediction must hold in every round,
// and a target applies to the median.
func (s *Sample) Met() bool {
	switch {
	case s.Want == nil:
		return true
	case s.Want.Target:
		return s.Want.met(s.Median())
	}
	for _, v := range s.Rounds {
		if !s.Want.met(v) {
			return false
		}
	}
	return len(s.Rounds) > 0
}

// Fails reports whether the sample violates a prediction, which fails the run.
func (s *Sample) Fails() bool { return !s.Met() && !s.Want.Target }

// Param returns the value of a parameter, or "".
func (s *Sample) Param(name string) string {
	for _, p := range s.Case {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

// hasParams reports whether s has all the given parameters.
func (s *Sample) hasParams(all []Param) bool {
	return !slices.ContainsFunc(all, func(p Param) bool { return !slices.Contains(s.Case, p) })
}

func (s *Sample) value() string { return s.Unit.Format(s.Median()) }
