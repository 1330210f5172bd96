package scenario

import (
	"fmt"
	"math/bits"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/cost"
	"github.com/quorumlock/redlock/quorum"
)

func TestEveryNinthLockOfAClientIsHandedOver(t *testing.T) {
	assert.InDelta(t, 2.2, waiters{16, 1}.formula(5), 1e-15)
	assert.InDelta(t, (10+1./5)/9, waiters{1, 16}.formula(5), 1e-15)
}

func TestClosedFormIsTheSumOverAllSetsOfNodes(t *testing.T) {
	for n := 1; n <= 9; n++ {
		had := make([]bool, 1<<n)
		for set := range had {
			had[set] = n-bits.OnesCount(uint(set)) >= quorum.Majority(n)
		}
		for _, down := range []float64{0, 0.001, 0.01, 0.3, 1} {
			assert.InDelta(t, weigh(had, n, down), cost.Availability(n, down), 1e-14, "%d nodes, down %v", n, down)
		}
	}
	assert.InDelta(t, 0.99, cost.Availability(1, 0.01), 1e-15)
	assert.InDelta(t, 0.999702, cost.Availability(3, 0.01), 1e-12)
	assert.InDelta(t, 0.9999901494, cost.Availability(5, 0.01), 1e-10)
}

// The node count table in docs/choosing.md must match the formulas.
func TestPageOnChoosingHasTheFormulasFigures(t *testing.T) {
	page, err := os.ReadFile("../../../docs/choosing.md")
	require.NoError(t, err)
	for _, n := range NodeCounts {
		need := quorum.Majority(n)
		row := fmt.Sprintf("| %d | %d | %d | %s | %s |", n, need, n-need,
			report.Nines.Format(cost.Availability(n, 0.001)), report.Nines.Format(cost.Availability(n, 0.01)))
		assert.Contains(t, string(page), row)
	}
}
