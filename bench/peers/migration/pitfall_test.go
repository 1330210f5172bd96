package migration_test

import (
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/process"
)

func TestGoingFromOneNodeStraightToThreeGivesTwoHolders(t *testing.T) {
	ctx, servers := testContext(t), process.Nodes(t, 3, process.Config{})
	for _, single := range []deployment{oldRedislock, polling(1)} {
		first, err := single.open(t, servers).try(ctx, single.name)
		require.NoError(t, err)
		second, err := polling(3).open(t, servers).try(ctx, single.name)
		require.NoError(t, err)
		require.NoError(t, first.extend(ctx))
		require.NoError(t, second.extend(ctx))
	}
}

func TestAClientOfTwoNodesReportsAHolderOfOneAsASplit(t *testing.T) {
	ctx, servers := testContext(t), process.Nodes(t, 2, process.Config{})
	_, err := polling(1).open(t, servers).try(ctx, "job")
	require.NoError(t, err)
	two := polling(2).open(t, servers).(redlockClient)

	_, err = two.TryAcquire(ctx, "job", ttl)
	require.ErrorIs(t, err, redlock.ErrSplit)

	// SkipHeld would stop at the first attempt that found a holder.
	_, err = two.Acquire(ctx, "job", ttl, redlock.SkipHeld(), func(o *redlock.Options) { o.Attempts = 3 })
	require.ErrorIs(t, err, redlock.ErrSplit)
}

func TestAShortRedislockTokenTakesOverALockThatStartsWithIt(t *testing.T) {
	ctx, servers := testContext(t), process.Nodes(t, 1, process.Config{})
	held, err := polling(1).open(t, servers).(redlockClient).TryAcquire(ctx, "job", ttl)
	require.NoError(t, err)

	server := redis.NewClient(&redis.Options{Addr: servers[0].Addr(), DialTimeout: timeout, ReadTimeout: timeout})
	defer server.Close()
	_, err = redislock.Obtain(ctx, server, prefix+"job", ttl, &redislock.Options{Token: held.Token()[:1]})
	require.NoError(t, err)
	require.ErrorIs(t, held.Extend(ctx, ttl), redlock.ErrLost)
}

func TestOldClientsRespectMinHoldMarkers(t *testing.T) {
	servers := process.Nodes(t, 3, process.Config{})
	for _, old := range oldDeployments {
		t.Run(old.name, func(t *testing.T) {
			ctx := testContext(t)
			ours := redlockWith("redlock", old.nodes, redlock.Options{Polling: true, MinHold: time.Hour})
			held, err := ours.open(t, servers).try(ctx, old.name)
			require.NoError(t, err)
			require.NoError(t, held.release(ctx))

			_, err = old.open(t, servers).try(ctx, old.name)
			require.Error(t, err)
		})
	}
}

func TestOldClientsIgnoreTheRestartGuard(t *testing.T) {
	for _, old := range oldDeployments {
		t.Run(old.name, func(t *testing.T) {
			ctx, servers := testContext(t), process.Nodes(t, old.nodes, process.Config{})
			_, err := old.open(t, servers).try(ctx, "job")
			require.NoError(t, err)
			for _, s := range servers {
				require.NoError(t, s.Restart(false))
			}

			guarded := redlockWith("redlock", old.nodes, redlock.Options{Polling: true, RestartGuard: ttl})
			_, err = guarded.open(t, servers).try(ctx, "job")
			require.ErrorIs(t, err, redlock.ErrRestarted)
			_, err = old.open(t, servers).wait(ctx, "job")
			require.NoError(t, err, "want a second holder")
		})
	}
}
