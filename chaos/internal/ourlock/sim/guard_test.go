package sim_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

var unguarded = flag.Int("sim.unguarded", 20, "how many seeds TestGuardedPlansOverlapWithoutTheGuard runs for each random plan and cluster size")

// The faults of these plans must break a lock that has no protection. A holder that is told of a restart or
// a lost key often repairs or ends its lock before a rival wins, and a waiter holds back after an outage. The
// test therefore also turns those reports off, and uses Try calls, which have no grace.
func TestGuardedPlansOverlapWithoutTheGuard(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("a long simulation, which .ci/soak runs without -short and the race detector")
	}
	for _, test := range []struct {
		plan  string
		nodes []int
		seeds int
	}{
		{catalog.RestartsName, []int{1, 3, 5}, *unguarded},
		{"losses", []int{3, 5}, *unguarded},
		// A third to a half of these schedules overlap. That is close to the required quarter, so the samples are larger.
		{"tickets-sets-losses", []int{3}, 5 * *unguarded},
		{"both-guards", []int{3, 5}, 5 * *unguarded},
		{"guarded-jump", []int{3, 5}, 1},
		{"guarded-strobe", []int{3, 5}, 1},
		{"guarded-forget", []int{3, 5}, 1},
	} {
		maker, _ := catalog.Named(test.plan)
		for _, nodes := range test.nodes {
			schedules, overlaps := 0, 0
			for seed := uint64(1); seed <= uint64(test.seeds); seed++ {
				p := maker.Make(seed, nodes)
				p.RestartGuard, p.LossGuard = 0, 0
				p.Traffic.Try = 1
				var h *history.History
				t.Run(fmt.Sprintf("%s/nodes=%d/seed=%d", p.Name, nodes, seed), func(t *testing.T) { h = sim.RunWithoutReports(t, &p, seed) })
				found := check.NewIndex(h).Overlaps().Count
				schedules, overlaps = schedules+min(found, 1), overlaps+found
			}
			t.Logf("%s, %d nodes: %d overlaps in %d of %d schedules", test.plan, nodes, overlaps, schedules, test.seeds)
			require.Greater(t, schedules, test.seeds/4)
		}
	}
}
