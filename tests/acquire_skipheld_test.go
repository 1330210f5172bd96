package tests

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// All nodes are down for the first five seconds after the job is due.
func TestSkipHeldWaitsThroughAnOutageButNotForAHolder(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Down)
		time.AfterFunc(5*time.Second, func() { c.each((*redlocktest.Node).Up) })
		start := time.Now()
		const servers = 5
		results := make(chan string, servers)
		for i := range servers {
			client := c.contender(fmt.Sprint("server-", i))
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				results <- jobStatus(client.Do(ctx, lockName, 10*time.Second, func(context.Context, *redlock.Lock) error {
					time.Sleep(20 * time.Second)
					return nil
				}, redlock.SkipHeld()))
			}()
		}
		told := map[string]int{}
		for i := range servers {
			told[<-results]++
			if i == servers-2 { // every server has returned except the one that runs the job
				assert.Less(t, time.Since(start), 8*time.Second, "they skip at once")
			}
		}
		assert.Equal(t, map[string]int{"done": 1, "skipped": servers - 1}, told)
	})
}

func TestSkipHeldWaitsThroughAnOutageUntilItsContextEnds(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each((*redlocktest.Node).Down)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		start := time.Now()
		_, err := c.client.Acquire(ctx, lockName, time.Minute, redlock.SkipHeld())
		assert.Equal(t, 30*time.Second, time.Since(start))
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorIs(t, err, redlock.ErrNoQuorum)
	})
}

// The keys of an attempt that is about to fail look like a holder's keys for a moment.
func TestSkipHeldSkipsOnlyIfASecondAttemptFindsTheSameToken(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("failing", time.Minute, c.nodes[:2]...)
		time.AfterFunc(nodeTimeout/2, func() {
			for _, n := range c.nodes {
				n.Delete(lockName)
			}
		})
		lock, err := c.client.Acquire(t.Context(), lockName, time.Minute, redlock.SkipHeld())
		require.NoError(t, err, "somebody must run")
		require.NoError(t, lock.Release(t.Context()))

		occupy("holder", time.Minute, c.nodes[:2]...)
		took := durationOf(func() { _, err = c.client.Acquire(t.Context(), lockName, time.Minute, redlock.SkipHeld()) })
		requireClass(t, redlock.ErrHeld, err)
		assert.LessOrEqual(t, took, 3*nodeTimeout/2+10*time.Millisecond)

		// If the second attempt finds a different token, that token needs its own confirmation.
		c.each(func(n *redlocktest.Node) { n.Delete(lockName) })
		occupy("one", nodeTimeout/2, c.nodes...)
		time.AfterFunc(3*nodeTimeout/4, func() {
			for _, n := range c.nodes {
				n.Set(lockName, "2222222222222222222222222222222222222222/two", time.Minute)
			}
		})
		took = durationOf(func() { _, err = c.client.Acquire(t.Context(), lockName, time.Minute, redlock.SkipHeld()) })
		assert.Equal(t, "two", requireQuorumError(t, redlock.ErrHeld, err).Holder())
		assert.Greater(t, took, 2*nodeTimeout, "the second one is looked for again, too")
	})
}

func TestSkipHeldReportsAnOutageIfNoQuorumShowsTheHolder(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fixture) {
		_, err := c.client.Acquire(t.Context(), lockName, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(3*time.Second))
		q := requireQuorumError(t, redlock.ErrNoQuorum, err)
		assert.Equal(t, 3*time.Second, q.WaitLimit)
		assert.ErrorContains(t, err, "no quorum of nodes to confirm that it is held by gone")
	})
}

func TestSkipHeldRunsTheJobOnceALeftoverKeyHasExpired(t *testing.T) {
	withLeftover(t, 2*time.Second, func(t *testing.T, c *fixture) {
		time.AfterFunc(time.Second, c.nodes[2].Up)
		job := func(context.Context, *redlock.Lock) error { return nil }
		require.NoError(t, c.client.Do(t.Context(), lockName, time.Second, job, redlock.SkipHeld()))
	})
}

func TestSkipHeldSkipsForAMarkerOnOneNode(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fixture) {
		occupy("done"+node.MarkSuffix, time.Minute, c.nodes[0])
		_, err := c.client.Acquire(t.Context(), lockName, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(time.Second))
		assert.Zero(t, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit)
	})
}

func TestSkipHeldSkipsForAKeyThatIsBeingExtended(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fixture) {
		time.AfterFunc(2*time.Second, func() { occupy("gone", time.Minute, c.nodes[0]) })
		took := durationOf(func() {
			_, err := c.client.Acquire(t.Context(), lockName, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(10*time.Second))
			assert.Zero(t, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit)
		})
		assert.Greater(t, took, 2*time.Second)
	})
}
