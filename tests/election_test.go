package tests

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const leaderTTL = 10 * time.Second

// A candidate runs Client.Lead in the background until cancel is called.
type candidate struct {
	cancel  context.CancelFunc
	terms   atomic.Int32
	leading atomic.Bool
	result  chan error
}

// campaign starts a candidate. As the leader, it waits for its context to end and then returns
// stopped(ctx).
func campaign(t *testing.T, client *redlock.Client, stopped func(context.Context) error) *candidate {
	ctx, cancel := context.WithCancel(t.Context())
	c := &candidate{cancel: cancel, result: make(chan error, 1)}
	go func() {
		c.result <- client.Lead(ctx, lockName, leaderTTL, func(ctx context.Context, _ *redlock.Lock) error {
			c.terms.Add(1)
			c.leading.Store(true)
			defer c.leading.Store(false)
			<-ctx.Done()
			return stopped(ctx)
		})
	}()
	synctest.Wait()
	return c
}

func (c *fixture) leader() string {
	c.t.Helper()
	synctest.Wait()
	owner, err := c.client.Leader(ctx, lockName)
	require.NoError(c.t, err)
	return owner
}

// The manual recommends Leader for asking whether a lock is held.
func TestLeaderDoesNotCallALockFreeWhoseQuorumIsPartlyDown(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[2].Down()
		lock := c.held(time.Minute)
		synctest.Wait()
		c.nodes[2].Up()
		c.nodes[0].Down()

		result, err := c.client.Look(ctx, lockName)
		require.NoError(t, err)
		_, found := result.Holder()
		assert.False(t, found)
		_, err = c.client.Leader(ctx, lockName)
		requireClass(t, redlock.ErrNoQuorum, err)
		assert.NoError(t, lock.Err())
	})
}

func TestALeaderStaysUntilItResigns(t *testing.T) {
	// These options of the client must neither end a campaign nor delay the successor.
	options := func(owner string) *redlock.Options {
		return &redlock.Options{Owner: owner, WaitLimit: time.Second, Attempts: 1, SkipHeld: true, MinHold: time.Hour}
	}
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		assert.Empty(t, c.leader())
		first := campaign(t, redlocktest.NewClient(t, c.nodes, options("first")), context.Context.Err)
		second := campaign(t, redlocktest.NewClient(t, c.nodes, options("second")), context.Context.Err)
		time.Sleep(10 * leaderTTL)
		assert.Equal(t, "first", c.leader())
		assert.Zero(t, second.terms.Load())

		c.orderHandoffs()
		first.cancel()
		require.ErrorIs(t, <-first.result, context.Canceled)
		time.Sleep(instant)
		assert.Equal(t, "second", c.leader())
		assert.True(t, second.leading.Load())
		assert.EqualValues(t, 1, first.terms.Load())
	})
}

func TestACrashedLeaderIsReplacedWithinOneTTLAndASecond(t *testing.T) {
	for _, polling := range []bool{false, true} {
		withFixture(t, 3, &redlock.Options{Polling: polling}, func(t *testing.T, c *fixture) {
			crashing := c.contender("first")
			first, second := campaign(t, crashing, context.Cause), campaign(t, c.client, context.Cause)
			require.NoError(t, crashing.Close())
			requireClass(t, redlock.ErrClosed, <-first.result)

			time.Sleep(leaderTTL - time.Millisecond)
			assert.Equal(t, "first", c.leader())
			time.Sleep(time.Second + time.Millisecond)
			assert.True(t, second.leading.Load())
		})
	}
}

func TestALeaderCampaignsAgainAfterALoss(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		leader := campaign(t, c.client, func(context.Context) error { return assert.AnError })
		c.each((*redlocktest.Node).Down)
		time.Sleep(leaderTTL)
		require.False(t, leader.leading.Load())

		c.each((*redlocktest.Node).Up)
		time.Sleep(leaderTTL)
		assert.True(t, leader.leading.Load())
		assert.EqualValues(t, 2, leader.terms.Load())
	})
}

