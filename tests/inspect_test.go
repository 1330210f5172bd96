package tests

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestLookNamesTheHolderAndTakesNothing(t *testing.T) {
	withUntrackedFixture(t, 5, &redlock.Options{Owner: "worker-1:77", KeyPrefix: "p:"}, func(t *testing.T, c *fixture) {
		other := redlocktest.NewClient(t, c.nodes, &redlock.Options{KeyPrefix: "p:"})
		seen, err := other.Look(t.Context(), lockName)
		require.NoError(t, err)
		assert.Empty(t, seen.Holdings)
		_, held := seen.Holder()
		assert.False(t, held)

		lock := c.held(time.Minute)
		c.nodes[0].Forget()
		time.Sleep(10 * time.Second)
		before := c.nodes[1].Len()
		seen, err = other.Look(t.Context(), lockName)
		require.NoError(t, err)
		holder, held := seen.Holder()
		require.True(t, held)
		assert.Equal(t, redlock.Holding{
			Owner: "worker-1:77", Token: lock.Token(), Value: lock.Token() + "/worker-1:77", Left: 50 * time.Second,
			Nodes: []string{"node-2", "node-3", "node-4", "node-5"},
		}, holder)
		assert.Equal(t, node.VoteAbsent, seen.Nodes[0].Vote)
		assert.Equal(t, before, c.nodes[1].Len())

		seen, err = c.client.Look(t.Context(), lockName)
		require.NoError(t, err)
		assert.True(t, seen.Holdings[0].Own)
		require.NoError(t, lock.Release(t.Context()))
	})
}

func TestLookTellsLeftoversFromAHolder(t *testing.T) {
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		occupy("crashed", 40*time.Second, c.nodes[0])
		c.nodes[1].Set(lockName, "not ours\n", 0)
		occupy("other", 10*time.Second, c.nodes[2])
		occupy("other", 20*time.Second, c.nodes[3])
		seen, err := c.client.Look(t.Context(), lockName)
		require.NoError(t, err)
		_, held := seen.Holder()
		assert.False(t, held)
		require.Len(t, seen.Holdings, 3)
		assert.Equal(t, "other", seen.Holdings[0].Owner)
		assert.Equal(t, 20*time.Second, seen.Holdings[0].Left, "until the last has lost it")
		assert.Equal(t, "crashed", seen.Holdings[1].Owner)
		assert.Equal(t, "not ours\n", seen.Holdings[2].Value)
		assert.Empty(t, seen.Holdings[2].Token)
		assert.Negative(t, seen.Holdings[2].Left)

		occupy("other", 15*time.Second, c.nodes[4])
		seen, err = c.client.Look(t.Context(), lockName)
		require.NoError(t, err)
		holder, held := seen.Holder()
		require.True(t, held)
		assert.Equal(t, 10*time.Second, holder.Left, "then no quorum is left")
	})
}

func TestLookSeesAMark(t *testing.T) {
	withFixture(t, 3, &redlock.Options{Owner: "w", MinHold: 30 * time.Second}, func(t *testing.T, c *fixture) {
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
		time.Sleep(time.Second)
		seen, err := c.client.Look(t.Context(), lockName)
		require.NoError(t, err)
		holder, held := seen.Holder()
		require.True(t, held)
		assert.True(t, holder.Finished)
		assert.Equal(t, "w", holder.Owner)
		assert.Equal(t, 29*time.Second, holder.Left)
	})
}

func TestLookNeedsAQuorumAndIsBounded(t *testing.T) {
	for name, fail := range faults {
		for failed := range 6 {
			t.Run(name, func(t *testing.T) {
				withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
					for _, n := range c.nodes[:failed] {
						fail(n)
					}
					var seen *redlock.LookResult
					var err error
					took := durationOf(func() { seen, err = c.client.Look(t.Context(), lockName) })
					assert.LessOrEqual(t, took, 50*time.Millisecond+5*time.Second)
					if failed <= 2 {
						require.NoError(t, err)
						assert.Len(t, seen.Nodes, 5)
						assert.LessOrEqual(t, took, 50*time.Millisecond)
						return
					}
					requireClass(t, redlock.ErrNoQuorum, err)
				})
			})
		}
	}
}

func TestLookRefusesWhatItCannotUse(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		_, err := c.client.Look(t.Context(), "")
		require.ErrorIs(t, err, redlock.ErrInvalid)
		_, err = (*redlock.Client)(nil).Look(t.Context(), lockName)
		require.ErrorIs(t, err, redlock.ErrInvalid)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = c.client.Look(ended, lockName)
		require.ErrorIs(t, err, context.Canceled)
		for _, n := range c.nodes {
			require.Zero(t, n.Count(node.OpLook))
		}
		require.NoError(t, c.client.Close())
		_, err = c.client.Look(t.Context(), lockName)
		require.ErrorIs(t, err, redlock.ErrClosed)
	})
}
