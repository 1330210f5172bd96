// Package sim runs plans in simulated time: the real client, nodes in memory, and
// a network and clocks that do what the seed says. The same plan and seed usually
// give the same history, event for event. The runtime's order of goroutines can change
// it, for example after a preemption or in a plan with lock sets.
//
// To test your own lock, use [github.com/quorumlock/redlock/chaos/harness].
package sim

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/traffic"
)

// Run carries out the plan in a bubble of its own. Clients take their tokens from
// crypto/rand, whose source Run replaces by one that follows from the seed: nothing
// else in the process may use crypto/rand while Run runs.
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

// RunWire is Run on nodes that clients reach by their real connections, with go-redis and the
// scripts; see [cluster.NewWire]. Pauses before a new connection are the lock's own and come
// from the runtime's random source, so the same seed makes the same attack, not the same
// history.
func RunWire(t *testing.T, p *plan.Plan, seed uint64) *history.History {
	h := run(t, p, seed, cluster.NewWire)
	if h != nil {
		h.Backend, h.Watched = "wire", true
		h.Clean += reconnecting
	}
	return h
}

// reconnecting is how much longer a node may keep what failed attempts left if their clients
// have to connect first: an attempt that began in a partition gets company after a second,
// a failed one is followed by a pause of up to a second and a half, and meanwhile the
// deletions are a second apart.
const reconnecting = 2500 * time.Millisecond

func run(t *testing.T, p *plan.Plan, seed uint64, newCluster func(cluster.Setup) (cluster.Cluster, error)) *history.History {
	var h *history.History
	defer seedTokens(seed)()
	// One processor does what happens at the same instant in the same order every time.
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
