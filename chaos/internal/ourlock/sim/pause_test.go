package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

// Pausing a client that holds no lock would not test assumption A4. Almost every long pause must
// cause a stale write; up to three may hit a holder that is about to release.
func TestClientPausesTargetHolders(t *testing.T) {
	for _, test := range []struct {
		plan string
		late func(pauses int) (least, most int) // expected range of the number of stale writes
	}{
		{"long-pause", func(pauses int) (int, int) { return pauses - 3, pauses }},
		{"short-pause", func(int) (int, int) { return 0, 0 }},
	} {
		maker, _ := catalog.Named(test.plan)
		for seed := range uint64(5) {
			p := maker.Make(seed, 5)
			var h *history.History
			t.Run(fmt.Sprint(test.plan, seed), func(t *testing.T) { h = sim.Run(t, &p, seed) })
			stats := plancheck.Judge(h, p.Floors).Stats
			require.Equal(t, len(p.Steps), stats.Faults[plan.PauseClient].Seen)
			least, most := test.late(len(p.Steps))
			require.GreaterOrEqual(t, stats.Damage.Stale, least, "%s, seed %d", test.plan, seed)
			require.LessOrEqual(t, stats.Damage.Stale, most, "%s, seed %d", test.plan, seed)
		}
	}
}
