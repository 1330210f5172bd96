package scenario

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/bench/internal/report"
)

// A table is a section that collects its samples a round at a time.
type table report.Section

// A Comparison asks how one client's quantity compares with another's.
type Comparison struct {
	Of, To   string // clients
	Quantity string
	Relation report.Relation    // of the targets
	Targets  map[string]float64 // by value of the first parameter
}

// add adds a round of one quantity.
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

// samplesOf returns the samples of a case.
func (t *table) samplesOf(params []report.Param) []report.Sample {
	var samples []report.Sample
	for _, s := range t.Samples {
		if slices.Equal(s.Case, params) {
			samples = append(samples, s)
		}
	}
	return samples
}

// ratios returns the comparisons, each round by itself.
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

// ratio returns of / to, each round by itself.
func ratio(of, to *report.Sample) report.Sample {
	r := report.Sample{Subject: of.Subject, Case: of.Case, Unit: report.Ratio}
	for i, v := range of.Rounds {
		if i < len(to.Rounds) && to.Rounds[i] != 0 {
			r.Rounds = append(r.Rounds, v/to.Rounds[i])
		}
	}
	return r
}
