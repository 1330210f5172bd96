package scenario

import (
	"fmt"
	"math/bits"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/quorum"
)

func TestBillOfTheJobOfAMinute(t *testing.T) {
	for n, want := range map[int]Bill{1: {1, 5, 1}, 3: {3, 15, 3}, 5: {5, 25, 5}, 7: {7, 35, 7}} {
		assert.Equal(t, want, JobBill(n, Extensions(jobHolds, jobExtends)), "%d nodes", n)
		assert.Equal(t, 7*n, want.Total())
		assert.Equal(t, 2*n, PairBill(n).Total())
		assert.Equal(t, 2*n, FailedBill(n).Total())
		assert.Equal(t, 2*n+1, HandoffBill(n).Total())
		assert.Equal(t, n, SwapBill(n).Total())
	}
}

func TestEveryNinthLockOfAClientIsHandedOver(t *testing.T) {
	assert.InDelta(t, 2.2, waiters{16, 1}.formula(5), 1e-15)
	assert.InDelta(t, (10+1./5)/9, waiters{1, 16}.formula(5), 1e-15)
	bill, locks := WaitedBill(5, 16)
	assert.Equal(t, 9, locks)
	assert.Equal(t, 8*5+11, bill.Total())
}

func TestExtensionsLeaveOutBothEnds(t *testing.T) {
	for _, c := range [][3]int{{60, 10, 5}, {61, 10, 6}, {59, 10, 5}, {10, 10, 0}, {5, 10, 0}, {0, 10, 0}, {11, 10, 1}} {
		assert.Equal(t, c[2], Extensions(c[0], c[1]), "%d every %d", c[0], c[1])
	}
}

func TestClosedFormIsTheSumOverAllSetsOfNodes(t *testing.T) {
	for n := 1; n <= 9; n++ {
		had := make([]bool, 1<<n)
		for set := range had {
			had[set] = n-bits.OnesCount(uint(set)) >= quorum.Majority(n)
		}
		for _, down := range []float64{0, 0.001, 0.01, 0.3, 1} {
			assert.InDelta(t, weigh(had, n, down), Available(n, down), 1e-14, "%d nodes, down %v", n, down)
		}
	}
	assert.InDelta(t, 0.99, Available(1, 0.01), 1e-15)
	assert.InDelta(t, 0.999702, Available(3, 0.01), 1e-12)
	assert.InDelta(t, 0.9999901494, Available(5, 0.01), 1e-10)
}

// The node count table in docs/choosing.md must match the formulas.
func TestPageOnChoosingHasTheFormulasFigures(t *testing.T) {
	page, err := os.ReadFile("../../../docs/choosing.md")
	require.NoError(t, err)
	for _, n := range NodeCounts {
		need := quorum.Majority(n)
		row := fmt.Sprintf("| %d | %d | %d | %s | %s |", n, need, n-need,
			report.Nines.Format(Available(n, 0.001)), report.Nines.Format(Available(n, 0.01)))
		assert.Contains(t, string(page), row)
	}
}
