//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// These tests check that no result rests on a reply that has not arrived.

func TestAnExtensionReportsALossThatTheLastReplyProves(t *testing.T) {
	for name, fail := range map[string]func(*redlocktest.Node){
		"down":   (*redlocktest.Node).Down,
		"hung":   (*redlocktest.Node).Hang,
		"faulty": func(n *redlocktest.Node) { n.Answer(errors.New("LOADING")) },
	} {
		for _, count := range []int{3, 4, 5} {
			t.Run(fmt.Sprint(name, " of ", count), func(t *testing.T) {
				inFieldCase(t, count, nil, func(t *testing.T, c *fieldCase) {
					lock := c.held(30 * time.Second)
					for i, n := range c.nodes {
						n.Forget()
						n.Slow(time.Duration(i) * time.Millisecond)
					}
					fail(c.nodes[0])
					took := caseTakes(func() { requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), 30*time.Second)) })
					assert.Equal(t, time.Duration(count-c.client.Quorum()+1)*time.Millisecond, took)
					assert.ErrorIs(t, lock.Err(), redlock.ErrLost)
				})
			})
		}
	}
}

func TestAReleaseDoesNotCountANodeThatDeniesAfterItsSetTimedOut(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.nodes[0].DropReplies(1)
		lock := c.held(time.Minute)
		time.Sleep(2 * caseTimeout)
		c.nodes[0].Forget()
		c.nodes[1].Forget()
		c.nodes[2].Slow(time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

func TestAUsedTicketIsNotReleasedOnTheStrengthOfAFailedNode(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		ticket := detach(t, c.held(time.Minute))
		occupy("successor", time.Minute, c.nodes[1:]...)
		c.nodes[2].Down()
		requireClass(t, redlock.ErrNoQuorum, c.client.ReleaseTicket(t.Context(), ticket))
	})
}

// withLeftover runs test with a key that nobody holds on the first of three nodes, and no quorum
// of votes without that node.
func withLeftover(t *testing.T, ttl time.Duration, test func(t *testing.T, c *fieldCase)) {
	for name, fail := range map[string]func(nodes []*redlocktest.Node){
		"one down":    func(nodes []*redlocktest.Node) { nodes[0].Down() },
		"one hung":    func(nodes []*redlocktest.Node) { nodes[0].Hang() },
		"two down":    func(nodes []*redlocktest.Node) { nodes[0].Down(); nodes[1].Down() },
		"two restart": func(nodes []*redlocktest.Node) { restart(nodes...) },
	} {
		t.Run(name, func(t *testing.T) {
			inFieldCase(t, 3, guarded(), func(t *testing.T, c *fieldCase) {
				occupy("gone", ttl, c.nodes[0])
				fail(c.nodes[1:])
				test(t, c)
			})
		})
	}
}

func TestSkipHeldReportsAnOutageIfNoQuorumShowsTheHolder(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fieldCase) {
		_, err := c.client.Acquire(t.Context(), caseKey, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(3*time.Second))
		q := requireQuorumError(t, redlock.ErrNoQuorum, err)
		assert.Equal(t, 3*time.Second, q.WaitLimit)
		assert.ErrorContains(t, err, "no quorum of nodes to confirm that it is held by gone")
	})
}

func TestSkipHeldRunsTheJobOnceALeftoverKeyHasExpired(t *testing.T) {
	withLeftover(t, 2*time.Second, func(t *testing.T, c *fieldCase) {
		time.AfterFunc(time.Second, c.nodes[2].Up)
		job := func(context.Context, *redlock.Lock) error { return nil }
		require.NoError(t, c.client.Do(t.Context(), caseKey, time.Second, job, redlock.SkipHeld()))
	})
}

func TestSkipHeldSkipsForAMarkerOnOneNode(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fieldCase) {
		occupy("done"+node.MarkSuffix, time.Minute, c.nodes[0])
		_, err := c.client.Acquire(t.Context(), caseKey, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(time.Second))
		assert.Zero(t, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit)
	})
}

func TestSkipHeldSkipsForAKeyThatIsBeingExtended(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fieldCase) {
		time.AfterFunc(2*time.Second, func() { occupy("gone", time.Minute, c.nodes[0]) })
		took := caseTakes(func() {
			_, err := c.client.Acquire(t.Context(), caseKey, time.Second, redlock.SkipHeld(), redlock.WaitAtMost(10*time.Second))
			assert.Zero(t, requireQuorumError(t, redlock.ErrHeld, err).WaitLimit)
		})
		assert.Greater(t, took, 2*time.Second)
	})
}

func TestOtherCallsSayThatTheHolderIsUnconfirmed(t *testing.T) {
	withLeftover(t, time.Minute, func(t *testing.T, c *fieldCase) {
		_, err := c.client.TryAcquire(t.Context(), caseKey, time.Second)
		assert.ErrorContains(t, err, "possibly held by gone")
		assert.True(t, requireQuorumError(t, redlock.ErrHeld, err).Unconfirmed)

		for limit := 100 * time.Millisecond; limit < 1500*time.Millisecond; limit += 110 * time.Millisecond {
			_, err = c.client.Acquire(t.Context(), caseKey, time.Second, redlock.WaitAtMost(limit))
			var q *redlock.QuorumError
			require.ErrorAs(t, err, &q)
			assert.True(t, q.Unconfirmed || !errors.Is(err, redlock.ErrHeld), "%v", err)
		}
	})
}

func TestALockSetNamesTheUnconfirmedHolderOfALaterName(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		occupy("gone", time.Minute, c.nodes[0])
		c.nodes[1].Down()
		_, err := c.client.TryAcquireAll(t.Context(), []string{"a", caseKey}, time.Minute)
		assert.True(t, requireQuorumError(t, redlock.ErrHeld, err).Unconfirmed)
	})
}

func TestAMarkerDoesNotHideAPossibleLeader(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		occupy("former"+node.MarkSuffix, time.Minute, c.nodes[0])
		occupy("leader", time.Minute, c.nodes[1:]...)
		c.nodes[2].Down()
		_, err := c.client.Leader(t.Context(), caseKey)
		requireClass(t, redlock.ErrNoQuorum, err)
	})
}

func TestARefusedDialIsNotDescribedAsATimeout(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		var refusing []node.Node
		for _, n := range c.nodes {
			n.Down()
			refusing = append(refusing, slowDial{n.Conn()})
		}
		client, err := redlock.NewFrom(refusing, nil)
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), caseKey, time.Second)
		assert.Positive(t, requireQuorumError(t, redlock.ErrNoQuorum, err).Connecting)
		assert.ErrorContains(t, err, "connection refused")
		assert.NotContains(t, err.Error(), "within")
	})
}

// A slowDial is a node whose dials take a millisecond.
type slowDial struct{ node.Node }

func (n slowDial) Connect(ctx context.Context) error {
	time.Sleep(time.Millisecond)
	return n.Node.Connect(ctx)
}

func TestAWaitForAHeldLockEndsWithoutAVoteCount(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		occupy("holder", time.Minute, c.nodes...)
		_, err := c.client.Acquire(t.Context(), caseKey, time.Second, redlock.WaitAtMost(2*time.Second))
		assert.EqualError(t, err, `redlock: acquire "settle:2026-06-30": held by holder: gave up after the wait limit of 2s`)
	})
}
