package tests

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestErrorsNameEachRestartedNodeAndWhenItVotes(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		var want []time.Time
		for _, n := range c.nodes {
			n.Restart()
			want = append(want, time.Now().Add(guardWindow))
			time.Sleep(time.Second)
		}
		_, err := c.client.TryAcquire(t.Context(), lockName, guard)
		assert.EqualError(t, err, `redlock: acquire "settle:2026-06-30": no quorum of nodes (0 of 3 nodes said yes, need 2)`+
			"; node-1: restarted recently: votes again in 27.4s"+
			"; node-2: restarted recently: votes again in 28.4s"+
			"; node-3: restarted recently: votes again in 29.4s")
		assert.Equal(t, "no_quorum", redlock.Outcome(err))
		for i, n := range quorumError(t, err).Nodes {
			assert.WithinDuration(t, want[i], n.VotesAt, 0)
			assert.ErrorIs(t, n.Err, redlock.ErrRestarted)
		}
	})
}

func TestErrorsNameARestartedNodeThatHasAContendersKey(t *testing.T) {
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		c.nodes[0].Restart()
		client := c.interceptedClient(guarded(), func(_ int, conn node.Node, r *node.Request) {
			occupy("contender", guard, c.nodes...)
			if r.Op.Deletes() { // the contender has rolled back
				c.nodes[0].Delete(lockName)
			}
			conn.Send(r)
		})
		_, err := client.TryAcquire(t.Context(), lockName, guard)
		require.ErrorIs(t, err, redlock.ErrRestarted)
		assert.ErrorContains(t, err, "node-1: restarted recently: votes again in 30.4s")
	})
}

func TestAnOutageIsNotBlamedOnARestart(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		c.nodes[0].Restart()
		c.nodes[1].Down()
		c.nodes[2].Down()
		_, err := c.client.TryAcquire(t.Context(), lockName, guard)
		requireClass(t, redlock.ErrNoQuorum, err)
		assert.NotErrorIs(t, err, redlock.ErrRestarted)
	})
}

func TestAHolderWhoseKeyARestartErasedStillCountsAsTheHolder(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		occupy("worker-7", guard, c.nodes[:2]...)
		c.nodes[0].Restart()
		_, err := c.client.TryAcquire(t.Context(), lockName, guard)
		assert.Equal(t, "worker-7", requireQuorumError(t, redlock.ErrHeld, err).Holder())
	})
}

func TestHealthAndLogsFollowARestartedNode(t *testing.T) {
	var log strings.Builder
	handler := slog.NewTextHandler(&log, nil)
	opts := &redlock.Options{RestartGuard: guard, Trace: &redlock.Trace{NodeChanged: redlock.LogTrace(slog.New(handler)).NodeChanged}}
	withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
		use := func() { require.NoError(t, c.held(guard).Release(t.Context())) }
		for range 2 {
			c.nodes[0].Restart()
			votesAt := time.Now().Add(guardWindow)
			time.Sleep(time.Second)
			use()
			use()
			h := c.client.Health()[0]
			assert.Equal(t, redlock.NodeRestarted, h.State)
			assert.WithinDuration(t, votesAt, h.VotesAt, 0)
			assert.Equal(t, "node-1: restarted: votes again at "+votesAt.Format(time.RFC3339), h.String())
		}
		assert.Equal(t, 2, strings.Count(log.String(), `level=WARN msg="node restarted" node=node-1 votes_at=`), log.String())

		time.Sleep(guardWindow)
		assert.Equal(t, redlock.NodeUp, c.client.Health()[0].State, "without a further request")
		assert.Zero(t, c.client.Health()[0].VotesAt)
		use()
		assert.Equal(t, 1, strings.Count(log.String(), `msg="node up again" node=node-1`), log.String())
		assert.Equal(t, 3, strings.Count(log.String(), "\n"), log.String())
	})
}

func TestATTLAboveTheGuardIsInvalid(t *testing.T) {
	withFixture(t, 3, guarded(), func(t *testing.T, c *fixture) {
		_, err := c.client.Acquire(t.Context(), lockName, guard+time.Millisecond)
		requireClass(t, redlock.ErrInvalid, err)
		require.ErrorContains(t, err, "TTL 30.001s, want at most Options.RestartGuard, which is 30s")
		_, err = c.client.Acquire(t.Context(), lockName, time.Second, func(o *redlock.Options) { o.RestartGuard = 0 })
		requireClass(t, redlock.ErrInvalid, err)
		assert.Zero(t, c.commands())

		lock := c.held(guard)
		requireClass(t, redlock.ErrInvalid, lock.Extend(t.Context(), guard+time.Millisecond))
		assert.NoError(t, lock.Extend(t.Context(), guard))
	})
}

func TestAnInvalidGuardIsRejected(t *testing.T) {
	for _, d := range []time.Duration{-time.Second, 30, redlock.MaxTTL + 1} {
		err := (&redlock.Options{RestartGuard: d}).Validate()
		requireClass(t, redlock.ErrInvalid, err)
		assert.ErrorContains(t, err, "Options.RestartGuard")
	}
}

func TestTheGuardRejectsNodesThatReportNoUptime(t *testing.T) {
	custom := node.Func("custom", func(context.Context, *node.Command) node.Answer { return node.Answer{Vote: node.VoteYes} })
	_, err := redlock.NewFrom([]node.Node{custom}, guarded())
	requireClass(t, redlock.ErrInvalid, err)
	require.ErrorContains(t, err, "node custom does not implement node.UptimeReporter")

	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		client := c.interceptedClient(guarded(), func(_ int, _ node.Node, r *node.Request) { custom.Send(r) })
		_, err := client.Acquire(t.Context(), lockName, guard)
		q := requireQuorumError(t, redlock.ErrNoQuorum, err)
		assert.ErrorIs(t, q.Nodes[0].Err, node.ErrConfig)
		assert.ErrorContains(t, err, "no run ID and uptime")
	})
}

func TestNewHeldNodesWorkWithTheGuard(t *testing.T) {
	client, err := redlock.NewFrom([]node.Node{redlocktest.Held("other"), redlocktest.Held("other")}, guarded())
	require.NoError(t, err)
	defer client.Close()
	_, err = client.TryAcquire(t.Context(), lockName, guard)
	requireClass(t, redlock.ErrHeld, err)
}
