package cluster_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestHolderSurvivesEveryStepOfAMigration(t *testing.T) {
	t.Parallel()
	checkFrozenMigration(t, startCluster(t, clusterConfig{}))
}

// checkFrozenMigration stops a migration with each subset of a lock's keys on the new master.
func checkFrozenMigration(t *testing.T, c *testCluster) {
	addRunbookUser(t, c)
	url := strings.Replace(c.url(), "://", "://locks:PASSWORD@", 1)
	from, to := c.masters[0], c.masters[1]
	for _, moved := range []string{"nothing", "lock", "counter", "lock and counter"} {
		t.Run("moved "+moved, func(t *testing.T) {
			fenced := openClient(t, redlock.Options{KeyPrefix: aclPrefix, Fencing: true}, url)
			plain := openClient(t, redlock.Options{KeyPrefix: aclPrefix}, url)
			key := c.nameIn(0, aclPrefix+moved)
			ctx, name := t.Context(), key[len(aclPrefix):]
			fenced.raiseFence(name)
			lock := fenced.hold(name)

			m := c.beginMigration(key, from, to)
			if strings.Contains(moved, "lock") {
				m.move(key)
			}
			if strings.Contains(moved, "counter") {
				m.move(cluster.CounterKey(aclPrefix+"redlock:fences", cluster.Slot(key)))
			}
			to.Do("SCRIPT", "FLUSH") // The retry after NOSCRIPT needs ASKING too.
			require.NoError(t, lock.Extend(ctx, longTTL))
			require.ErrorIs(t, plain.try(name), redlock.ErrHeld)
			require.Error(t, fenced.try(name))
			require.NoError(t, lock.Release(ctx))
			plain.cycle(name)

			// A fenced acquisition may be unavailable now, but must never miss the counter.
			if during, err := fenced.TryAcquire(ctx, name, longTTL); err == nil {
				require.Greater(t, during.Fence(), lock.Fence())
				require.NoError(t, during.Release(ctx))
				lock = during
			}
			m.finish()
			next, err := fenced.Acquire(ctx, name, longTTL, redlock.WaitAtMost(fixture.Timeout))
			require.NoError(t, err)
			assert.Greater(t, next.Fence(), lock.Fence())
			assert.Empty(t, plain.states())
		})
	}
}

func TestAFencedCallRetriesUntilAHalfMovedSlotHasArrived(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	name := c.nameIn(0, "job")

	openClient(t, redlock.Options{Fencing: true}, c.url()).raiseFence(name)
	m := c.beginMigration(name, c.masters[0], c.masters[1])
	m.move(cluster.CounterKey("redlock:fences", cluster.Slot(name)))

	var failures []error
	trace := &redlock.Trace{Attempt: func(_ context.Context, info redlock.AttemptInfo) {
		if info.Err != nil {
			failures = append(failures, info.Err)
			m.finish()
		}
	}}
	client, err := redlock.Open([]string{c.url()}, &redlock.Options{Fencing: true, NodeTimeout: fixture.Timeout, RetryFor: fixture.Timeout, Trace: trace})
	require.NoError(t, err)
	defer client.Close()

	_, err = client.TryAcquire(t.Context(), name, longTTL)
	require.NoError(t, err)
	require.Len(t, failures, 1)
	assert.ErrorContains(t, failures[0], "slot is migrating")
}

func TestWaiterAndMinHoldSurviveAHalfMovedSlot(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{KeyPrefix: aclPrefix}, c.url())
	key := c.nameIn(0, aclPrefix)
	name := key[len(aclPrefix):]
	first := client.hold(name)
	await := enqueue(t, openClient(t, redlock.Options{KeyPrefix: aclPrefix, MinHold: longTTL}, c.url()).Client, aclPrefix, name, c.masters[0])

	c.beginMigration(key, c.masters[0], c.masters[1]).move(key) // The queue stays behind.
	require.NoError(t, first.Release(t.Context()))
	require.NoError(t, await().Release(t.Context()))
	assert.ErrorIs(t, client.try(name), redlock.ErrHeld)
}

func TestAddingAndRemovingAMasterCausesNoError(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{Fencing: true}, c.url())
	name := c.nameIn(0, "job")
	client.raiseFence(name)
	lock := client.hold(name)

	added := c.addMaster()
	for _, move := range [][2]*server{{c.masters[0], added}, {added, c.masters[0]}} {
		c.beginMigration(name, move[0], move[1]).finish()
		require.NoError(t, lock.Extend(t.Context(), longTTL))
		require.Contains(t, move[1].Do("GET", name), lock.Token())
	}
	for _, master := range c.masters[:3] {
		master.Do("CLUSTER", "FORGET", added.id)
	}
	added.Down()
	require.NoError(t, lock.Release(t.Context()))
	assert.Greater(t, client.hold(name).Fence(), lock.Fence())
	assert.Empty(t, client.states())
}
