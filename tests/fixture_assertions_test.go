package tests

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// coversValidity fails unless a quorum of keys outlives the lock's validity.
func (c *fixture) coversValidity(lock *redlock.Lock) {
	c.t.Helper()
	longer := 0
	c.each(func(n *redlocktest.Node) {
		if _, left, ok := n.Get(lock.Name()); ok && left >= lock.Remaining() {
			longer++
		}
	})
	assert.GreaterOrEqual(c.t, longer, c.client.Quorum(), "nodes that outlive %v", lock.Remaining())
}

func requireHeldBy(t *testing.T, owner string, err error) {
	t.Helper()
	assert.Equal(t, owner, requireQuorumError(t, redlock.ErrHeld, err).Holder())
}

// requireLost fails unless the lock's error wraps ErrLost and its Done channel is closed.
func requireLost(t *testing.T, lock *redlock.Lock) {
	t.Helper()
	require.ErrorIs(t, lock.Err(), redlock.ErrLost)
	assertDone(t, true, lock.Done())
}

var errorClasses = []error{
	redlock.ErrHeld, redlock.ErrSplit, redlock.ErrNoQuorum, redlock.ErrLost, redlock.ErrReleased, redlock.ErrInvalid, redlock.ErrClosed,
}

// requireClass fails unless err wraps exactly those sentinel errors in errorClasses that the class
// argument wraps.
func requireClass(t *testing.T, class, err error) {
	t.Helper()
	require.Error(t, err)
	for _, other := range errorClasses {
		require.Equal(t, errors.Is(class, other), errors.Is(err, other), "is it %q?\n%v", other, err)
	}
	if errors.Is(class, redlock.ErrHeld) || errors.Is(class, redlock.ErrNoQuorum) {
		var q *redlock.QuorumError
		require.ErrorAs(t, err, &q, "it tells about the nodes")
	}
}

// requireQuorumError is like requireClass, and also returns the QuorumError that err must wrap.
func requireQuorumError(t *testing.T, class, err error) *redlock.QuorumError {
	t.Helper()
	requireClass(t, class, err)
	var q *redlock.QuorumError
	require.ErrorAs(t, err, &q)
	return q
}

// timedOut returns how many nodes q reports as timed out. A round can end before a silent node
// times out, and that node is then not counted.
func timedOut(q *redlock.QuorumError) (count int) {
	for _, n := range q.Nodes {
		if errors.Is(n.Err, node.ErrTimeout) {
			count++
		}
	}
	return count
}

// assertDone asserts that done is closed if want is true, and open otherwise.
func assertDone(t *testing.T, want bool, done <-chan struct{}) {
	t.Helper()
	synctest.Wait()
	select {
	case <-done:
		assert.True(t, want, "closed")
	default:
		assert.False(t, want, "not closed")
	}
}

// quorumError returns the QuorumError that err must wrap.
func quorumError(t *testing.T, err error) *redlock.QuorumError {
	t.Helper()
	var q *redlock.QuorumError
	require.True(t, errors.As(err, &q), "%v is no QuorumError", err)
	return q
}
