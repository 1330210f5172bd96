package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

// Package cluster has the same test for the real-time backends, which cover the remaining faults.
func TestEverySupportedFaultBeginsAndEnds(t *testing.T) {
	maker, _ := catalog.Named("calm")
	for _, f := range plan.Faults {
		if sim.Can(f.Name) != nil {
			continue
		}
		p := maker.Make(1, 3)
		p.Steps = []plan.Step{f.Step(p.Length)}
		require.NoError(t, p.Validate(), f.Name)
		var h *history.History
		t.Run(f.Name, func(t *testing.T) { h = sim.Run(t, &p, 1) })
		v := h.Intervals()
		require.Len(t, v.Faults, 1, f.Name)
		require.True(t, v.Faults[0].Seen, "%s has an effect", f.Name)
		require.GreaterOrEqual(t, v.Faults[0].Length(), p.Steps[0].For, f.Name)
	}
}
