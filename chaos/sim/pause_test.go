package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/sim"
)

// A pause of a client that holds nothing harms nobody: a plan of such pauses would show nothing
// of A4, on a seed here and there. A few holders are just about to release.
func TestClientPausesTargetHolders(t *testing.T) {
	for _, test := range []struct {
		plan string
		late func(pauses int) (least, most int) // writes
	}{
		{"long-pause", func(pauses int) (int, int) { return pauses - 3, pauses }},
		{"short-pause", func(int) (int, int) { return 0, 0 }},
	} {
		maker, _ := plan.Named(test.plan)
		for seed := range uint64(5) {
			p := maker.Make(seed, 5)
			var h *history.History
			t.Run(fmt.Sprint(test.plan, seed), func(t *testing.T) { h = sim.Run(t, &p, seed) })
			stats := check.Judge(h, p.Floors).Stats
			require.Equal(t, len(p.Steps), stats.Faults[plan.PauseClient].Seen)
			least, most := test.late(len(p.Steps))
			require.GreaterOrEqual(t, stats.Damage.Stale, least, "%s, seed %d", test.plan, seed)
			require.LessOrEqual(t, stats.Damage.Stale, most, "%s, seed %d", test.plan, seed)
		}
	}
}
