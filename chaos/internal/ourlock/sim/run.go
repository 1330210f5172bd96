// Package sim runs plans in simulated time, with the real client, in-memory nodes, and a network
// and clocks driven by a seed. The same plan and seed usually produce an identical history.
// Goroutine scheduling can change the history, for example with lock sets, under the race detector,
// after a preemption on a busy machine, and in a few plans such as "in-turns".
package sim

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic"
)

// Run executes the plan in a new synctest bubble. To make lock tokens reproducible, it replaces
// crypto/rand.Reader with a seeded source, so nothing else in the process may use crypto/rand until
// Run returns.
func Run(t *testing.T, p *plan.Plan, seed uint64) *history.History {
	var c *Cluster
	h := run(t, p, seed, func(s cluster.Setup) (cluster.Cluster, error) {
		c = New(s)
		return c, nil
	})
	if h != nil {
		h.Backend, h.Watched = "sim", true
		c.countEarly(h)
		// A link has one batch in flight, so a request can take two round trips.
		h.Quick = p.IsQuick(h.Timeout / 2)
	}
	return h
}

// RunWire is like Run, but clients use the real transport, go-redis and the Lua scripts; see
// [cluster.NewWire]. The library's reconnect backoff uses the runtime's random source, so a seed
// reproduces the fault schedule but not the exact history.
func RunWire(t *testing.T, p *plan.Plan, seed uint64) *history.History {
	h := run(t, p, seed, cluster.NewWire)
	if h != nil {
		h.Backend, h.Watched = "wire", true
		h.Clean += reconnecting
	}
	return h
}

// reconnecting is the extra time allowed for deleting the keys of failed attempts when a client
// must reconnect first. A dial that hangs in a partition is joined by a second dial after 1 s, a
// failed dial is followed by a backoff of up to 1.5 s, and deletions are retried once per second.
const reconnecting = 2500 * time.Millisecond

func run(t *testing.T, p *plan.Plan, seed uint64, newCluster func(cluster.Setup) (cluster.Cluster, error)) *history.History {
	var h *history.History
	defer seedTokens(seed)()
	// With GOMAXPROCS=1, goroutines that wake at the same instant run in a reproducible order.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s := cluster.Setup{Plan: p, Seed: seed, Simulated: true}
		s.Log = history.NewRecorder(func() time.Duration { return time.Since(start) })
		c, err := newCluster(s)
		if err != nil {
			t.Fatal(err)
		}
		h, err = traffic.Run(context.Background(), s, c)
		if err != nil {
			t.Fatal(err)
		}
	})
	if h != nil {
		h.Exact = true
	}
	return h
}
