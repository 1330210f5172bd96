package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

func TestTheStoreRejectsLowFencingTokensUntilRaiseFence(t *testing.T) {
	maker, _ := catalog.Named("lost-fences")
	p := maker.Make(1, 5)
	var h *history.History
	t.Run("run", func(t *testing.T) { h = sim.Run(t, &p, 1) })
	n := check.NewIndex(h).Fences()
	require.Positive(t, n.Small.Count)
	require.Positive(t, n.Refused)
	require.Zero(t, n.Wrong.Count, "%v", n.Wrong.List)

	// The store must accept every lock requested after RaiseFence, until the counters are lost
	// again.
	v := h.Intervals()
	healed := 0
	for i := range v.Events {
		raised := &v.Events[i]
		if raised.Kind != history.Raised || raised.Class != history.OK {
			continue
		}
		for _, e := range v.Events[i:] {
			if e.Kind == history.Fault {
				break
			}
			if b := v.HoldIntervalOf(&e); e.Kind == history.Read && b != nil && b.Asked > raised.At {
				require.Zero(t, e.Have, "%+v", e)
				healed++
			}
		}
	}
	require.Positive(t, healed)
}
