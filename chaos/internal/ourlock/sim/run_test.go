package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

func TestAnotherSeedMakesAnotherHistory(t *testing.T) {
	p := catalog.Random(1, 5)
	var one, two *history.History
	t.Run("one", func(t *testing.T) { one = sim.Run(t, &p, 1) })
	t.Run("two", func(t *testing.T) { two = sim.Run(t, &p, 2) })
	require.NotEqual(t, one.Hash(), two.Hash())
}
