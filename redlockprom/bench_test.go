package redlockprom_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockprom"
)

// An eager node answers every request with yes at once, so that only the client's cost is measured.
type eager string

func (n eager) String() string              { return string(n) }
func (eager) Connect(context.Context) error { return nil }
func (eager) Ready() bool                   { return true }
func (eager) Close() error                  { return nil }
func (eager) Send(r *node.Request) {
	if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteYes})
	}
}

// pair returns a function that acquires and releases a lock on five nodes.
func pair(tb testing.TB, trace *redlock.Trace) func() {
	tb.Helper()
	nodes := make([]node.Node, 5)
	for i := range nodes {
		nodes[i] = eager(fmt.Sprintf("node-%d", i+1))
	}
	client, err := redlock.NewFrom(nodes, &redlock.Options{Trace: trace})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = client.Close() })
	ctx := context.Background()
	return func() {
		lock, err := client.TryAcquire(ctx, "settle", time.Minute)
		if err != nil {
			tb.Fatal(err)
		}
		if err := lock.Release(ctx); err != nil {
			tb.Fatal(err)
		}
	}
}

// BenchmarkPair measures what metrics add to an acquisition and its release. It alternates between
// clients with and without metrics, so that other load on the machine affects both equally.
func BenchmarkPair(b *testing.B) {
	const turn = 100
	without, with := pair(b, nil), pair(b, redlockprom.New(prometheus.NewRegistry(), nil).Trace())
	took := func(one func()) float64 {
		start := time.Now()
		for range turn {
			one()
		}
		return float64(time.Since(start).Nanoseconds()) / turn
	}
	var plain, added []float64
	for i := 0; i < b.N; i++ {
		base := took(without)
		plain, added = append(plain, base), append(added, took(with)-base)
	}
	slices.Sort(plain)
	slices.Sort(added)
	b.ReportMetric(plain[len(plain)/2], "ns/pair")
	b.ReportMetric(added[len(added)/2], "ns-added/pair")
	b.ReportMetric(0, "ns/op")
}

func TestMetricsAddAtMostTwoAllocationsToAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		without := testing.AllocsPerRun(1000, pair(t, nil))
		with := testing.AllocsPerRun(1000, pair(t, redlockprom.New(prometheus.NewRegistry(), nil).Trace()))
		assert.LessOrEqual(t, with-without, 2.0)
	})
}
