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
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

var parallelFlag = flag.Int("sweep.parallel", 96, "number of cells that run concurrently on real servers")

// The cells share five real servers. Only findings reported to run.timing can be inconclusive.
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
	var servers []*server
	for _, p := range process.Nodes(t, 5, process.Config{}) {
		servers = append(servers, newProcessServer(t, p.Addr()))
	}
	f := newFleet(t, servers, 3, 5)
	f.tolerance = tolerance{scheduling: 250 * time.Millisecond, rounding: 2 * time.Millisecond, clockRate: 0.02, withdrawals: true}
	return f
}

func newProcessServer(t *testing.T, addr string) *server {
	s := &server{
		options: func() *redis.Options { return &redis.Options{Addr: addr} },
		startProxy: func(t *testing.T, seed uint64) (*proxy.Proxy, *redis.Options) {
			p, err := proxy.Start(addr, seed)
			require.NoError(t, err)
			return p, &redis.Options{Addr: p.Addr()}
		},
	}
	s.connect(t)
	s.look = s.query
	s.pollForMissingTTLs(t)
	return s
}

// query reads a key over the direct connection.
func (s *server) query(key string) (entry, error) {
	pipe := s.direct.Pipeline()
	value, ttl := pipe.Get(context.Background(), key), pipe.PTTL(context.Background(), key)
	if _, err := pipe.Exec(context.Background()); err != nil && err != redis.Nil { //nolint:errorlint // go-redis returns it bare
		return entry{}, err
	}
	return entry{value.Val(), ttl.Val()}, nil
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
