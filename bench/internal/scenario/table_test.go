package scenario

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
)

func TestRatiosAreTakenRoundByRound(t *testing.T) {
	table := new(table)
	for _, g := range []int{1, 16} {
		params := []report.Param{report.P("goroutines", g)}
		for round := range 3 {
			table.add("a", params, "pairs/s", report.Rate, float64(100*(round+1)), nil)
			table.add("b", params, "pairs/s", report.Rate, 50, nil)
			table.add("a", params, "p50", report.Time, 1, nil)
		}
	}
	assert.Len(t, table.Samples, 6)
	ratios := table.ratios(Comparison{Of: "a", To: "b", Quantity: "pairs/s", Relation: report.AtLeast, Targets: map[string]float64{"16": 2}})
	require.Len(t, ratios, 2)
	assert.Equal(t, []float64{2, 4, 6}, ratios[1].Rounds)
	assert.Equal(t, "pairs/s / b", ratios[1].Quantity)
	assert.Nil(t, ratios[0].Want)
	assert.Equal(t, report.Target(report.AtLeast, 2), ratios[1].Want)
}

func TestFaultsAreComparedWithHealthyNodesOfTheSameClientAndStep(t *testing.T) {
	table := new(table)
	for _, c := range []struct {
		client, fault, step string
		p99                 float64
	}{
		{"redlock", healthy, "acquire", 100}, {"redlock", healthy, "release", 50}, {"other", healthy, "acquire", 10},
		{"redlock", hung, "acquire", 120}, {"redlock", hung, "release", 100}, {"other", slow, "acquire", 30},
	} {
		params := []report.Param{report.P("fault", c.fault), report.P("goroutines", 16), report.P("step", c.step)}
		table.add(c.client, params, "p99", report.Time, c.p99, nil)
	}
	ratios := table.againstHealthy()
	require.Len(t, ratios, 3)
	for i, want := range []float64{1.2, 2, 3} {
		assert.InDelta(t, want, ratios[i].Median(), 1e-9)
	}
	assert.Equal(t, report.Target(report.AtMost, 1.3), ratios[0].Want)
	assert.Nil(t, ratios[2].Want)
}

func TestOneFailingRoundMissesTheTarget(t *testing.T) {
	table := new(table)
	for _, failed := range []float64{0, 1, 0} {
		table.add(report.Ours, nil, failedCalls, report.Number, failed, nil)
		table.add("other", nil, failedCalls, report.Number, failed, nil)
	}
	totals := table.totals(failedCalls)
	require.Len(t, totals, 2)
	assert.False(t, totals[0].Met())
	assert.Nil(t, totals[1].Want)
}

func TestRoundWithoutASuccessfulPairHasNoLatencyRatio(t *testing.T) {
	table := new(table)
	params := []report.Param{report.P("RTT", "30ms"), report.P("goroutines", 16)}
	for _, p50 := range []float64{0, 90, 0} {
		table.add(report.Ours, params, "p50", report.Time, p50, nil)
		table.add(report.Baseline, params, "p50", report.Time, 60, nil)
	}
	ratios := table.latencyRatios(Comparison{Of: report.Ours, To: report.Baseline, Quantity: "p50"})
	require.Len(t, ratios, 1)
	assert.Equal(t, []float64{1.5}, ratios[0].Rounds)
	assert.False(t, ratios[0].Met())
}

func TestContentionIsComparedWithTheBestPeerInEachRound(t *testing.T) {
	table, w := new(table), waiters{16, 1}
	for client, rates := range map[string][]float64{report.Ours: {10, 20, 30}, "redlock, before": {99, 99, 99}, "a": {5, 5, 90}, "b": {20, 20, 20}} {
		for _, rate := range rates {
			table.add(client, caseOf(w, 0), locksPerSecond, report.Rate, rate, nil)
		}
	}
	ratios := table.againstBestPeer(w, 0)
	require.Len(t, ratios, 1)
	assert.Equal(t, []float64{0.5, 1, 1.5}, ratios[0].Rounds)
}

func TestContentionTargetsUseTheBestRedsyncForEachQuantity(t *testing.T) {
	table, few, many := new(table), waiters{2, 1}, waiters{16, 1}
	for _, w := range []waiters{few, many} {
		for _, c := range []struct {
			client     string
			rate, wait float64
		}{
			{report.Ours, 55, 100}, {"redsync", 40, 400}, {"redsync, tuned", 50, 800}, {"other", 99, 1},
		} {
			table.add(c.client, caseOf(w, 0), locksPerSecond, report.Rate, c.rate, nil)
			table.add(c.client, caseOf(w, 0), longestWait, report.Time, c.wait, nil)
		}
	}
	ratios := table.againstRedsync(many, 0, 1.15)
	require.Len(t, ratios, 2)
	assert.InDelta(t, 1.1, ratios[0].Median(), 1e-9)
	assert.Equal(t, report.Target(report.AtLeast, 1.15), ratios[0].Want)
	assert.InDelta(t, 0.25, ratios[1].Median(), 1e-9)
	assert.Equal(t, report.Target(report.AtMost, 1), ratios[1].Want)

	ratios = table.againstRedsync(few, 0, 1.15)
	require.Len(t, ratios, 2)
	assert.Nil(t, ratios[0].Want)
	assert.Empty(t, table.againstRedsync(many, 0, 0))
	assert.Empty(t, table.againstRedsync(waiters{128, 1}, 0, 1.15), "the case was not measured")
}

func TestOverloadIsComparedWithThePeakOfTheSameClientAndRound(t *testing.T) {
	table := new(table)
	for goroutines, rates := range map[int][]float64{128: {100, 10, 10}, 1280: {50, 200, 10}, overloadCallers: {50, 50, 50}} {
		params := []report.Param{report.P("goroutines", goroutines)}
		for _, rate := range rates {
			table.add(report.Ours, params, pairsPerSecond, report.Rate, rate, nil)
			table.add("other", params, pairsPerSecond, report.Rate, 1000, nil)
		}
	}
	assert.Equal(t, []float64{0.5, 0.25, 1}, table.againstPeak(report.Ours).Rounds)
}
