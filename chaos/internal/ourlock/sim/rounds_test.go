package sim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic"
)

func TestEachRoundOfASoakHasACompleteHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		maker, _ := catalog.Named("kill")
		p, start := maker.Make(1, 3), time.Now()
		s := cluster.Setup{Plan: &p, Seed: 1, Simulated: true}
		s.Log = history.NewRecorder(func() time.Duration { return time.Since(start) })
		next := func(number int) (*plan.Plan, uint64) {
			if number > 3 {
				return nil, 0
			}
			return new(p), uint64(number)
		}
		var seeds []uint64
		require.NoError(t, traffic.Soak(t.Context(), s, sim.New(s), next, func(r traffic.Round) error {
			judged := plancheck.Judge(r.History, history.Floors{Grants: 1, Healed: 1})
			require.Equal(t, check.AsPromised, judged.Verdict, judged.Why)
			require.Equal(t, len(p.Steps), judged.Stats.Faults[plan.Kill].Seen)
			seeds = append(seeds, r.History.Seed)
			return nil
		}))
		require.Equal(t, []uint64{1, 2, 3}, seeds)
	})
}
