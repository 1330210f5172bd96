package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/port"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// In one round, clusterCallers goroutines acquire and release clusterPairs distinct locks.
const clusterCallers, clusterPairs = 128, 25_600

// BenchmarkClusterAgainstRedsync alternates rounds of both libraries on one Cluster of three shards.
// Run it with GOWORK=off go test -run '^$' -bench Cluster -benchtime 10x.
func BenchmarkClusterAgainstRedsync(b *testing.B) {
	masters := startCluster(b, 3)
	// PoolSize applies to each shard, so no caller ever waits for a connection.
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{masters[0].Addr()}, PoolSize: clusterCallers})
	defer client.Close()
	peer := redsync.New(goredis.NewPool(client))
	redsyncPair := func(ctx context.Context, name string) error {
		mutex := peer.NewMutex(name, redsync.WithExpiry(time.Minute))
		if err := mutex.TryLockContext(ctx); err != nil {
			return err
		}
		_, err := mutex.UnlockContext(ctx)
		return err
	}
	runRound(b, redsyncPair) // opens the connections and loads the script
	redlockPair := openClusterPair(b, masters)
	var ours, theirs time.Duration
	for b.Loop() {
		ours += runRound(b, redlockPair)
		theirs += runRound(b, redsyncPair)
	}
	pairs, ratio := float64(b.N*clusterPairs), theirs.Seconds()/ours.Seconds()
	b.ReportMetric(pairs/ours.Seconds(), "redlock-pairs/s")
	b.ReportMetric(pairs/theirs.Seconds(), "redsync-pairs/s")
	b.ReportMetric(ratio, "ratio")
	require.GreaterOrEqual(b, ratio, 2.0, "redlock took %v and redsync %v for %.0f pairs", ours, theirs, pairs)
}

// BenchmarkClusterShards measures how adding shards reduces the load on the busiest server.
func BenchmarkClusterShards(b *testing.B) {
	for _, shards := range []int{1, 3, 6} {
		b.Run(fmt.Sprint("shards=", shards), func(b *testing.B) {
			masters := startCluster(b, shards)
			pair := openClusterPair(b, masters)
			cpuBefore, commandsBefore := readLoad(b, masters)
			for b.Loop() {
				runRound(b, pair)
			}
			cpu, commands := readLoad(b, masters)
			var allCommands float64
			for i := range masters {
				cpu[i], commands[i] = cpu[i]-cpuBefore[i], commands[i]-commandsBefore[i]
				allCommands += commands[i]
			}
			busiest := slices.Index(cpu, slices.Max(cpu))
			b.ReportMetric(1e6*cpu[busiest]/float64(b.N*clusterPairs), "busiest-cpu-µs/lock")
			b.ReportMetric(100*commands[busiest]/allCommands, "busiest-commands-%")
		})
	}
}

// openClusterPair returns a function that acquires and releases a lock, after one round of warm-up.
func openClusterPair(b *testing.B, masters []*process.Server) func(context.Context, string) error {
	client, err := redlock.Open([]string{"redis://" + masters[0].Addr() + "?cluster=true"}, &redlock.Options{NodeTimeout: 3 * time.Second})
	require.NoError(b, err)
	b.Cleanup(func() { client.Close() })
	pair := func(ctx context.Context, name string) error {
		lock, err := client.TryAcquire(ctx, name, time.Minute)
		if err != nil {
			return err
		}
		return lock.Release(ctx)
	}
	runRound(b, pair)
	return pair
}

func runRound(b *testing.B, pair func(context.Context, string) error) time.Duration {
	start := time.Now()
	var callers errgroup.Group
	for caller := range clusterCallers {
		callers.Go(func() (err error) {
			for i := caller; i < clusterPairs && err == nil; i += clusterCallers {
				err = pair(context.Background(), "order:"+strconv.Itoa(i))
			}
			return err
		})
	}
	require.NoError(b, callers.Wait())
	return time.Since(start)
}

// readLoad returns the CPU seconds and the command count of each server.
func readLoad(b *testing.B, masters []*process.Server) (cpu, commands []float64) {
	for _, master := range masters {
		info := mustDo(b, master, "INFO cpu stats")
		field := func(name string) (value float64) {
			_, rest, _ := strings.Cut(info, "\n"+name+":")
			_, err := fmt.Sscan(rest, &value)
			require.NoError(b, err, name)
			return value
		}
		cpu = append(cpu, field("used_cpu_sys")+field("used_cpu_user"))
		commands = append(commands, field("total_commands_processed"))
	}
	return cpu, commands
}

func startCluster(b *testing.B, shards int) (masters []*process.Server) {
	for i := range shards {
		bus, err := port.Reserve(0)
		require.NoError(b, err)
		b.Cleanup(bus.Release)
		args := fmt.Sprint("--cluster-enabled yes --cluster-announce-ip 127.0.0.1 --cluster-port ", bus.Number())
		master := process.Nodes(b, 1, process.Config{Args: strings.Fields(args)})[0]
		mustDo(b, master, "CLUSTER ADDSLOTSRANGE %d %d", i*16384/shards, (i+1)*16384/shards-1)
		for _, other := range masters {
			mustDo(b, other, "CLUSTER MEET %s %d", strings.Replace(master.Addr(), ":", " ", 1), bus.Number())
		}
		masters = append(masters, master)
	}
	for _, master := range masters {
		isUp := func() bool { return strings.Contains(mustDo(b, master, "CLUSTER INFO"), "cluster_state:ok") }
		require.Eventually(b, isUp, time.Minute, 20*time.Millisecond)
	}
	return masters
}

func mustDo(b *testing.B, s *process.Server, format string, args ...any) string {
	reply, err := s.Do(strings.Fields(fmt.Sprintf(format, args...))...)
	require.NoError(b, err)
	return fmt.Sprint(reply)
}
