package redisnode_test

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

// queueBehindHolder locks key and returns the pending answer of a waiter for it.
func queueBehindHolder(t *testing.T, f *fixture, key string) <-chan node.Answer {
	t.Helper()
	holder := "0123456789012345678901234567890123456789/holder"
	requireVote(t, node.VoteYes, f.acquire(key, holder))
	waiter := f.send(node.Command{Op: node.OpQueue, Key: key, Value: "waiter", TTL: ttl, Wait: node.MaxWait})
	synctest.Wait()
	require.Empty(t, waiter)
	return waiter
}

func TestWaiterLearnsOfAServerCrashImmediately(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		waiter := queueBehindHolder(t, f, "job")
		start := time.Now()
		f.server.Down()
		assert.Error(t, requireVote(t, node.VoteQueued, waiter).Err)
		assert.Zero(t, time.Since(start))
	})
}

func TestWaiterLearnsOfAnUnresponsiveServerAfterTwoHeartbeats(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		waiter := queueBehindHolder(t, f, "job")
		start := time.Now()
		f.Hang()
		assert.Error(t, requireVote(t, node.VoteQueued, waiter).Err)
		assert.Equal(t, 2*time.Second, time.Since(start))
	})
}

func TestSubscriptionIsReusedUntilItHasBeenIdle(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		requireVote(t, node.VoteQueued, queueBehindHolder(t, f, "first"))
		requireVote(t, node.VoteQueued, queueBehindHolder(t, f, "second"))
		assert.EqualValues(t, 2, f.dials.Load(), "one connection for commands and one for the subscription")
		time.Sleep(time.Minute)
		requireVote(t, node.VoteQueued, queueBehindHolder(t, f, "third"))
		assert.EqualValues(t, 3, f.dials.Load())
	})
}

func TestFailedSubscriptionIsNotRetriedImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.server.Down()
		for range 2 {
			waiter := f.send(node.Command{Op: node.OpQueue, Key: "job", Value: "waiter", TTL: ttl, Wait: time.Second})
			assert.ErrorIs(t, requireVote(t, node.VoteNotSent, waiter).Err, syscall.ECONNREFUSED)
		}
		assert.EqualValues(t, 1, f.dials.Load())
	})
}
