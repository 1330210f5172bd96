package scenario

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/bench/internal/report"
)

// A table is a report section to which samples are added one round at a time.
type table report.Section

// A Comparison specifies a ratio: the Quantity of one client (Of) divided by that of another client
// (To).
type Comparison struct {
	Of, To   string // client names
	Quantity string
	Relation report.Relation    // how the ratio should compare with its target
	Targets  map[string]float64 // target ratios, keyed by the value of the case's first parameter
}

// add records the value of one quantity in one round.
func (t *table) add(subject string, params []report.Param, quantity string, unit report.Unit, v float64, want *report.Want) {
	if s := t.find(subject, params, quantity); s != nil {
		s.Rounds = append(s.Rounds, v)
		return
	}
	t.Samples = append(t.Samples, report.Sample{
		Subject: subject, Case: params, Quantity: quantity, Unit: unit, Rounds: []float64{v}, Want: want,
	})
}

func (t *table) find(subject string, params []report.Param, quantity string) *report.Sample {
	for i := range t.Samples {
		s := &t.Samples[i]
		if s.Subject == subject && s.Quantity == quantity && slices.Equal(s.Case, params) {
			return s
		}
	}
	return nil
}

func (t *table) samplesOf(params []report.Param) []report.Sample {
	var samples []report.Sample
	for _, s := range t.Samples {
		if slices.Equal(s.Case, params) {
			samples = append(samples, s)
		}
	}
	return samples
}

// ratios returns a ratio sample for each comparison and each case that both clients have.
func (t *table) ratios(comparisons ...Comparison) []report.Sample {
	var ratios []report.Sample
	for _, c := range comparisons {
		for i := range t.Samples {
			of := &t.Samples[i]
			if of.Subject != c.Of || of.Quantity != c.Quantity {
				continue
			}
			to := t.find(c.To, of.Case, c.Quantity)
			if to == nil {
				continue
			}
			r := ratio(of, to)
			r.Quantity = fmt.Sprintf("%s / %s", c.Quantity, c.To)
			if target, ok := c.Targets[of.Case[0].Value]; ok {
				r.Want = report.Target(c.Relation, target)
			}
			ratios = append(ratios, r)
		}
	}
	return ratios
}

// ratio divides the first sample by the second, round by round. It omits rounds in which the
// divisor is missing or zero.
func ratio(of, to *report.Sample) report.Sample {
	r := report.Sample{Subject: of.Subject, Case: of.Case, Unit: report.Ratio}
	for i, v := range of.Rounds {
		if i < len(to.Rounds) && to.Rounds[i] != 0 {
			r.Rounds = append(r.Rounds, v/to.Rounds[i])
		}
	}
	return r
}
