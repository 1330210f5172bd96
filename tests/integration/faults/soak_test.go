package faults_test

import (
	"bytes"
	"context"
	"flag"
	"math/rand/v2"
	"runtime"
	"runtime/pprof"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

var parallelFlag = flag.Int("sweep.parallel", 96, "number of cells that run concurrently on real servers")

// The cells share five real servers. If the machine stalls, only the failures reported to
// run.timing are treated as inconclusive.
func TestSoakSweep(t *testing.T) {
	soak.Only(t)
	f := newProcessFleet(t)
	before := runtime.NumGoroutine()
	cells := chosen(t)
	todo := make(chan *cell)
	var workers sync.WaitGroup
	for range *parallelFlag {
		workers.Go(func() {
			for c := range todo {
				// The label identifies the cell in the dump of a goroutine leak.
				pprof.Do(t.Context(), pprof.Labels("cell", c.String()), func(context.Context) {
					t.Run(c.String(), func(t *testing.T) { c.play(t, soak.Begin(t), f) })
				})
			}
		})
	}
	// A fixed shuffle spreads out the slow cells.
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(cells)) {
		todo <- cells[i]
	}
	close(todo)
	workers.Wait()

	if !until(patience, func() bool { return runtime.NumGoroutine() <= before }) {
		var stacks bytes.Buffer
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		t.Errorf("%d goroutines, had %d before\n%s", runtime.NumGoroutine(), before, stacks.String())
	}
}

func newProcessFleet(t *testing.T) *fleet {
	f := newFleet(t, fixture.StartProcesses(t, 5, process.Config{}), 3, 5)
	f.tolerance = tolerance{scheduling: 250 * time.Millisecond, rounding: 2 * time.Millisecond, clockRate: 0.02, withdrawals: true}
	for _, s := range f.servers {
		s.pollForMissingTTLs(t)
	}
	return f
}

var keysWithoutTTL = redis.NewScript(`
local found = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
	if redis.call('PTTL', key) == -1 then found[#found + 1] = key end
end
return found`)

// pollForMissingTTLs fails the test if it sees a key without a TTL before the test ends.
func (s *server) pollForMissingTTLs(t *testing.T) {
	var polling sync.WaitGroup
	polling.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			keys, err := keysWithoutTTL.Run(context.Background(), s.direct, nil).StringSlice()
			if !assert.NoError(t, err) || !assert.Empty(t, keys, "keys without a TTL") {
				return
			}
		}
	})
	t.Cleanup(polling.Wait)
}
