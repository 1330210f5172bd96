package tests

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestNewDoesNotModifyTheCallersOptions(t *testing.T) {
	given := &redis.Options{Addr: "127.0.0.1:1", MaxRetries: 3, ReadTimeout: time.Hour, PoolSize: 7}
	before := *given
	opts := &redlock.Options{Drift: &redlock.Drift{Factor: 0.1}}
	client, err := redlock.New([]*redis.Options{given}, opts)
	require.NoError(t, err)
	defer client.Close()
	assert.Equal(t, before.MaxRetries, given.MaxRetries)
	assert.Equal(t, before.ReadTimeout, given.ReadTimeout)
	assert.Equal(t, before.PoolSize, given.PoolSize)
	assert.Equal(t, before.ContextTimeoutEnabled, given.ContextTimeoutEnabled)
	assert.Equal(t, &redlock.Options{Drift: &redlock.Drift{Factor: 0.1}}, opts)
}

// Changing the Options after the client was created must have no effect.
func TestOptionsAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := &redlock.Options{Drift: &redlock.Drift{Factor: 0.1}, KeyPrefix: "a:"}
		nodes := redlocktest.Nodes(1)
		client := redlocktest.NewClient(t, nodes, opts)
		opts.KeyPrefix, opts.Drift.Factor = "b:", 0.9
		lock := mustAcquire(t, client, time.Minute)
		assert.Equal(t, 54*time.Second, lock.Remaining())
		_, _, ok := nodes[0].Get("a:" + lockName)
		assert.True(t, ok)
	})
}

func TestTheTraceOfTheOptionsIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := 0
		trace := &redlock.Trace{Attempt: func(context.Context, redlock.AttemptInfo) { told++ }}
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Trace: trace})
		trace.Attempt = func(context.Context, redlock.AttemptInfo) { assert.Fail(t, "changed afterwards") }
		lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		assert.Equal(t, 1, told)
	})
}

func TestDriftOutsideOfItsRangeIsRefusedAtConstruction(t *testing.T) {
	nodes := func() []node.Node { return []node.Node{redlocktest.NewNode("n", nil)} }
	for _, factor := range []float64{0, 0.01, math.Nextafter(1, 0)} {
		client, err := redlock.NewFrom(nodes(), &redlock.Options{Drift: &redlock.Drift{Factor: factor}})
		require.NoError(t, err, factor)
		require.NoError(t, client.Close())
	}
	for _, drift := range []redlock.Drift{
		{Factor: 1}, {Factor: 1.5}, {Factor: -0.01}, {Factor: math.NaN()},
		{Factor: math.Inf(1)}, {Factor: math.Inf(-1)}, {Factor: 0.01, Fixed: -1},
	} {
		client, err := redlock.NewFrom(nodes(), &redlock.Options{Drift: &drift})
		assert.Nil(t, client)
		requireClass(t, redlock.ErrInvalid, err)
		assert.ErrorContains(t, err, "Drift.")
	}
}

// One client can hold a short lock and a long lock with different options. Options that belong to
// the client's connections or keys cannot be changed for one call.
func TestCallOptionsApplyToOneCall(t *testing.T) {
	withFixture(t, 3, &redlock.Options{Owner: "all"}, func(t *testing.T, c *fixture) {
		short, err := c.client.TryAcquire(t.Context(), "short", 200*time.Millisecond, func(o *redlock.Options) {
			o.NodeTimeout, o.StopMargin, o.Owner = 5*time.Millisecond, 10*time.Millisecond, "short"
		})
		require.NoError(t, err)
		value, _, _ := c.nodes[0].Get("short")
		assert.Equal(t, short.Token()+"/short", value)
		assert.Less(t, time.Until(time.Now().Add(short.Remaining())), 200*time.Millisecond)
		long, err := c.client.Acquire(t.Context(), "long", time.Hour)
		require.NoError(t, err)
		value, _, _ = c.nodes[0].Get("long")
		assert.Equal(t, long.Token()+"/all", value)

		c.each((*redlocktest.Node).Hang)
		assert.Equal(t, 5*time.Millisecond, durationOf(func() { requireClass(t, redlock.ErrNoQuorum, short.Extend(t.Context(), time.Second)) }))
		assert.Equal(t, nodeTimeout, durationOf(func() { requireClass(t, redlock.ErrNoQuorum, long.Extend(t.Context(), time.Hour)) }))
		c.each((*redlocktest.Node).Resume)

		before := c.commands()
		for field, change := range map[string]redlock.CallOption{
			"ConnectTimeout": func(o *redlock.Options) { o.ConnectTimeout = time.Minute },
			"TCPKeepAlive":   func(o *redlock.Options) { o.TCPKeepAlive = time.Minute },
			"KeyPrefix":      func(o *redlock.Options) { o.KeyPrefix = "other:" },
			"Clock":          func(o *redlock.Options) { o.Clock = clock.System() },
			"Trace":          func(o *redlock.Options) { o.Trace = &redlock.Trace{} },
			"NodeTimeout":    func(o *redlock.Options) { o.NodeTimeout = time.Microsecond },
			"Owner":          func(o *redlock.Options) { o.Owner = "\n" },
		} {
			_, err := c.client.TryAcquire(t.Context(), "refused", time.Minute, change)
			requireClass(t, redlock.ErrInvalid, err)
			assert.ErrorContains(t, err, field)
		}
		assert.Equal(t, before, c.commands(), "nothing is sent")
	})
}

func TestARoundTakesTheNodeTimeoutOfTheCall(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.client.Connect(t.Context()))
		c.each(func(n *redlocktest.Node) { n.Slow(time.Second) })
		const own = nodeTimeout / 2
		require.Equal(t, own, durationOf(func() {
			_, err := c.client.TryAcquire(t.Context(), lockName, time.Second, func(o *redlock.Options) { o.NodeTimeout = own })
			requireClass(t, redlock.ErrNoQuorum, err)
		}))
	})
}

// Options.Drift is a pointer, so a CallOption must get a copy of the Drift as well.
func TestTheDriftOfACallDoesNotAffectLaterCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := redlocktest.New(t, 3)
		_, err := client.TryAcquire(ctx, "a", 10*time.Second, func(o *redlock.Options) { o.Drift.Factor, o.Drift.Fixed = 0, 0 })
		require.NoError(t, err)
		lock, err := client.TryAcquire(ctx, "b", 10*time.Second)
		require.NoError(t, err)
		assert.Equal(t, 10*time.Second-driftOf(10*time.Second), lock.Remaining())

		_, err = client.TryAcquire(ctx, "c", 10*time.Second, func(o *redlock.Options) { o.Drift.Factor = 50 })
		require.ErrorIs(t, err, redlock.ErrInvalid, "refused")
		_, err = client.TryAcquire(ctx, "d", 10*time.Second)
		assert.NoError(t, err, "a call that was refused has changed nothing")
		assert.NotPanics(t, func() { _, err = client.TryAcquire(ctx, "e", 10*time.Second, nil) })
	})
}
