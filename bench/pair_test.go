package main_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/raw"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/node"
)

// BenchmarkPair measures acquiring and releasing distinct locks on five redis-server processes. It
// compares the default client, fencing, the loss guard, NewFromClients and the raw-socket baseline.
//
//	go test -run - -bench Pair ./bench
func BenchmarkPair(b *testing.B) {
	process.Need(b)
	servers := process.Nodes(b, 5, process.Config{})
	var addrs []string
	var nodes []*redis.Options
	for _, s := range servers {
		addrs = append(addrs, s.Addr())
		nodes = append(nodes, &redis.Options{Addr: s.Addr()})
	}
	baseline := func(b *testing.B) func(name string) error {
		f, err := raw.Dial(addrs)
		require.NoError(b, err)
		b.Cleanup(func() { f.Close() })
		return func(name string) error {
			name = "raw-" + name // late commands of the previous run may still affect its names
			f.Release(name, f.Acquire(name, 30*time.Second))
			return nil
		}
	}
	for _, goroutines := range []int{1, 16, 128, 1024} {
		b.Run(fmt.Sprintf("goroutines=%d/raw", goroutines), func(b *testing.B) { measure(b, goroutines, baseline(b)) })
		b.Run(fmt.Sprintf("goroutines=%d/redlock", goroutines), func(b *testing.B) { measure(b, goroutines, ours(b, nodes)) })
		b.Run(fmt.Sprintf("goroutines=%d/redlock-loss-guard", goroutines), func(b *testing.B) {
			measure(b, goroutines, with(b, nodes, redlock.Options{LossGuard: 30 * time.Second}))
		})
		b.Run(fmt.Sprintf("goroutines=%d/redlock-clients", goroutines), func(b *testing.B) { measure(b, goroutines, fromClients(b, nodes)) })
		b.Run(fmt.Sprintf("goroutines=%d/redlock-hooks", goroutines), func(b *testing.B) { measure(b, goroutines, fromClients(b, nodes, emptyHook{})) })
		b.Run(fmt.Sprintf("goroutines=%d/redlock-fencing", goroutines), func(b *testing.B) {
			measure(b, goroutines, with(b, nodes, redlock.Options{Fencing: true}))
		})
		b.Run(fmt.Sprintf("goroutines=%d/redlock-fencing-traced", goroutines), func(b *testing.B) { measureSecondRounds(b, goroutines, nodes) })
	}
	require.NoError(b, servers[4].Pause())
	for _, goroutines := range []int{1, 16, 128, 1024} {
		b.Run(fmt.Sprintf("goroutines=%d/redlock-one-hung", goroutines), func(b *testing.B) { measure(b, goroutines, ours(b, nodes)) })
	}
	require.NoError(b, servers[4].Resume())
}

// BenchmarkDistance is like BenchmarkPair, but with network latency to the servers.
//
//	go test -run - -bench Distance ./bench
func BenchmarkDistance(b *testing.B) {
	process.Need(b)
	for _, distance := range []time.Duration{time.Millisecond, 10 * time.Millisecond} {
		nodes := distantNodes(b, distance)
		for _, goroutines := range []int{1, 16, 128} {
			b.Run(fmt.Sprintf("rtt=%v/goroutines=%d", distance, goroutines), func(b *testing.B) {
				measure(b, goroutines, ours(b, nodes))
			})
		}
	}
}

// distantNodes starts five servers behind proxies that add the given round-trip time.
func distantNodes(b *testing.B, distance time.Duration) []*redis.Options {
	var nodes []*redis.Options
	for i, s := range process.Nodes(b, 5, process.Config{}) {
		far, err := proxy.Start(s.Addr(), uint64(i))
		require.NoError(b, err)
		b.Cleanup(func() { far.Close() })
		far.Add(proxy.Fault{Kind: proxy.Latency, Min: distance / 2})
		nodes = append(nodes, &redis.Options{Addr: far.Addr()})
	}
	return nodes
}

