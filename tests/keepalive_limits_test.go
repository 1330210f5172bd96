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
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestKeepAliveEndsAtItsCap(t *testing.T) {
	const ttl = 3 * time.Second
	for name, capped := range map[string]struct {
		caps redlock.KeepAliveOptions
		keys time.Duration // when the last key expires
	}{
		"count":                     {redlock.KeepAliveOptions{MaxCount: 4}, 4*ttl/3 + ttl},
		"time":                      {redlock.KeepAliveOptions{MaxHold: 10 * time.Second}, 10 * time.Second},
		"less than one TTL":         {redlock.KeepAliveOptions{MaxHold: time.Second}, ttl},
		"count and time, count":     {redlock.KeepAliveOptions{MaxHold: time.Hour, MaxCount: 1}, ttl/3 + ttl},
		"count and time, time":      {redlock.KeepAliveOptions{MaxHold: 5 * time.Second, MaxCount: 1000}, 5 * time.Second},
		"a rate of its own, count":  {redlock.KeepAliveOptions{Every: 100 * time.Millisecond, MaxCount: 10}, time.Second + ttl},
		"a rate of its own, slower": {redlock.KeepAliveOptions{Every: 2 * time.Second, MaxHold: 20 * time.Second}, 20 * time.Second},
	} {
		for _, where := range []string{"call", "options", "do"} {
			t.Run(name+", "+where, func(t *testing.T) {
				opts := &redlock.Options{KeepAlive: capped.caps}
				if where == "call" {
					opts = nil
				}
				withFixture(t, 3, opts, func(t *testing.T, c *fixture) {
					start := time.Now()
					stuck := func(ctx context.Context, lock *redlock.Lock) error { // works until the lock is lost
						<-ctx.Done()
						requireClass(t, redlock.ErrLost, context.Cause(ctx))
						assert.ErrorIs(t, context.Cause(ctx), redlock.ErrKeepAliveLimit)
						assert.ErrorIs(t, lock.Err(), redlock.ErrKeepAliveLimit)
						assert.Less(t, time.Since(start), capped.keys)
						assert.Greater(t, time.Since(start), capped.keys-ttl/3)
						time.Sleep(time.Until(start.Add(capped.keys)) - 100*time.Millisecond)
						assert.Equal(t, 3, c.holding(lock))
						time.Sleep(100 * time.Millisecond)
						c.clean(0)
						return nil
					}
					if where == "do" {
						err := c.client.Do(t.Context(), lockName, ttl, stuck)
						requireClass(t, redlock.ErrLost, err)
						assert.ErrorIs(t, err, redlock.ErrKeepAliveLimit)
						return
					}
					lock := c.held(ttl)
					caps := redlock.KeepAliveOptions{}
					if where == "call" {
						caps = capped.caps
					}
					require.NoError(t, lock.KeepAlive(caps))
					ctx, cancel := lock.Context(t.Context())
					defer cancel()
					require.NoError(t, stuck(ctx, lock))
				})
			})
		}
	}
}

func TestALossAfterACapWasRaisedIsNotAKeepAliveLimitError(t *testing.T) {
	const ttl = 3 * time.Second
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(ttl)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxCount: 1}))
		time.Sleep(2500 * time.Millisecond) // the cap is reached, but the lock is still held
		require.NoError(t, lock.Err())
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxCount: 1000}))
		time.Sleep(5 * ttl)
		require.NoError(t, lock.Err())
		c.each((*redlocktest.Node).Down)
		time.Sleep(ttl)
		requireLost(t, lock)
		assert.NotErrorIs(t, lock.Err(), redlock.ErrKeepAliveLimit)
		assert.ErrorIs(t, lock.Err(), redlock.ErrNoQuorum, "this is why")
	})
}

// MaxHold shortens the last extension. After the cap is raised, extensions must use the original
// TTL again.
func TestRaisingACapRestoresTheFullTTL(t *testing.T) {
	const ttl = 30 * time.Second
	for _, every := range []time.Duration{0, 26 * time.Second} {
		t.Run(every.String(), func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				lock := c.held(ttl)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: every, MaxHold: 57 * time.Second}))
				time.Sleep(54 * time.Second)
				require.NoError(t, lock.Err())
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: every, MaxHold: time.Hour}))
				time.Sleep(50 * time.Minute)
				require.NoError(t, lock.Err())
				commands := c.nodes[0].Commands()
				assert.Equal(t, ttl, commands[len(commands)-1].TTL)
			})
		})
	}
}

// StopMargin is based on the lock's TTL, even if MaxHold shortened the last extension.
func TestACapDoesNotShortenTheStopMargin(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(10 * time.Second)
		caps := redlock.KeepAliveOptions{Every: 8 * time.Second, MaxHold: 18500 * time.Millisecond} // the last TTL is 2.5 s
		require.NoError(t, lock.KeepAlive(caps))
		<-lock.Done()
		require.ErrorIs(t, lock.Err(), redlock.ErrKeepAliveLimit)
		assert.Equal(t, time.Second, lock.Remaining(), "a tenth of the TTL")
	})
}

