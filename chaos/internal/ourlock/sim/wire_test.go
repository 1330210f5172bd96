package sim_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

// This test runs the real transport, go-redis and the Lua scripts in simulated time. It also
// detects goroutine leaks, because synctest fails if a goroutine remains.
func TestEveryFaultTakesEffectOnRealConnections(t *testing.T) {
	logging.Disable()
	maker, _ := catalog.Named("calm")
	for _, f := range plan.Faults {
		if f.Name == plan.Cut || f.Name == plan.RestartStale { // the wire backend has no hosts and no snapshots
			continue
		}
		p := maker.Make(1, 3)
		p.Length = 2 * time.Second
		p.Steps = []plan.Step{f.Step(p.Length)}
		var h *history.History
		t.Run(f.Name, func(t *testing.T) { h = sim.RunWire(t, &p, 1) })
		v := h.Intervals()
		require.Len(t, v.Faults, 1, f.Name)
		require.True(t, v.Faults[0].Seen, "%s has an effect", f.Name)
		require.NotEmpty(t, v.Keys(), "%s: the nodes are watched", f.Name)
	}
}
