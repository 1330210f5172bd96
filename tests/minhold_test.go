package tests

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const minHold = time.Second

// The job takes 5 ms, and the other servers start it 20 ms, 40 ms and almost MinHold later.
func TestAShortJobRunsOnceAlthoughTimersDiffer(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		runs := 0
		var trace traceLog
		hooks := trace.hooks()
		var released []error
		hooks.Released = func(_ context.Context, i redlock.ReleasedInfo) { released = append(released, i.Err) }
		hooks.Orphan = func(i redlock.OrphanInfo) {
			assert.Fail(t, "nothing is wrong", "%+v", i)
		}
		server := func(owner string) error {
			client := redlocktest.NewClient(t, c.nodes, &redlock.Options{Owner: owner, MinHold: minHold, Trace: hooks})
			return client.TryDo(t.Context(), lockName, 30*time.Second, func(context.Context, *redlock.Lock) error {
				runs++
				time.Sleep(5 * time.Millisecond)
				return nil
			})
		}
		require.NoError(t, server("first"))
		for _, later := range []time.Duration{15 * time.Millisecond, 20 * time.Millisecond, minHold - 45*time.Millisecond} {
			time.Sleep(later)
			q := requireQuorumError(t, redlock.ErrHeld, server("late"))
			assert.Equal(t, "first (finished)", q.Holder(), "it is seen for what it is")
		}
		assert.Equal(t, 1, runs)
		time.Sleep(minHold)
		require.NoError(t, server("next"))
		assert.Equal(t, 2, runs)
		assert.Empty(t, trace.lost)
		assert.Equal(t, []error{nil, nil}, released)
		time.Sleep(2 * minHold)
		c.clean(0)
	})
}

func TestMinHoldCountsFromTheAcquisition(t *testing.T) {
	withFixture(t, 3, &redlock.Options{MinHold: minHold}, func(t *testing.T, c *fixture) {
		other := c.contender("other")
		for _, held := range []time.Duration{0, 400 * time.Millisecond, minHold, 2 * minHold} {
			acquired := time.Now()
			lock := c.held(30 * time.Second)
			time.Sleep(held)
			require.NoError(t, lock.Release(t.Context()))
			requireClass(t, redlock.ErrReleased, lock.Err())
			requireClass(t, redlock.ErrReleased, lock.Release(t.Context()))
			requireClass(t, redlock.ErrReleased, lock.Extend(t.Context(), time.Minute))
			next, err := other.Acquire(t.Context(), lockName, time.Minute)
			require.NoError(t, err)
			assert.GreaterOrEqual(t, time.Since(acquired), minHold)
			assert.Less(t, time.Since(acquired), max(held, minHold)+100*time.Millisecond)
			require.NoError(t, next.Release(t.Context()))
			c.clean(0)
		}
	})
}

// A repeated release must not delete the MinHold marker that the first release wrote.
func TestARepeatedReleaseLeavesTheMark(t *testing.T) {
	withFixture(t, 3, &redlock.Options{MinHold: minHold}, func(t *testing.T, c *fixture) {
		lock := c.held(30 * time.Second)
		c.each(func(n *redlocktest.Node) { n.DropReplies(1) })
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		require.NoError(t, lock.Release(t.Context()), "the mark that it finds is nobody's key")
		c.each(func(n *redlocktest.Node) {
			value, left, ok := n.Get(lockName)
			assert.True(t, ok)
			assert.Equal(t, lock.Token(), value[:40])
			assert.True(t, strings.HasSuffix(value, " (finished)"), value)
			assert.LessOrEqual(t, left, minHold)
		})
		time.Sleep(minHold)
		c.clean(0)
	})
}

// The release writes MinHold markers on a quorum while one node hangs. Cleanup of that node must
// not free the lock early.
func TestAQuorumOfMarksIsEnough(t *testing.T) {
	withFixture(t, 3, &redlock.Options{MinHold: 10 * minHold}, func(t *testing.T, c *fixture) {
		lock := c.held(30 * time.Second)
		c.nodes[0].Hang()
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(minHold)
		c.nodes[0].Resume()
		time.Sleep(minHold)
		_, err := c.contender("other").TryAcquire(t.Context(), lockName, time.Minute)
		requireClass(t, redlock.ErrHeld, err)
		time.Sleep(10 * minHold)
		c.clean(time.Second)
	})
}