func TestALeaderCampaignsAgainIfItsReleaseRevealsALoss(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		terms := 0
		require.NoError(t, c.client.Lead(ctx, lockName, leaderTTL, func(context.Context, *redlock.Lock) error {
			if terms++; terms > 1 {
				return nil
			}
			c.each((*redlocktest.Node).Forget)
			return assert.AnError
		}))
		assert.Equal(t, 2, terms)
	})
}

func TestLeadSaysWhyItStopped(t *testing.T) {
	for name, test := range map[string]struct {
		stopped func(context.Context) error
		failed  bool
	}{
		"nil":     {stopped: func(context.Context) error { return nil }},
		"error":   {stopped: context.Context.Err},
		"cause":   {stopped: context.Cause},
		"failure": {stopped: func(context.Context) error { return assert.AnError }, failed: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				cancelled := campaign(t, c.client, test.stopped)
				cancelled.cancel()
				cancelErr := <-cancelled.result
				require.ErrorIs(t, cancelErr, context.Canceled)

				shutDown := campaign(t, c.client, test.stopped)
				require.NoError(t, c.client.Shutdown(ctx))
				shutdownErr := <-shutDown.result
				require.ErrorIs(t, shutdownErr, redlock.ErrClosed)

				for _, err := range []error{cancelErr, shutdownErr} {
					assert.Equal(t, test.failed, errors.Is(err, assert.AnError))
				}
				c.clean(0)
			})
		})
	}
}

func TestLeadReturnsTheResultOfALeaderThatFinishes(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		for _, want := range []error{nil, assert.AnError} {
			require.ErrorIs(t, c.client.Lead(ctx, lockName, leaderTTL, func(context.Context, *redlock.Lock) error { return want }), want)
			c.clean(0)
		}
	})
}

func TestLeadReturnsErrorsThatWaitingCannotFix(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		requireClass(t, redlock.ErrInvalid, c.client.Lead(ctx, lockName, leaderTTL, nil))
		c.each(func(n *redlocktest.Node) { n.Answer(node.ConfigError(assert.AnError)) })
		requireClass(t, redlock.ErrNoQuorum, <-campaign(t, c.client, context.Cause).result)
	})
}

func TestLeaderDoesNotGuessWhenNodesHaveFailed(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("first", time.Minute, c.nodes[0])
		assert.Empty(t, c.leader(), "a minority")

		c.nodes[1].Down()
		_, err := c.client.Leader(ctx, lockName)
		requireClass(t, redlock.ErrNoQuorum, err)

		occupy("first", time.Minute, c.nodes[2])
		assert.Equal(t, "first", c.leader())
		occupy("first"+node.MarkSuffix, time.Minute, c.nodes...)
		assert.Empty(t, c.leader(), "a marker")
	})
}

func TestAMarkerDoesNotHideAPossibleLeader(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("former"+node.MarkSuffix, time.Minute, c.nodes[0])
		occupy("leader", time.Minute, c.nodes[1:]...)
		c.nodes[2].Down()
		_, err := c.client.Leader(t.Context(), lockName)
		requireClass(t, redlock.ErrNoQuorum, err)
	})
}

func TestLeaderWaitsForASuspectOnlyIfTheOtherNodesCannotDecide(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		expect := func(want string, wait time.Duration) {
			t.Helper()
			began := time.Now()
			leader, err := c.client.Leader(t.Context(), lockName)
			require.NoError(t, err)
			assert.Equal(t, want, leader)
			assert.Equal(t, wait, time.Since(began))
			synctest.Wait()
		}

		c.nodes[0].Hang()
		expect("", nodeTimeout)
		expect("", 0)
		occupy("first", time.Hour, c.nodes...)
		expect("first", 0)

		c.nodes[1].Forget()
		_, err := c.client.Leader(t.Context(), lockName)
		requireClass(t, redlock.ErrNoQuorum, err)
		c.nodes[0].Up()
		expect("first", 0)
	})
}
