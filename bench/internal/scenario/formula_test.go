package scenario

import (
	"fmt"
	"math/bits"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/tools/cost"
	"github.com/quorumlock/redlock/quorum"
)

func TestTheCostModelPredictsTheClient(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for name, w := range map[string]cost.Workload{
		"starts tie with the idle limit":       {Jobs: 4, Interval: 5 * s, Duration: 25 * s, TTL: 30 * s},
		"starts tie with extensions":           {Jobs: 6, Interval: 10 * s, Duration: 30 * s, TTL: 30 * s, Contended: 0.5},
		"hour-long jobs":                       {Jobs: 2, Interval: 7 * s, Duration: time.Hour, TTL: 600 * s},
		"cron with a stop margin":              {Jobs: 2, Interval: s, Duration: 20 * s, TTL: 9 * s, StopMargin: 5 * s, Contended: 1, ShortLived: true, Fencing: true},
		"a hold that ends as its watch is due": {Jobs: 2, Interval: s, Duration: 275 * ms, TTL: 30 * s},
		"a watch prevents a PING":              {Jobs: 2, Interval: 60 * s, Duration: 5200 * ms, TTL: 30 * s},
		"watches tie with releases":            {Jobs: 12, Interval: 25 * ms, Duration: 400 * ms, TTL: 30 * s},
		"extensions tie with fenced starts":    {Jobs: 8, Interval: s, Duration: 3500 * ms, TTL: 3 * s, Fencing: true},
		"extensions precede the watch":         {Jobs: 6, Interval: 130 * ms, Duration: s, TTL: 300 * ms},
		"an extension ties with the watch":     {Jobs: 6, Interval: 5 * ms, Duration: s, TTL: 750 * ms},
		"five hosts skip":                      {Jobs: 2, Interval: 60 * s, Duration: s, TTL: 30 * s, Contended: 1, Hosts: 5},
		"five hosts wait":                      {Jobs: 9, Interval: 60 * s, Duration: s / 10, TTL: 30 * s, Contended: 1, Hosts: 5, Wait: true, Fencing: true},
		"waits with one poll":                  {Jobs: 3, Interval: 60 * s, Duration: s / 10, TTL: 30 * s, Contended: 1, Wait: true, Fencing: true},
		"waits with a short TTL":               {Jobs: 3, Interval: s, Duration: 5 * s, TTL: s / 2, Contended: 1, Wait: true},
	} {
		got, err := workload.Simulate(t.Context(), workload.Spec{Workload: w}, 3)
		require.NoError(t, err, name)
		want, tolerance := w.Predict(3).Total(), 0.0
		if w.Wait {
			tolerance = 0.1 // jitter changes a count by at most one poll per waiter, far below 10%
		}
		assert.InEpsilon(t, want.Received, got.Received, tolerance, name)
		assert.InEpsilon(t, want.Executed, got.Executed, tolerance, name)
	}
}

func TestEachTurnOfAClientCostsOneMoreCommandPerNodeAndAPoll(t *testing.T) {
	for _, c := range []struct {
		goroutines   int
		perLock      time.Duration
		locksPerTurn float64
	}{
		{goroutines: 1, perLock: time.Millisecond, locksPerTurn: 1},
		{goroutines: 2, perLock: time.Millisecond, locksPerTurn: 2},
		{goroutines: 16, perLock: time.Millisecond, locksPerTurn: 16},
		{goroutines: 128, perLock: 12 * time.Millisecond, locksPerTurn: 42},
		{goroutines: 128, perLock: 50 * time.Millisecond, locksPerTurn: 11},
		{goroutines: 128, perLock: 400 * time.Millisecond, locksPerTurn: 2},
	} {
		got := waiters{clients: 2, goroutines: c.goroutines}.formula(5, c.perLock)
		assert.InDelta(t, 1+(1+1./5)/c.locksPerTurn, got, 1e-15, "%+v", c)
	}
}

func TestClosedFormIsTheSumOverAllSetsOfNodes(t *testing.T) {
	for n := 1; n <= 9; n++ {
		acquired := make([]bool, 1<<n)
		for set := range acquired {
			acquired[set] = n-bits.OnesCount(uint(set)) >= quorum.Majority(n)
		}
		for _, down := range []float64{0, 0.001, 0.01, 0.3, 1} {
			assert.InDelta(t, totalProbability(acquired, n, down), cost.Availability(n, down), 1e-14, "%d nodes, down %v", n, down)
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
			report.Time.Format(downtimePerYear(n, 0.001)), report.Time.Format(downtimePerYear(n, 0.01)))
		assert.Contains(t, string(page), row)
	}
}

func TestNodesHaveEqualWeightInTheCommandsPerLock(t *testing.T) {
	c := contentionResult{counts: []count{{commands: 300, listening: 10, grants: 100}, {commands: 400, repeated: 40, grants: 200}}}
	commands, repeated, listening := c.commandsPerLock()
	assert.InDelta(t, 2.5, commands, 1e-9)
	assert.InDelta(t, 0.1, repeated, 1e-9)
	assert.InDelta(t, 0.05, listening, 1e-9)
}
