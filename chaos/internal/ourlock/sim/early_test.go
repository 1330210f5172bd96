package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

func TestEarlyAttemptsWinAndLoseWithEveryCombinationOfGuards(t *testing.T) {
	type guards struct{ restart, loss bool }
	totals := map[guards]sim.Stats{}
	maker, _ := catalog.Named("early-attempts")
	for seed := range uint64(16) {
		p := maker.Make(seed, 3)
		var h *history.History
		t.Run(fmt.Sprint(seed), func(t *testing.T) { h = sim.Run(t, &p, seed) })
		judged := plancheck.Judge(h, p.Floors)
		require.Equal(t, check.AsPromised, judged.Verdict, "seed %d: %s", seed, judged.Why)

		g := guards{p.RestartGuard > 0, p.LossGuard > 0}
		sum := totals[g]
		sum.Add(sim.Stats{Grants: judged.Stats.Grants, EarlyAttempts: h.EarlyAttempts, EarlyGrants: h.EarlyGrants})
		totals[g] = sum
	}
	require.Len(t, totals, 4)
	for g, sum := range totals {
		t.Logf("%+v: %d grants, %d early attempts, of which %d won", g, sum.Grants, sum.EarlyAttempts, sum.EarlyGrants)
		require.Greater(t, sum.EarlyGrants, sum.Grants/20, "%+v", g)
		require.Greater(t, sum.EarlyAttempts, sum.EarlyGrants, "%+v", g)
	}
}
