package scenario_test

import (
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// quick runs the quick version of a scenario and checks its predictions.
func quick(t *testing.T, kind fleet.Kind, s scenario.Scenario) *report.Run {
	t.Helper()
	sections, err := scenario.NewEnv(kind, true, 1, io.Discard).Run(t.Context(), s)
	require.NoError(t, err)
	run := &report.Run{Sections: sections}
	assert.Empty(t, run.Failures())
	return run
}

func TestCommandCountsMatchTheFormula(t *testing.T) {
	for _, kind := range []fleet.Kind{fleet.Embedded, fleet.Process} {
		t.Run(string(kind), func(t *testing.T) {
			if kind == fleet.Process {
				process.Need(t)
			}
			run := quick(t, kind, scenario.Commands)
			assert.Equal(t, len(scenario.NodeCounts)*(4*9+3*2), run.Checked())

			onThreeNodes := map[string]float64{}
			for _, s := range run.Section("commands").Samples {
				if s.Param("N") == "3" {
					onThreeNodes[s.Param("what")+": "+s.Quantity] = s.Median()
				}
			}
			assert.Subset(t, onThreeNodes, map[string]float64{
				"job of 60 s: total": 21, "job of 60 s: watch": 9, "job of 60 s: with watch": 30,
				"hold of 300 ms: total": 6, "hold of 300 ms: watch": 9, "hold of 300 ms: with watch": 15,
				"lock, no contention: total": 6, "lock, no contention: watch": 0,
			})
		})
	}
}

func TestMeasuredAvailabilityMatchesTheFormula(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		figures := map[string]map[string]float64{}
		for _, sample := range quick(t, fleet.Embedded, scenario.Availability).Sections[0].Samples {
			of := sample.Param("N") + ", " + sample.Param("each node down")
			if figures[of] == nil {
				figures[of] = map[string]float64{}
			}
			figures[of][sample.Quantity] = sample.Median()
		}
		assert.Len(t, figures, len(scenario.NodeCounts)*len(scenario.Down))
		for of, f := range figures {
			assert.InDelta(t, f["closed form"], f["every set down"], 1e-14, of)
			assert.InDelta(t, f["closed form"], f["every set hung"], 1e-14, of)
			assert.InDelta(t, f["closed form"], f["at random"], 0.01, of)
		}
	})
}

func TestSoakContentionPredictsCommandsInEveryTopology(t *testing.T) {
	soak.Only(t)
	timing := soak.Begin(t) // the scenario measures for fixed periods
	contention := scenario.Contention(scenario.LongTimeoutOurs)
	sections, err := scenario.NewEnv(fleet.Embedded, true, 1, io.Discard).Run(t.Context(), contention)
	require.NoError(timing, err)
	most := map[string]map[string]float64{}
	for _, section := range sections {
		most[section.Name] = map[string]float64{}
		for _, s := range section.Samples {
			if s.Want != nil && !s.Want.Target {
				assert.Contains(t, []string{"commands a lock and node", "without repeated rounds"}, s.Quantity)
				assert.Positive(timing, s.Median())
				most[section.Name][s.Param("waiters")] = math.Round(100*s.Want.Value) / 100
			}
		}
	}
	assert.Equal(t, map[string]map[string]float64{
		"contention":           {"16": 2.3, "16 in one client": 1.22},
		"contention-processes": {"2": 2.3},
		"contention-zones":     {"2": 2.3},
		"contention-far":       {"2": 2.3},
	}, most)
}

func TestALockOnOneNodeCostsTwoCommands(t *testing.T) {
	price := scenario.Price([]contender.Contender{contender.Redlock(report.Ours, time.Minute)})
	var sent []float64
	for _, sample := range quick(t, fleet.Embedded, price).Sections[0].Samples {
		if sample.Quantity == "sent for a lock" && sample.Param("N") == "1" {
			sent = append(sent, sample.Median())
		}
	}
	assert.Equal(t, []float64{2}, sent)
}
