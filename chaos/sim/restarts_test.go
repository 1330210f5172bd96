package sim_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/sim"
	"github.com/quorumlock/redlock/chaos/testbed"
)

var unguarded = flag.Int("sim.unguarded", 20, "how many seeds TestRandomRestartsOverlapWithoutTheGuard runs for each cluster size")

func TestRandomRestartsOverlapWithoutTheGuard(t *testing.T) {
	if testbed.Race {
		t.Skip("a long simulation, which .ci/run runs without the race detector")
	}
	maker, _ := plan.Named(plan.RestartsName)
	for _, nodes := range []int{1, 3, 5} {
		schedules, overlaps := 0, 0
		for seed := uint64(1); seed <= uint64(*unguarded); seed++ {
			p := maker.Make(seed, nodes)
			p.RestartGuard = 0
			var h *history.History
			t.Run(fmt.Sprintf("nodes=%d/seed=%d", nodes, seed), func(t *testing.T) { h = sim.Run(t, &p, seed) })
			found := check.Overlaps(h).Count
			schedules, overlaps = schedules+min(found, 1), overlaps+found
		}
		t.Logf("%d nodes: %d overlaps in %d of %d schedules", nodes, overlaps, schedules, *unguarded)
		require.Greater(t, schedules, *unguarded/4)
	}
}