func TestAFailedAttemptLeavesNoMark(t *testing.T) {
	withFixture(t, 3, &redlock.Options{MinHold: minHold}, func(t *testing.T, c *fixture) {
		occupy("holder", time.Hour, c.nodes[:2]...)
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
		requireClass(t, redlock.ErrHeld, err)
		assert.Zero(t, c.nodes[2].Len())
	})
}

func TestAnInvalidMinHoldIsRefused(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		for _, hold := range []time.Duration{-1, math.MaxInt64} {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute, redlock.HoldAtLeast(hold))
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, "MinHold")
		}
		assert.Zero(t, c.commands())
	})
}

func TestMinHoldMayExceedTheTTL(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		const hold = 2700 * time.Millisecond
		lock, err := c.client.TryAcquire(t.Context(), lockName, 2*time.Second, redlock.HoldAtLeast(hold))
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(hold - time.Millisecond)
		_, err = c.contender("other").TryAcquire(t.Context(), lockName, time.Second)
		requireClass(t, redlock.ErrHeld, err)
		c.clean(time.Millisecond)
	})
}

// MinHold counts from the acquisition, so an extension may have a shorter TTL, as the last
// extension before MaxHold does.
func TestMinHoldDoesNotBoundExtensions(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock, err := c.client.TryAcquire(t.Context(), lockName, 9*time.Second, redlock.HoldAtLeast(9*time.Second))
		require.NoError(t, err)
		require.NoError(t, lock.Extend(t.Context(), time.Second))
		require.NoError(t, lock.Extend(t.Context(), 9*time.Second))
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: 17 * time.Second}))
		time.Sleep(15500 * time.Millisecond)
		require.NoError(t, lock.Err(), "it is held up to its cap")
		require.NoError(t, lock.Release(t.Context()))
	})
}

func TestAReleaseDuringAnOutageKeepsTheMinimumHold(t *testing.T) {
	for name, test := range map[string]struct {
		outage, free time.Duration
		shutdown     bool
	}{
		"background cleanup": {outage: 5 * time.Second, free: time.Minute},
		"shutdown":           {outage: 5 * time.Second, free: time.Minute, shutdown: true},
		"after the hold":     {outage: 2 * time.Minute, free: 2 * time.Minute, shutdown: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, &redlock.Options{MinHold: time.Minute}, func(t *testing.T, c *fixture) {
				lock := c.held(time.Hour)
				c.each((*redlocktest.Node).Down)
				began := time.Now()
				requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
				time.Sleep(test.outage - time.Since(began))
				c.each((*redlocktest.Node).Up)
				if test.shutdown {
					require.NoError(t, c.client.Shutdown(t.Context()))
				}

				_, err := c.contender("next").Acquire(t.Context(), lockName, time.Minute)
				require.NoError(t, err)
				assert.WithinRange(t, time.Now(), began.Add(test.free), began.Add(test.free+time.Second))
			})
		})
	}
}

// Redis counts TTLs in milliseconds, and refuses a TTL of zero.
func TestLessThanAMillisecondOfMinHoldLeavesNoMark(t *testing.T) {
	withFixture(t, 3, &redlock.Options{MinHold: minHold}, func(t *testing.T, c *fixture) {
		lock := c.held(30 * time.Second)
		time.Sleep(minHold - time.Microsecond)
		require.NoError(t, lock.Release(t.Context()))
		assert.Zero(t, c.sent(node.OpMark))
		c.clean(0)
	})
}

func TestAnOwnerIsNeverReadAsAMarker(t *testing.T) {
	longest := strings.Repeat("x", redlock.MaxOwner-len(node.MarkSuffix)) + node.MarkSuffix
	for _, owner := range []string{"job (finished)", "job (finished) ", "job (finished) (finished)", "job ", longest} {
		withFixture(t, 3, &redlock.Options{Owner: owner, MinHold: time.Second}, func(t *testing.T, c *fixture) {
			look := func() string {
				found, err := c.contender("other").Look(t.Context(), lockName)
				require.NoError(t, err)
				holder, _ := found.Holder()
				return fmt.Sprintf("%q %v", holder.Owner, holder.Finished)
			}
			lock := c.held(time.Minute)
			assert.Equal(t, fmt.Sprintf("%q false", owner), look())
			require.NoError(t, lock.Release(t.Context()))
			assert.Equal(t, fmt.Sprintf("%q true", owner), look())
		})
	}
}
