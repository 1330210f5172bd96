package universal_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// formerMasterWindow is how long after a failover the manual allows a call to use the former master.
const formerMasterWindow = 2 * time.Second

// forEachSentinelKind runs test in parallel for each kind of Sentinel client, with a group of its own.
func forEachSentinelKind(t *testing.T, test func(t *testing.T, g *sentinel.Group, kind clientKind)) {
	for _, kind := range clientKinds {
		if kind.isSentinel {
			t.Run(kind.name, func(t *testing.T) {
				t.Parallel()
				test(t, sentinel.Start(t, process.Config{}), kind)
			})
		}
	}
}

// newHolder returns a new client of g, and its lock on name.
func newHolder(t *testing.T, g *sentinel.Group, kind clientKind, name string) (*redlock.Client, *redlock.Lock) {
	t.Helper()
	client := fixture.FromUniversal(t, kind.open(g, 0))
	lock, err := client.TryAcquire(t.Context(), name, time.Hour)
	require.NoError(t, err)
	return client, lock
}

func TestIdleClientsDoNotUseTheFormerMasterAfterAPlannedFailover(t *testing.T) {
	t.Parallel()
	forEachSentinelKind(t, func(t *testing.T, g *sentinel.Group, kind clientKind) {
		ctx := t.Context()
		promoted := fixture.Direct(&redis.Options{Addr: g.Replica.Addr()})
		defer promoted.Close()

		// Each call has its own client, because the first call moves a client to the new master.
		rival, _ := newHolder(t, g, kind, "rival")
		reader, _ := newHolder(t, g, kind, "reader")
		latecomer, _ := newHolder(t, g, kind, "latecomer")
		_, extended := newHolder(t, g, kind, "extended")
		_, released := newHolder(t, g, kind, "released")
		isReplicated := func() bool { return promoted.Exists(ctx, "released").Val() == 1 }
		require.True(t, fixture.Poll(fixture.Timeout, isReplicated))

		g.Failover() // the former master still accepts writes
		time.Sleep(formerMasterWindow)
		newHolder(t, g, kind, "job")

		seen, err := reader.Look(ctx, "job")
		require.NoError(t, err)
		assert.Len(t, seen.Holdings, 1, "Look")

		_, err = rival.TryAcquire(ctx, "job", time.Hour)
		assert.ErrorIs(t, err, redlock.ErrHeld, "TryAcquire")

		require.NoError(t, extended.Extend(ctx, 3*time.Hour))
		assert.Greater(t, promoted.TTL(ctx, "extended").Val(), 2*time.Hour, "Extend")

		require.NoError(t, released.Release(ctx))
		assert.Zero(t, promoted.Exists(ctx, "released").Val(), "Release")

		require.NoError(t, g.Replica.Kill())
		_, err = latecomer.TryAcquire(ctx, "another job", time.Hour)
		assert.ErrorIs(t, err, redlock.ErrNoQuorum, "the new master is down")
	})
}

// A Sentinel that refuses connections must not be mistaken for a new master that refuses them.
func TestIdleClientKeepsItsMasterWhileEverySentinelIsDown(t *testing.T) {
	t.Parallel()
	forEachSentinelKind(t, func(t *testing.T, g *sentinel.Group, kind clientKind) {
		_, lock := newHolder(t, g, kind, "job")
		require.NoError(t, g.Sentinel.Kill())
		time.Sleep(formerMasterWindow)

		assert.NoError(t, lock.Release(t.Context()))
	})
}

// A node uses the wrapping of the error to tell which server has refused the connection. go-redis does
// not document that wrapping.
func TestGoRedisWrapsTheRefusalOfASentinelButNotOfAMaster(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	dial := func() error {
		opt := g.Options()
		opt.MaxRetries = -1
		opt.ReadTimeout = fixture.Timeout
		rdb := redis.NewFailoverClient(opt)
		defer rdb.Close()
		_, err := rdb.Options().Dialer(t.Context(), "tcp", rdb.Options().Addr)
		require.Error(t, err)
		return err
	}

	require.NoError(t, g.Master.Kill())
	err := dial()
	require.IsType(t, &net.OpError{}, err)
	assert.ErrorContains(t, err, "dial tcp "+g.Master.Addr())

	require.NoError(t, g.Sentinel.Kill())
	assert.IsNotType(t, &net.OpError{}, dial())
}

func TestSoakIdleClientWithDefaultOptionsLocksWhileEverySentinelHangs(t *testing.T) {
	soak.Only(t)
	forEachSentinelKind(t, func(t *testing.T, g *sentinel.Group, kind clientKind) {
		rdb := kind.open(g, 0)
		defer rdb.Close()
		client, err := redlock.NewFromUniversal([]redis.UniversalClient{rdb}, nil)
		require.NoError(t, err)
		defer client.Close()
		require.NoError(t, client.Connect(t.Context()))

		require.NoError(t, g.Sentinel.Pause())
		timing := soak.Begin(t)
		for _, limit := range []time.Duration{time.Second, 200 * time.Millisecond, 200 * time.Millisecond} {
			time.Sleep(2 * formerMasterWindow)
			start := time.Now()
			err := client.TryDo(t.Context(), "job", time.Minute, func(context.Context, *redlock.Lock) error { return nil })
			assert.NoError(timing, err)
			assert.Less(timing, time.Since(start), limit)
		}
		require.NoError(t, g.Sentinel.Kill()) // closing rdb may wait for a hung Sentinel
	})
}
