package migration_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func polling(nodes int) deployment {
	opts := redlock.Options{Polling: true, RetryMin: time.Millisecond, RetryMax: 5 * time.Millisecond}
	return redlockWith(fmt.Sprintf("polling on %d", nodes), nodes, opts)
}

// queueing returns a redlock deployment with the wait queue and fencing, which the last step of the
// migration enables.
func queueing(nodes int) deployment {
	opts := redlock.Options{Fencing: true, RetryMin: time.Millisecond, RetryMax: 5 * time.Millisecond}
	return redlockWith(fmt.Sprintf("queueing on %d", nodes), nodes, opts)
}

// rollouts are the pairs of deployments that run together during a migration step or its rollback.
var rollouts = [][2]deployment{
	{oldRedsync, polling(3)},
	{oldRedislock, polling(1)},
	{polling(1), polling(2)},
	{polling(2), polling(3)},
	{polling(3), queueing(3)},
}

// earlyRollouts enable the wait queue and fencing while old clients still run. That is unfair to
// the old clients, but must be safe.
var earlyRollouts = [][2]deployment{
	{oldRedsync, queueing(3)},
	{oldRedislock, queueing(1)},
}

// inBothOrders runs test for each pair of deployments, and again with the roles swapped.
func inBothOrders(t *testing.T, test func(t *testing.T, first, second deployment)) {
	for _, pairs := range [][][2]deployment{rollouts, earlyRollouts} {
		for _, p := range pairs {
			t.Run(p[0].name+" then "+p[1].name, func(t *testing.T) { test(t, p[0], p[1]) })
			t.Run(p[1].name+" then "+p[0].name, func(t *testing.T) { test(t, p[1], p[0]) })
		}
	}
}

// onEach sends a command to each of the servers.
func onEach(t *testing.T, servers []*process.Server, command ...string) {
	t.Helper()
	for _, s := range servers {
		_, err := s.Do(command...)
		require.NoError(t, err)
	}
}

// awaitValue waits until all servers have the same value for a lock, and returns the value.
// An acquisition may return before its last write has arrived.
func awaitValue(t *testing.T, servers []*process.Server, name string) (value string) {
	t.Helper()
	require.Eventually(t, func() bool {
		for i, s := range servers {
			v, ok, err := s.Get(prefix + name)
			if err != nil || !ok || i > 0 && v != value {
				return false
			}
			value = v
		}
		return true
	}, timeout, time.Millisecond)
	return value
}

// The test lets the holder acquire every possible subset of its nodes. A lock on all nodes would
// exclude the other client even if the two clients' quorums did not always intersect.
func TestAHolderWithAnyQuorumExcludesTheOtherDeployment(t *testing.T) {
	servers := process.Nodes(t, 3, process.Config{})
	inBothOrders(t, func(t *testing.T, first, second deployment) {
		ctx := testContext(t)
		holder, other := first.open(t, servers), second.open(t, servers)
		for subset := range 1 << first.nodes {
			name := fmt.Sprint(t.Name(), subset)
			var blocked []*process.Server
			for i, s := range servers[:first.nodes] {
				if subset&(1<<i) != 0 {
					blocked = append(blocked, s)
				}
			}
			onEach(t, blocked, "SET", prefix+name, "orphan")
			held, err := holder.try(ctx, name)
			if first.nodes-len(blocked) <= first.nodes/2 {
				require.Error(t, err, "acquired without a quorum, blocked on %v", blocked)
				continue
			}
			require.NoError(t, err)
			onEach(t, blocked, "DEL", prefix+name)

			_, err = other.try(ctx, name)
			require.Error(t, err, "two holders, the first blocked on %v", blocked)
			require.NoError(t, held.extend(ctx))
			require.NoError(t, held.release(ctx))
			_, err = other.wait(ctx, name)
			require.NoError(t, err)
		}
	})
}

func TestAnExpiredHolderLeavesTheOtherDeploymentsKeyAlone(t *testing.T) {
	servers := process.Nodes(t, 3, process.Config{})
	inBothOrders(t, func(t *testing.T, first, second deployment) {
		ctx := testContext(t)
		stale, next := first.open(t, servers), second.open(t, servers)
		for _, call := range []string{"extend", "release"} {
			name := t.Name() + call
			expired, err := stale.try(ctx, name)
			require.NoError(t, err)
			awaitValue(t, servers[:first.nodes], name)
			onEach(t, servers, "PEXPIRE", prefix+name, "0")

			held, err := next.try(ctx, name)
			require.NoError(t, err)
			value := awaitValue(t, servers[:second.nodes], name)
			if call == "extend" {
				require.Error(t, expired.extend(ctx))
			}
			require.Error(t, expired.release(ctx))
			require.Equal(t, value, awaitValue(t, servers[:second.nodes], name))
			require.NoError(t, held.release(ctx))
		}
	})
}

func TestEveryClientGetsABusyLockAndNoneOverlap(t *testing.T) {
	const turns = 10
	servers := process.Nodes(t, 3, process.Config{})
	for _, p := range rollouts {
		t.Run(p[0].name+" with "+p[1].name, func(t *testing.T) {
			deployments := []deployment{p[0], p[0], p[1], p[1], p[1]}
			var holders, finished atomic.Int32
			group, ctx := errgroup.WithContext(testContext(t))
			for _, d := range deployments {
				c := d.open(t, servers)
				group.Go(func() error {
					// A client continues after its last required turn, to keep the lock busy.
					for turn := 1; int(finished.Load()) < len(deployments); turn++ {
						if err := takeTurn(ctx, c, t.Name(), &holders, time.Millisecond); err != nil {
							return fmt.Errorf("%s, turn %d: %w", d.name, turn, err)
						}
						if turn == turns {
							finished.Add(1)
						}
						time.Sleep(2 * time.Millisecond)
					}
					return nil
				})
			}
			require.NoError(t, group.Wait())
		})
	}
}

// Without Polling, the release would hand the key to the waiter.
func TestPollingLeavesAReleasedLockFreeForOldClients(t *testing.T) {
	servers := process.Nodes(t, 3, process.Config{})
	for _, old := range oldDeployments {
		t.Run(old.name, func(t *testing.T) {
			ctx := testContext(t)
			waiting, signal := context.WithCancel(ctx)
			defer signal()
			ours := redlockWith("redlock", old.nodes, redlock.Options{
				Polling:  true,
				RetryMin: time.Hour, // the waiter does not try again by itself
				Trace:    &redlock.Trace{Wait: func(context.Context, redlock.WaitInfo) { signal() }},
			})
			held, err := ours.open(t, servers).try(ctx, old.name)
			require.NoError(t, err)
			awaitValue(t, servers[:old.nodes], old.name)

			waiter, oldClient := ours.open(t, servers), old.open(t, servers)
			go func() { _, _ = waiter.wait(ctx, old.name) }()
			<-waiting.Done()
			require.NoError(t, held.release(ctx))
			_, err = oldClient.wait(ctx, old.name)
			require.NoError(t, err)
		})
	}
}
