package tests

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Keys that expire while a timely release is in flight do not mean that the lock was lost. Keys
// that are missing before the lock's deadline do.
func TestATimelyReleaseSucceedsIfTheKeysExpireMeanwhile(t *testing.T) {
	for before, want := range map[time.Duration]error{time.Millisecond: nil, 100 * time.Millisecond: redlock.ErrLost} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			lock := c.held(200 * time.Millisecond)
			time.Sleep(lock.Remaining() - before)
			if want != nil {
				c.each((*redlocktest.Node).Forget)
			}
			c.each((*redlocktest.Node).Hang)
			time.AfterFunc(20*time.Millisecond, func() { c.each((*redlocktest.Node).Up) })
			require.ErrorIs(t, lock.Release(t.Context()), want)
		})
	}
}

// An extension is in flight ahead of the delete, so it is the first request to find that the key
// has expired.
func TestATimelyReleaseSucceedsIfAnExtensionFindsTheKeyExpired(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("another", time.Hour, c.nodes[2])
		lock := c.held(200 * time.Millisecond)
		time.Sleep(lock.Remaining() - 25*time.Millisecond) // just before the StopMargin begins
		c.nodes[0].Hang()
		extended := make(chan error)
		go func() { extended <- lock.Extend(t.Context(), 200*time.Millisecond) }()
		time.Sleep(time.Millisecond)
		time.AfterFunc(40*time.Millisecond, c.nodes[0].Up)
		assert.NoError(t, lock.Release(t.Context()))
		assert.Error(t, <-extended)
	})
}

func TestAReleaseAfterExpiryTakesOneRoundAndReturnsErrLost(t *testing.T) {
	for name, fault := range map[string]struct {
		make func(n *redlocktest.Node)
		took time.Duration
	}{
		"nodes are well":   {func(n *redlocktest.Node) {}, 0},
		"nodes are slow":   {func(n *redlocktest.Node) { n.Slow(10 * time.Millisecond) }, 10 * time.Millisecond},
		"nodes are down":   {(*redlocktest.Node).Down, 0},
		"nodes hang":       {(*redlocktest.Node).Hang, nodeTimeout},
		"nodes forgot":     {(*redlocktest.Node).Forget, 0},
		"nodes are broken": {func(n *redlocktest.Node) { n.Answer(errors.New("MISCONF no disk")) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(100 * time.Millisecond)
				time.Sleep(200 * time.Millisecond)
				c.each(fault.make)
				assert.Equal(t, fault.took, durationOf(func() {
					requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
				}))
				synctest.Wait()
				c.each(func(n *redlocktest.Node) {
					assert.LessOrEqual(t, n.Count(node.OpRelease), 1, "nothing is retried")
				})
				assert.Zero(t, durationOf(func() {
					requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
				}), "the answer is final")
			})
		})
	}
}

// Quick replies from nodes that never had the key must not confirm the release, because they cannot
// show whether the lock was lost.
func TestReleaseDetectsALossFromTheNodesThatGrantedTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		client := redlocktest.NewClient(t, nodes, nil)
		nodes[3].Down()
		nodes[4].Down()
		lock, err := client.TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)

		nodes[3].Up()
		nodes[4].Up()
		nodes[2].Forget()
		other, err := redlocktest.NewClient(t, nodes, nil).TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err, "a quorum that overlaps in the node that forgot")
		nodes[2].Slow(20 * ms)
		require.ErrorIs(t, lock.Release(ctx), redlock.ErrLost)
		require.NoError(t, other.Release(ctx))
	})
}

// A node that is already known to have lost the key must not count as confirming the release.
func TestReleaseDetectsALossAfterAnExtensionFoundAForeignKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		lock, err := redlocktest.NewClient(t, nodes, nil).TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)
		nodes[0].Forget()
		nodes[0].Set("job", "another", 0)
		require.NoError(t, lock.Extend(ctx, time.Minute))
		for _, n := range nodes[1:3] {
			n.Forget()
			n.Slow(20 * ms)
		}
		require.ErrorIs(t, lock.Release(ctx), redlock.ErrLost)
	})
}

// The SET to nodes[2] is still in flight when nodes[0] loses the key. Both nodes deny the
// extension, which ends the lock. Release must not succeed on the grounds that the SET might have
// arrived since.
func TestReleaseReportsALossThatAnExtensionDetected(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[2].DeliverLate(1, time.Hour)
		lock := c.held(time.Minute)
		time.Sleep(2 * nodeTimeout)
		c.nodes[0].Forget()
		requireClass(t, redlock.ErrLost, lock.Extend(t.Context(), time.Minute))
		c.nodes[2].Down() // so that it cannot deny the release as well
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

func TestAReleaseDoesNotCountANodeThatDeniesAfterItsSetTimedOut(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[0].DropReplies(1)
		lock := c.held(time.Minute)
		time.Sleep(2 * nodeTimeout)
		c.nodes[0].Forget()
		c.nodes[1].Forget()
		c.nodes[2].Slow(time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

// One node is a suspect and others have lost the key, so the result depends on the replies of all
// nodes that are not suspects.
func TestReleaseWaitsForAllNodesExceptASuspect(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		c.nodes[0].Hang()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		time.Sleep(2 * nodeTimeout) // nodes[0] becomes a suspect
		c.nodes[1].Forget()
		c.nodes[2].Slow(2 * time.Millisecond)
		took := durationOf(func() { require.NoError(t, lock.Release(t.Context()), "nothing is left on two of three") })
		assert.Equal(t, 2*time.Millisecond, took, "the third was heard, the suspect not waited for")
	})
	withFixture(t, 5, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		c.nodes[0].Hang()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		time.Sleep(2 * nodeTimeout)
		c.nodes[1].Forget()
		c.nodes[2].Forget()
		c.nodes[3].Forget()
		c.nodes[4].Slow(2 * time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}

// nodes[0] has lost the key and nodes[1] deletes it, so only the slow nodes[2] can show whether the
// lock was lost.
func TestReleaseWaitsForTheReplyThatDecidesALoss(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Hour)
		c.nodes[0].Forget()
		c.nodes[2].Forget()
		c.nodes[2].Slow(2 * time.Millisecond)
		requireClass(t, redlock.ErrLost, lock.Release(t.Context()))
	})
}
