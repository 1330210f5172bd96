package tests

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func testRefusedTTLs(t *testing.T, opts *redlock.Options, ttls ...time.Duration) {
	for call, do := range callsWithTTL {
		withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
			lock := c.held(time.Minute)
			before, remaining := c.commands(), lock.Remaining()
			for _, ttl := range ttls {
				took := durationOf(func() {
					requireClass(t, redlock.ErrInvalid, do(c.client, lock, ttl))
				})
				assert.Zero(t, took, "%s of %d ns", call, ttl)
				assert.Equal(t, before, c.commands(), "%s of %d ns sent commands", call, ttl)
			}
			assert.NoError(t, lock.Err())
			assert.Equal(t, remaining, lock.Remaining())
		})
	}
}

func TestATTLUnderAMillisecondIsRefused(t *testing.T) {
	testRefusedTTLs(t, &redlock.Options{Drift: &redlock.Drift{}, StopMargin: 1}, 30, 1, 999*time.Microsecond, time.Millisecond-1)
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		_, err := c.client.TryAcquire(t.Context(), lockName, 30)
		assert.ErrorContains(t, err, "30*time.Second", "it guesses what was meant")
	})
}

func TestATTLIsRoundedDownAndCountsAsSent(t *testing.T) {
	for ttl, sent := range map[time.Duration]time.Duration{
		time.Millisecond:             time.Millisecond,
		1500 * time.Microsecond:      time.Millisecond,
		2*time.Millisecond - 1:       time.Millisecond,
		time.Second + 1:              time.Second,
		time.Second - 1:              999 * time.Millisecond,
		1234567891 * time.Nanosecond: 1234 * time.Millisecond,
	} {
		t.Run(ttl.String(), func(t *testing.T) {
			withFixture(t, 3, &redlock.Options{Drift: &redlock.Drift{}, StopMargin: 1}, func(t *testing.T, c *fixture) {
				lock := c.held(ttl)
				assert.Equal(t, sent, lock.Remaining())
				require.NoError(t, lock.Extend(t.Context(), ttl))
				assert.Equal(t, sent, lock.Remaining())
				synctest.Wait()
				for _, r := range c.nodes[0].Commands() {
					assert.Equal(t, sent, r.TTL, r.Op)
				}
			})
		})
	}
}

func TestATTLThatWouldMeanForeverIsRefused(t *testing.T) {
	testRefusedTTLs(t, nil, 0, -1, -time.Millisecond, -time.Second, -time.Hour,
		math.MinInt64, math.MaxInt64, redlock.MaxTTL+1)
}

// Every command that sets a key must give it a TTL, including repairs and capped extensions.
func TestNoKeyIsEverWithoutATTL(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: 3100 * time.Millisecond}))
		for range 40 {
			time.Sleep(100 * time.Millisecond)
			c.nodes[1].Forget() // causes repairs
			c.each(func(n *redlocktest.Node) {
				_, left, ok := n.Get(lockName)
				assert.True(t, !ok || left > 0 && left <= time.Second, "%v: %v left", n, left)
			})
		}
		requireClass(t, redlock.ErrLost, lock.Err())
		assert.Positive(t, c.sent(node.OpHeal))
		for _, n := range c.nodes {
			for _, r := range n.Commands() {
				assert.True(t, r.Op == node.OpRelease || r.TTL >= time.Millisecond, "%v with TTL %v", r.Op, r.TTL)
			}
		}
	})
}

func TestNodeTimeoutDoesNotDependOnTheTTL(t *testing.T) {
	for _, ttl := range []time.Duration{nodeTimeout, time.Second, 30 * time.Second, time.Hour} {
		t.Run(ttl.String(), func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				c.each(func(n *redlocktest.Node) { n.Slow(5 * time.Millisecond) })
				assert.Equal(t, 5*time.Millisecond, durationOf(func() {
					require.NoError(t, c.held(ttl).Release(t.Context()))
				})-5*time.Millisecond)

				c.each(func(n *redlocktest.Node) { n.Slow(nodeTimeout + 1) })
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				assert.Equal(t, nodeTimeout, durationOf(func() {
					_, err := c.client.TryAcquire(ctx, lockName, ttl)
					q := requireQuorumError(t, redlock.ErrNoQuorum, err)
					assert.NotErrorIs(t, err, context.DeadlineExceeded, "nobody's context ended")
					assert.GreaterOrEqual(t, timedOut(q), 2)
					assert.ErrorContains(t, err, "node timeout")
				}))
				c.clean(2 * nodeTimeout)
			})
		})
	}
}

func TestATTLThatDriftUsesUpIsRefused(t *testing.T) {
	drift := &redlock.Drift{Factor: 0.5, Fixed: 50 * time.Millisecond} // uses up all of a 100 ms TTL
	opts := &redlock.Options{Drift: drift, StopMargin: time.Millisecond, RetryMin: time.Second}
	testRefusedTTLs(t, opts, 2*time.Millisecond, 99*time.Millisecond, 100*time.Millisecond, 101*time.Millisecond, 102*time.Millisecond)
	for ttl, want := range map[time.Duration]time.Duration{ // TTLs just above drift plus StopMargin
		103 * time.Millisecond: 1500 * time.Microsecond,
		104 * time.Millisecond: 2 * time.Millisecond,
	} {
		withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
			assert.Equal(t, want, c.held(ttl).Remaining())
		})
	}
}