// The intervals include some that are shorter than the drift allowance.
func TestKeepAliveWithoutACapWorksAtAnyInterval(t *testing.T) {
	t.Parallel()
	const ttl = 30 * time.Second
	shortest := time.Second / time.Duration(sampling.Load(1000)) // 1 ms at full load
	for _, every := range []time.Duration{0, shortest, 100 * time.Millisecond, time.Second, 26 * time.Second} {
		t.Run(every.String(), func(t *testing.T) {
			withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
				lock := c.held(ttl)
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: every}))
				time.Sleep(2 * ttl)
				require.NoError(t, lock.Err())
			})
		})
	}
}

// The cap is raised while the last extension that the old cap allows is in flight.
func TestCapRaisedDuringTheLastExtensionCounts(t *testing.T) {
	for name, caps := range map[string][2]redlock.KeepAliveOptions{
		"MaxCount": {{MaxCount: 1}, {MaxCount: 1000}},
		"MaxHold":  {{MaxHold: 4 * time.Second}, {MaxHold: time.Hour}},
	} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			lock := c.held(3 * time.Second)
			c.each(func(n *redlocktest.Node) { n.Slow(20 * time.Millisecond) })
			require.NoError(t, lock.KeepAlive(caps[0]))
			for c.sent(node.OpExtend) == 0 {
				time.Sleep(time.Millisecond)
			}
			require.NoError(t, lock.KeepAlive(caps[1]), name)
			time.Sleep(time.Minute)
			require.NoError(t, lock.Err(), name)
			require.NoError(t, lock.Release(t.Context()))
		})
	}
}

// An extension that had to wait for connections must recompute its TTL, so that the lock does not
// outlast MaxHold.
func TestMaxHoldCountsTheWaitForConnections(t *testing.T) {
	for _, hold := range []time.Duration{1200 * ms, 1700 * ms} { // 1700 ms allows a full TTL at first
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(3)
			client := redlocktest.NewClient(t, nodes, nil)
			lock, err := client.TryAcquire(ctx, "job", time.Second)
			require.NoError(t, err)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 600 * ms, MaxHold: hold}))
			time.Sleep(500 * ms)
			for _, n := range nodes[:2] {
				n.Down() // closes the connections
				n.Hang() // makes new dials hang
			}
			time.Sleep(300 * ms) // the extension that is due at 600 ms waits for a quorum
			nodes[0].Resume()
			nodes[1].Resume()
			time.Sleep(100 * ms)
			require.LessOrEqual(t, lock.Remaining(), hold-900*ms, "900 ms after the acquisition")
			require.Greater(t, lock.Remaining(), hold-950*ms, "it was extended")
			<-lock.Done()
			require.Equal(t, 100*ms, lock.Remaining(), "StopMargin is a tenth of the TTL that was asked for")
		})
	}
}

func TestAFailedExtensionDoesNotCount(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(300 * time.Millisecond)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 100 * time.Millisecond, MaxCount: 1}))
		time.Sleep(90 * time.Millisecond)
		c.each((*redlocktest.Node).Down)
		time.Sleep(20 * time.Millisecond) // the first extension fails during this time
		c.each((*redlocktest.Node).Up)
		time.Sleep(240 * time.Millisecond)
		require.NoError(t, lock.Err(), "350 ms after the grant only an extension can have kept it")
	})
}

// The maximum Duration is either refused or treated as a limit that is never reached.
func TestLongestDurationsDoNotOverflow(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		time.Sleep(time.Hour) // so that adding the maximum to the clock would overflow
		lock := c.held(3 * time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{MaxHold: math.MaxInt64}))
		time.Sleep(time.Minute)
		require.NoError(t, lock.Err(), "no cap was reached")
		require.NoError(t, lock.Release(t.Context()))
		before := c.commands()
		for field, change := range map[string]redlock.CallOption{
			"StopMargin":      func(o *redlock.Options) { o.StopMargin = math.MaxInt64 },
			"NodeTimeout":     func(o *redlock.Options) { o.NodeTimeout = math.MaxInt64 },
			"RetryMin":        func(o *redlock.Options) { o.RetryMin = math.MaxInt64 },
			"RetryMax":        func(o *redlock.Options) { o.RetryMax = math.MaxInt64 },
			"MinHold":         func(o *redlock.Options) { o.MinHold = math.MaxInt64 },
			"KeepAlive.Every": func(o *redlock.Options) { o.KeepAlive.Every = math.MaxInt64 },
		} {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute, change)
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, field)
		}
		for _, o := range []redlock.Options{{ConnectTimeout: math.MaxInt64}, {TCPKeepAlive: math.MaxInt64}} {
			require.ErrorIs(t, o.Validate(), redlock.ErrInvalid)
		}
		assert.Equal(t, before, c.commands(), "nothing is sent")
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute, redlock.WaitAtMost(math.MaxInt64))
		require.NoError(t, err)
	})
}
