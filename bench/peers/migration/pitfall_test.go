package migration_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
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

// redisClient returns a go-redis client with long timeouts, which is closed when the test ends.
func redisClient(t *testing.T, opt *redis.Options) *redis.Client {
	longTimeouts(opt)
	rdb := redis.NewClient(opt)
	t.Cleanup(func() { _ = rdb.Close() })
	return rdb
}

// migrate returns the redlock client that replaces an old library on rdb.
func migrate(t *testing.T, rdb redis.UniversalClient) *redlock.Client {
	t.Helper()
	locks, err := redlock.NewFromUniversal([]redis.UniversalClient{rdb}, &redlock.Options{NodeTimeout: timeout, ConnectTimeout: timeout})
	require.NoError(t, err)
	t.Cleanup(func() { _ = locks.Close() })
	return locks
}

func TestTryAcquireAllGivesUpLikeObtainMulti(t *testing.T) {
	ctx, server := testContext(t), process.Nodes(t, 1, process.Config{})[0]
	rdb := redisClient(t, &redis.Options{Addr: server.Addr()})
	_, err := redislock.Obtain(ctx, rdb, "a", ttl, nil)
	require.NoError(t, err)

	_, err = redislock.New(rdb).ObtainMulti(ctx, []string{"a", "b"}, ttl, nil)
	require.ErrorIs(t, err, redislock.ErrNotObtained)
	_, err = migrate(t, rdb).TryAcquireAll(ctx, []string{"a", "b"}, ttl)
	require.ErrorIs(t, err, redlock.ErrHeld)
	require.NoError(t, ctx.Err())
}

func TestLookHasTheStoredValueAndTokenDoesNot(t *testing.T) {
	ctx, server := testContext(t), process.Nodes(t, 1, process.Config{})[0]
	rdb := redisClient(t, &redis.Options{Addr: server.Addr()})
	locks := migrate(t, rdb)
	held, err := locks.TryAcquire(ctx, "job", ttl)
	require.NoError(t, err)

	look, err := locks.Look(ctx, "job")
	require.NoError(t, err)
	stored := rdb.Get(ctx, "job").Val()
	require.Equal(t, stored, look.Holdings[0].Value)
	require.NotEqual(t, stored, held.Token())
}

func TestOnlyACredentialsProviderFollowsARotatedPassword(t *testing.T) {
	ctx, servers := testContext(t), process.Nodes(t, 1, process.Config{})
	var password atomic.Value
	password.Store("old")
	provider := func() (string, string) { return "app", password.Load().(string) }
	fixed := migrate(t, redisClient(t, &redis.Options{Addr: servers[0].Addr(), Username: "app", Password: "old"}))
	provided := migrate(t, redisClient(t, &redis.Options{Addr: servers[0].Addr(), CredentialsProvider: provider}))

	onEach(t, servers, "ACL", "SETUSER", "app", "on", ">new", "~*", "&*", "+@all")
	password.Store("new")

	_, err := fixed.TryAcquire(ctx, "job", ttl)
	require.ErrorContains(t, err, "WRONGPASS")
	_, err = provided.TryAcquire(ctx, "job", ttl)
	require.NoError(t, err)
}

// A redirectHook sends every dial to addr, and counts the commands that it sees.
type redirectHook struct {
	addr     string
	commands atomic.Int32
}

func (h *redirectHook) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, _ string) (net.Conn, error) { return next(ctx, network, h.addr) }
}

func (h *redirectHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		h.commands.Add(1)
		return next(ctx, cmd)
	}
}

func (*redirectHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func TestAHookThatIsAddedLaterSeesNoLockCommands(t *testing.T) {
	ctx, server := testContext(t), process.Nodes(t, 1, process.Config{})[0]
	rdb := redisClient(t, &redis.Options{Addr: server.Addr()})
	early, late := &redirectHook{addr: server.Addr()}, &redirectHook{addr: server.Addr()}
	rdb.AddHook(early)
	locks := migrate(t, rdb)
	rdb.AddHook(late)

	require.NoError(t, locks.TryDo(ctx, "job", ttl, func(context.Context, *redlock.Lock) error { return nil }))
	require.Eventually(t, func() bool { return early.commands.Load() >= 2 }, timeout, time.Millisecond)
	require.NoError(t, locks.Shutdown(ctx))
	require.Zero(t, late.commands.Load())
}

func TestARedirectingDialHookGivesTwoHoldersButADialerDoesNot(t *testing.T) {
	ctx, servers := testContext(t), process.Nodes(t, 2, process.Config{})
	hook := &redirectHook{addr: servers[1].Addr()}
	hooked := redisClient(t, &redis.Options{Addr: servers[0].Addr()})
	hooked.AddHook(hook)
	_, err := redislock.Obtain(ctx, hooked, "job", ttl, nil)
	require.NoError(t, err)

	withDialer := redisClient(t, &redis.Options{Addr: servers[0].Addr(), Dialer: hook.DialHook(new(net.Dialer).DialContext)})
	_, err = migrate(t, withDialer).TryAcquire(ctx, "job", ttl)
	require.ErrorIs(t, err, redlock.ErrHeld)
	_, err = migrate(t, hooked).TryAcquire(ctx, "job", ttl)
	require.NoError(t, err, "want a second holder")
}

func TestReplicaOnlyWithAWritableReplicaGivesTwoHolders(t *testing.T) {
	ctx, group := testContext(t), sentinel.Start(t, process.Config{Args: []string{"--replica-read-only", "no"}})
	opt := group.Options()
	opt.ReplicaOnly = true
	replica := redis.NewFailoverClient(opt)
	t.Cleanup(func() { _ = replica.Close() })
	_, err := migrate(t, replica).TryAcquire(ctx, "job", ttl)
	require.NoError(t, err)

	master := redisClient(t, &redis.Options{Addr: group.Master.Addr()})
	_, err = redislock.Obtain(ctx, master, "job", ttl, nil)
	require.NoError(t, err, "want a second holder")
}

func TestAnOutageIsErrNoQuorumAndNotANetError(t *testing.T) {
	for name, stop := range map[string]func(*process.Server) error{"killed": (*process.Server).Kill, "hung": (*process.Server).Pause} {
		t.Run(name, func(t *testing.T) {
			ctx, server := testContext(t), process.Nodes(t, 1, process.Config{})[0]
			locks, err := redlock.Open([]string{server.Addr()}, &redlock.Options{ConnectTimeout: timeout})
			require.NoError(t, err)
			defer locks.Close()
			require.NoError(t, locks.Connect(ctx))
			require.NoError(t, stop(server))

			_, err = locks.TryAcquire(ctx, "job", ttl)
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			require.NotErrorAs(t, err, new(net.Error))
			require.NotContains(t, err.Error(), "i/o timeout")
		})
	}
}
