//go:build go1.25

package tests

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// yes is a node that agrees to everything and keeps nothing.
type yes struct{ name string }

func (n yes) String() string              { return n.name }
func (yes) Connect(context.Context) error { return nil }
func (yes) Ready() bool                   { return true }
func (yes) Close() error                  { return nil }
func (yes) Send(r *node.Request) {
	if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteYes})
	}
}

func yesClient(tb testing.TB, n int, opts *redlock.Options) *redlock.Client {
	var nodes []node.Node
	for i := range n {
		nodes = append(nodes, yes{fmt.Sprint("yes-", i)})
	}
	client, err := redlock.NewFrom(nodes, opts)
	require.NoError(tb, err)
	tb.Cleanup(func() { client.Close() })
	require.NoError(tb, client.Connect(ctx))
	return client
}

// The runtime never shrinks its list of timers, so each case runs in a bubble, which has its
// own list. The owner is fixed because the default contains the host name.
func TestHeldLockCostsAtMostOneKiBAndNoGoroutine(t *testing.T) {
	const locks = 10_000
	for _, keptAlive := range []bool{false, true} {
		t.Run(fmt.Sprint("kept alive ", keptAlive), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := yesClient(t, 5, &redlock.Options{Owner: "worker-1:4711"})
				goroutines := runtime.NumGoroutine()
				var held []*redlock.Lock
				each := heapGrowth(func() {
					held = make([]*redlock.Lock, locks)
					for i := range held {
						lock, err := client.TryAcquire(ctx, fmt.Sprintf("settle:%06d", i), time.Hour)
						require.NoError(t, err)
						if keptAlive {
							require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
						}
						held[i] = lock
					}
				}) / locks
				t.Logf("%d bytes a lock", each)
				require.LessOrEqual(t, each, int64(1024))
				require.LessOrEqual(t, runtime.NumGoroutine(), goroutines+1)
				runtime.KeepAlive(held)
			})
		})
	}
}

// heapGrowth returns how many bytes f adds to the live heap. Like [testing.AllocsPerRun], it uses
// one processor, because the runtime allocates for each processor and thread that it starts to use.
func heapGrowth(f func()) int64 {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	before := heapInUse()
	f()
	return heapInUse() - before
}

func heapInUse() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The library's own allocations; those of go-redis come on top.
func TestPairOnFiveNodesAllocatesLittle(t *testing.T) {
	client := yesClient(t, 5, &redlock.Options{NodeTimeout: 30 * time.Second})
	each := testing.AllocsPerRun(1000, func() {
		lock, err := client.TryAcquire(ctx, "pair", time.Minute)
		require.NoError(t, err)
		require.NoError(t, lock.Release(ctx))
	})
	t.Logf("%v allocations", each)
	require.LessOrEqual(t, each, 40.0)
}

// The library's own cost of a pair: nodes that answer at once.
func BenchmarkPairWithoutNodes(b *testing.B) {
	client := yesClient(b, 5, nil)
	b.ReportAllocs()
	for b.Loop() {
		lock, err := client.TryAcquire(ctx, "pair", time.Minute)
		if err != nil {
			b.Fatal(err)
		}
		if err := lock.Release(ctx); err != nil {
			b.Fatal(err)
		}
	}
}
