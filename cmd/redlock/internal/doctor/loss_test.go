package doctor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheAdviceOnLostKeysDependsOnTheGuardAndTheNodeCount(t *testing.T) {
	for _, c := range []struct {
		nodes int
		guard time.Duration
		want  string
	}{
		{1, 0, "use three or five nodes and set -loss-guard"},
		{3, 0, "set -loss-guard .* 1 of 3 nodes down"},
		{5, 0, "set -loss-guard .* 2 of 5 nodes down"},
		{4, 0, "the even node count masks"},
		{3, time.Minute, "the loss guard masks"},
	} {
		for fact, value := range map[string]string{"connected_slaves": "1", "maxmemory_policy": "volatile-lru"} {
			f := healthy(c.nodes)
			f.lossGuard, f.masters[0].facts[fact] = c.guard, value
			found := judge(f)
			require.NotEmpty(t, found)
			last := found[len(found)-1]
			assert.Regexp(t, c.want, last.Text+last.Fix)
			assert.Equal(t, []string{"redis-0:6379"}, last.Nodes)
			assert.Equal(t, fact == "maxmemory_policy", verdict(f, found) != nil, "the advice does not change the status")
		}
	}
}

func TestTheAdvisedLossGuardAllowsForAnOldMaster(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		f := healthy(nodes)
		f.masters[0].facts["connected_slaves"] = "1"
		assert.Contains(t, loss(f, f.masters)[0].Fix, "the time for which an old master can accept writes")
	}
}

func TestABareQuorumIsReportedAsADelay(t *testing.T) {
	for _, c := range []struct{ nodes, up, want int }{{3, 3, 0}, {3, 2, 1}, {3, 1, 0}, {4, 3, 0}, {5, 4, 0}, {5, 3, 1}} {
		f := healthy(c.nodes)
		assert.Empty(t, delayed(f, f.masters[:c.up]))
		f.lossGuard = time.Minute
		assert.Len(t, delayed(f, f.masters[:c.up]), c.want, "%+v", c)
	}
}