// measureSecondRounds also reports the share of locks whose fencing token needed a second round.
// It counts them with a Trace hook, so its rate is not comparable with the other cases.
func measureSecondRounds(b *testing.B, goroutines int, nodes []*redis.Options) {
	var numbers atomic.Int64
	trace := &redlock.Trace{Answered: func(i redlock.AnsweredInfo) {
		if i.Op == node.OpNumber {
			numbers.Add(1)
		}
	}}
	measure(b, goroutines, with(b, nodes, redlock.Options{Fencing: true, Trace: trace}))
	b.ReportMetric(100*float64(numbers.Load())/float64(len(nodes)*b.N), "second-rounds-%")
}

func ours(b *testing.B, nodes []*redis.Options) func(name string) error {
	return with(b, nodes, redlock.Options{})
}

func with(b *testing.B, nodes []*redis.Options, opts redlock.Options) func(name string) error {
	opts.NodeTimeout = time.Second // two cores cannot serve 1,024 callers within the default 50 ms
	client, err := redlock.New(nodes, &opts)
	require.NoError(b, err)
	return pairsOf(b, client)
}

// An emptyHook only passes commands on, which shows the cost of running the hook chain.
type emptyHook struct{}

func (emptyHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (emptyHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (emptyHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error { return next(ctx, cmd) }
}

func fromClients(b *testing.B, nodes []*redis.Options, hooks ...redis.Hook) func(name string) error {
	clients := make([]*redis.Client, len(nodes))
	for i, opt := range nodes {
		clients[i] = redis.NewClient(opt)
		for _, hook := range hooks {
			clients[i].AddHook(hook)
		}
		b.Cleanup(func() { assert.NoError(b, clients[i].Close()) })
	}
	client, err := redlock.NewFromClients(clients, &redlock.Options{NodeTimeout: time.Second})
	require.NoError(b, err)
	return pairsOf(b, client)
}

func pairsOf(b *testing.B, client *redlock.Client) func(name string) error {
	// Shutdown finishes pending releases, so that no keys remain for the next run.
	b.Cleanup(func() { assert.NoError(b, client.Shutdown(context.Background())) })
	require.NoError(b, client.Connect(context.Background()))
	return func(name string) error { return pair(client, name) }
}

func pair(client *redlock.Client, name string) error {
	lock, err := client.TryAcquire(context.Background(), name, 30*time.Second)
	if err != nil {
		return err
	}
	return lock.Release(context.Background())
}

// measure runs b.N pairs on the given number of goroutines. It reports pairs/s, p50, p99 and the
// CPU time of this process per pair.
func measure(b *testing.B, goroutines int, pair func(name string) error) {
	for i := range 5 * min(goroutines, 64) { // connect, load the scripts and detect a hung node
		require.NoError(b, pair(fmt.Sprint("warm-", i)))
	}
	b.ReportAllocs()
	b.ResetTimer()
	cpuBefore := load.ProcessTime()
	var next atomic.Int64
	times := make([][]time.Duration, goroutines)
	var all sync.WaitGroup
	for g := range goroutines {
		all.Go(func() {
			name := fmt.Sprint("pair-", g)
			for next.Add(1) <= int64(b.N) {
				start := time.Now()
				if err := pair(name); err != nil {
					b.Error(err)
					next.Store(int64(b.N)) // stop all goroutines
				}
				times[g] = append(times[g], time.Since(start))
			}
		})
	}
	all.Wait()
	b.StopTimer()
	b.ReportMetric(float64((load.ProcessTime()-cpuBefore).Microseconds())/float64(b.N), "cpu-us/pair")
	sorted := slices.Sorted(slices.Values(slices.Concat(times...)))
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "pairs/s")
	b.ReportMetric(float64(sorted[len(sorted)/2].Microseconds()), "p50-us")
	b.ReportMetric(float64(sorted[len(sorted)*99/100].Microseconds()), "p99-us")
}
