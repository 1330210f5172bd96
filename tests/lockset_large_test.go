package tests

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// batchSize is the documented number of names that a set acquires in one round trip.
const batchSize = 100

// fiveBatches has enough sorted names for five batches. The last batch has one name.
var fiveBatches = slices.Sorted(slices.Values(numberedNames(4*batchSize + 1)))

func TestAHeldNameStopsALargeSetAfterItsBatch(t *testing.T) {
	for _, held := range []int{0, batchSize - 1, batchSize, len(fiveBatches) - 1} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			c.block(fiveBatches[held])
			_, err := c.client.TryAcquireAll(ctx, fiveBatches, time.Minute)
			assert.Equal(t, fiveBatches[held], requireQuorumError(t, redlock.ErrHeld, err).Name)
			synctest.Wait()
			assert.Equal(t, 3, keys(c.nodes))
			const extra = 3 // the holder's attempt, and two retries
			assert.LessOrEqual(t, c.sent(node.OpAcquire), 3*((held/batchSize+1)*batchSize+extra))
		})
	}
}

func TestALargeSetWaitsWithOnlyEarlierNamesUntilItIsCancelled(t *testing.T) {
	const held = 250
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.block(fiveBatches[held])
		waiting, cancel := context.WithCancel(ctx)
		time.AfterFunc(2*time.Minute, func() {
			assert.Equal(t, 3*(held+1), c.countPresent(fiveBatches))
			cancel()
		})
		_, err := c.client.AcquireAll(waiting, fiveBatches, time.Minute)
		require.ErrorIs(t, err, context.Canceled)
		synctest.Wait()
		assert.Equal(t, 3, c.countPresent(fiveBatches))
	})
}

func TestANameLostFromAnEarlierBatchIsAcquiredAgain(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		blocker := c.block(fiveBatches[250])
		time.AfterFunc(time.Second, func() { c.each(func(n *redlocktest.Node) { n.Delete(fiveBatches[150]) }) })
		time.AfterFunc(15*time.Second, func() { assert.NoError(t, blocker.Release(ctx)) })
		c.each(func(n *redlocktest.Node) { n.Slow(time.Millisecond) })
		set, err := c.client.AcquireAll(ctx, fiveBatches, time.Minute)
		require.NoError(t, err)
		assert.Greater(t, set.Remaining(), 59*time.Second, "the first batch was extended at the end")
		synctest.Wait()
		assert.Equal(t, 3*len(fiveBatches), c.countPresent(fiveBatches))
	})
}

func TestAllNamesOfASetShareTheLossGuardsDelays(t *testing.T) {
	// After a flush, the name that fails first is retried first, and then all other names.
	for flushes, limit := range []time.Duration{guard * 3 / 2, guard * 5 / 2} {
		withBareQuorum(t, func(t *testing.T, c *fixture) {
			if flushes > 0 {
				time.AfterFunc(time.Second, c.nodes[0].Forget)
			}
			_, err := c.client.AcquireAll(ctx, fiveBatches[:batchSize+1], guard, redlock.WaitAtMost(limit))
			require.NoError(t, err, "%d flushes", flushes)
		})
	}
}

func TestALargeSetIsExtendedInBatchesExceptInAnOutage(t *testing.T) {
	const roundTrip, timeout = time.Millisecond, 50 * time.Millisecond
	withFixture(t, 1, &redlock.Options{NodeTimeout: timeout}, func(t *testing.T, c *fixture) {
		set, err := c.client.AcquireAll(ctx, fiveBatches, time.Minute)
		require.NoError(t, err)
		c.nodes[0].Slow(roundTrip)
		assert.Equal(t, 5*roundTrip, durationOf(func() { require.NoError(t, set.Extend(ctx, time.Minute)) }))
		c.nodes[0].Hang()
		assert.Equal(t, 2*timeout, durationOf(func() { requireClass(t, redlock.ErrNoQuorum, set.Extend(ctx, time.Minute)) }))
	})
}

func TestShutdownWaitsForTheWholeReleaseOfALargeSet(t *testing.T) {
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		set, err := c.client.AcquireAll(ctx, fiveBatches, time.Minute)
		require.NoError(t, err)
		c.nodes[0].Slow(time.Millisecond)
		go func() { assert.NoError(t, set.Release(ctx)) }()
		synctest.Wait()
		assert.NoError(t, c.client.Shutdown(ctx))
		c.clean(0)
	})
}

func TestNoNameOfASetIsReentrant(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.client.DoAll(ctx, fiveBatches, time.Minute, func(ctx context.Context, _ *redlock.LockSet) error {
			for _, name := range fiveBatches {
				_, err := c.client.TryAcquire(ctx, name, time.Minute)
				requireClass(t, errOwnLock, err)
			}
			requireClass(t, redlock.ErrInvalid, c.client.Shutdown(ctx))
			return c.client.TryDo(ctx, "other", time.Minute, nothing)
		}))
	})
}

// countPresent counts the keys of names on all nodes.
func (c *fixture) countPresent(names []string) (count int) {
	for _, n := range c.nodes {
		for _, name := range names {
			if _, _, ok := n.Get(name); ok {
				count++
			}
		}
	}
	return count
}
