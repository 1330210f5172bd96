package scenario

import (
	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
)

const (
	pairsPerSecond = "pairs/s"
	failedCalls    = "failed"
)

// aboutCalls is the report's explanation of the columns that addCalls adds.
const aboutCalls = "A pair is one acquisition and its release, and ends at its first failed call. " +
	"Rates and latencies count successful pairs only; a latency of 0 means that no pair succeeded. The clients alternate within each round."

// addCalls records one round of a load in which no call is expected to fail. It excludes failed
// pairs from the latencies, because failing early must not make a client look fast.
func (t *table) addCalls(subject string, params []report.Param, r load.Result) {
	t.add(subject, params, pairsPerSecond, report.Rate, float64(r.Iterations-r.Failed)/r.Took.Seconds(), nil)
	t.add(subject, params, "p50", report.Time, float64(r.Succeeded.ValueAtQuantile(50))/1e3, nil)
	t.add(subject, params, "p99", report.Time, float64(r.Succeeded.ValueAtQuantile(99))/1e3, nil)
	t.add(subject, params, failedCalls, report.Number, float64(r.Failed+r.WarmUpFailed), nil)
}

// totals sums a count of failures over the rounds, with a target of zero for our client.
// A target on the per-round counts would check only their median.
func (t *table) totals(quantity string) []report.Sample {
	var totals []report.Sample
	for _, s := range t.Samples {
		if s.Quantity != quantity {
			continue
		}
		var sum float64
		for _, v := range s.Rounds {
			sum += v
		}
		s.Quantity, s.Rounds = quantity+", total", []float64{sum}
		s.Want = targetFor(s.Subject, report.Exactly, 0)
		totals = append(totals, s)
	}
	return totals
}

// targetFor returns a target if subject is our client or empty, and nil otherwise.
func targetFor(subject string, relation report.Relation, value float64) *report.Want {
	if subject != report.Ours && subject != "" {
		return nil
	}
	return report.Target(relation, value)
}

// againstOthers compares our client's quantity with that of every other client.
func againstOthers(clients []contender.Contender, quantity string) []Comparison {
	var comparisons []Comparison
	for _, c := range clients {
		if !c.Ours {
			comparisons = append(comparisons, Comparison{Of: report.Ours, To: c.Name, Quantity: quantity})
		}
	}
	return comparisons
}

// sayFailures prints the first error of a load, if there was one.
func (e *Env) sayFailures(r load.Result) {
	if r.Error != nil {
		e.warn("%d of %d pairs failed, first with %.300q", r.Failed, r.Iterations, r.Error)
	}
}
