//go:build go1.25

package tests

import (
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

// The quorum confirms each extension long before the lagging node answers, so another
// extension always arrives while that node's repair is waiting to be sent.
func TestFrequentExtensionsDoNotStarveTheRepairOfALaggingNode(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		lock, lagging := c.held(time.Minute), c.nodes[2]
		synctest.Wait()
		lagging.Forget()
		c.each(func(n *redlocktest.Node) { n.Slow(3 * time.Millisecond) })
		lagging.Slow(10 * time.Millisecond)
		for range 20 {
			require.NoError(t, lock.Extend(t.Context(), time.Minute))
		}
		assert.Equal(t, 3, keys(c.nodes))
		assert.LessOrEqual(t, lagging.Count(node.OpHeal), 2, "at most two extensions precede the first repair")
	})
}

func TestALaggingNodeIsSparedTheDeleteOfAKeyThatItNeverGot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		var backlog atomic.Pointer[localDelay]
		backlog.Store(&localDelay{write: 100 * time.Millisecond})
		opts := &redlock.Options{NodeTimeout: 50 * time.Millisecond}
		client, err := redlock.NewFrom([]node.Node{nodes[0], nodes[1], selfTimedNode{nodes[2], &backlog}}, opts)
		require.NoError(t, err)
		defer client.Close()

		require.NoError(t, caseLock(t, client, time.Minute).Release(t.Context()))
		time.Sleep(time.Second)
		assert.Zero(t, keys(nodes))
		assert.Empty(t, nodes[2].Commands())
	})
}
