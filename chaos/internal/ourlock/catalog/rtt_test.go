package catalog_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func TestHighRTTIsCheckedForFalseOutagesUpToNineTenthsOfTheTimeout(t *testing.T) {
	timeout := new(plan.Plan).ClientTimeout()
	maker, _ := catalog.Named("high-rtt")
	var longest time.Duration
	for seed := range uint64(12) {
		p := maker.Make(seed, 5)
		require.True(t, p.IsQuick(timeout), "seed %d", seed)
		rtt := 2 * p.Network.Delay.Max
		require.False(t, p.IsQuick(rtt), "seed %d", seed)
		longest = max(longest, rtt)
	}
	require.Equal(t, timeout*9/10, longest)
}
