package redisnode_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A hookFunc is a redis.Hook for single commands.
type hookFunc func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error

func (hookFunc) DialHook(next redis.DialHook) redis.DialHook { return next }

func (hookFunc) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (f hookFunc) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error { return f(ctx, cmd, next) }
}

// A recorder collects the commands that have passed through its hook.
type recorder struct {
	mu   sync.Mutex
	cmds []*redis.Cmd
}

func (r *recorder) hook(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
	err := next(ctx, cmd)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cmds = append(r.cmds, cmd.(*redis.Cmd))
	return err
}

// take returns the n commands recorded since the last call.
func (r *recorder) take(t *testing.T, n int) []*redis.Cmd {
	t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	cmds := r.cmds
	r.cmds = nil
	require.Len(t, cmds, n)
	return cmds
}

// hookedClient returns a go-redis client for a new server.
func hookedClient(t *testing.T, hook hookFunc) (*redis.Client, *embedded.Node) {
	servers, stop := embedded.Start(1)
	t.Cleanup(stop)
	client := redis.NewClient(servers[0].Options())
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	client.AddHook(hook)
	return client, servers[0]
}

func newHookedFixture(t *testing.T, hook hookFunc) *fixture {
	client, server := hookedClient(t, hook)
	n := redisnode.New(client.Options(), redisnode.Settings{NodeTimeout: nodeTimeout, ConnectTimeout: connectTimeout, Fencing: true, Hooks: client})
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	client.AddHook(hookFunc(func(_ context.Context, cmd redis.Cmder, _ redis.ProcessHook) error {
		t.Errorf("a hook that was added later saw %v", cmd)
		return nil
	}))
	return &fixture{Node: n, server: server}
}

func newHookedLockClient(t *testing.T, hook hookFunc) *redlock.Client {
	rdb, _ := hookedClient(t, hook)
	client, err := redlock.NewFromClients([]*redis.Client{rdb}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestNodeWithHooksConforms(t *testing.T) {
	sampling.SkipIfQuick(t)
	redlocktest.ConformSynctest(t, func(t *testing.T) node.Node { return newHookedFixture(t, new(recorder).hook) })
}

func TestHooksSeeCommandsAndReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen recorder
		f := newHookedFixture(t, seen.hook)
		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
		assert.Equal(t, "set job ours nx px 3600000: OK", seen.take(t, 1)[0].String())

		requireVote(t, node.VoteForeign, f.acquire("job", "theirs"))
		assert.Equal(t, redis.Nil, seen.take(t, 1)[0].Err())

		requireVote(t, node.VoteForeign, f.send(node.Command{Op: node.OpLook, Key: "job"}))
		look := seen.take(t, 1)[0]
		assert.Equal(t, "eval", look.Name())
		assert.Equal(t, []any{"ours", ttl.Milliseconds()}, look.Val())

		requireVote(t, node.VoteYes, f.release("job", "ours"))
		assert.Regexp(t, `^evalsha [0-9a-f]{40} 1 job ours: 1$`, seen.take(t, 1)[0].String())
	})
}

func TestHooksSeeBothCommandsOfAScriptRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen recorder
		f := newHookedFixture(t, seen.hook)
		require.NoError(t, f.Connect(t.Context()))
		f.server.Unload()
		requireVote(t, node.VoteAbsent, f.release("job", "ours"))
		errs := map[string]error{}
		for _, cmd := range seen.take(t, 2) {
			errs[cmd.Name()] = cmd.Err()
		}
		assert.True(t, redis.HasErrorPrefix(errs["evalsha"], "NOSCRIPT"), errs)
		assert.Equal(t, redis.Nil, errs["eval"])
	})
}

func TestHooksSeeEachFailureOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen recorder
		f := newHookedFixture(t, seen.hook)
		require.NoError(t, f.Connect(t.Context()))

		f.Hang()
		requireVote(t, node.VoteUnknown, f.acquire("late", "ours"))
		f.Resume()
		assert.ErrorIs(t, seen.take(t, 1)[0].Err(), node.ErrTimeout)

		f.Hang()
		inFlight := f.acquire("lost", "ours")
		synctest.Wait()
		f.server.Down()
		assert.Equal(t, requireVote(t, node.VoteUnknown, inFlight).Err, seen.take(t, 1)[0].Err())

		for range 2 { // the first request fails in its dial, the second during the backoff
			requireVote(t, node.VoteNotSent, f.release("job", "ours"))
			unsent := seen.take(t, 1)[0]
			assert.Equal(t, "evalsha", unsent.Name())
			assert.ErrorIs(t, unsent.Err(), syscall.ECONNREFUSED)
		}
	})
}

func TestHooksDoNotSeeAWithdrawnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen recorder
		f := newHookedFixture(t, seen.hook)
		r := node.NewRequest(acquisition("job"), nodeTimeout, func(node.Answer) {})
		r.Withdraw(node.ErrWithdrawn)
		f.Send(r)
		seen.take(t, 0)
	})
}

func TestHooksCannotDelayOrChangeACommand(t *testing.T) {
	for name, hook := range map[string]hookFunc{
		"blocks": func(ctx context.Context, _ redis.Cmder, _ redis.ProcessHook) error {
			<-ctx.Done()
			return nil
		},
		"fails": func(context.Context, redis.Cmder, redis.ProcessHook) error { return errors.New("circuit open") },
		"rewrites the key": func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
			cmd.Args()[1] = "other"
			return next(ctx, cmd)
		},
		"retries with another context": func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
			assert.NoError(t, next(ctx, cmd))
			assert.NoError(t, next(context.Background(), cmd))
			return nil
		},
		"sends another command": func(ctx context.Context, _ redis.Cmder, next redis.ProcessHook) error {
			assert.ErrorContains(t, next(ctx, redis.NewStatusCmd(ctx, "set", "other", "value")), "cannot send another command")
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newHookedFixture(t, hook)
				start := time.Now()
				requireVote(t, node.VoteYes, f.acquire("job", "ours"))
				assert.Zero(t, time.Since(start))
				synctest.Wait()
				assert.Equal(t, []string{"job"}, f.server.Keys())
			})
		})
	}
}

func TestBlockedHooksHoldABoundedNumberOfGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 4096
		var calls atomic.Int64
		unblock := make(chan struct{})
		f := newHookedFixture(t, func(context.Context, redis.Cmder, redis.ProcessHook) error {
			calls.Add(1)
			<-unblock
			return nil
		})
		requireVote(t, node.VoteYes, f.acquire("held", "theirs"))
		for range limit + 10 {
			requireVote(t, node.VoteForeign, f.acquire("held", "ours"))
		}
		close(unblock)
		synctest.Wait()
		assert.EqualValues(t, limit, calls.Load())

		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
		synctest.Wait()
		assert.EqualValues(t, limit+1, calls.Load())
	})
}

func TestHooksGetTheValuesButNotTheCancellationOfTheAcquisition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type key struct{}
		var calls atomic.Int64
		client := newHookedLockClient(t, func(ctx context.Context, cmd redis.Cmder, next redis.ProcessHook) error {
			calls.Add(1)
			assert.Equal(t, "value", ctx.Value(key{}), cmd)
			assert.NoError(t, ctx.Err())
			return next(ctx, cmd)
		})
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, "value"))
		lock, err := client.TryAcquire(ctx, "job", time.Minute)
		cancel()
		require.NoError(t, err)
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		require.NoError(t, lock.Release(t.Context()))
		require.NoError(t, client.Shutdown(t.Context()))
		assert.EqualValues(t, 3, calls.Load())
	})
}

func TestShutdownWaitsASecondForHooks(t *testing.T) {
	for hookTakes, want := range map[time.Duration]time.Duration{time.Millisecond: time.Millisecond, time.Hour: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			client := newHookedLockClient(t, func(ctx context.Context, _ redis.Cmder, _ redis.ProcessHook) error {
				select {
				case <-time.After(hookTakes):
				case <-ctx.Done():
				}
				return nil
			})
			require.NoError(t, client.Do(t.Context(), "job", time.Minute, func(context.Context, *redlock.Lock) error { return nil }))
			start := time.Now()
			require.NoError(t, client.Shutdown(t.Context()))
			assert.Equal(t, want, time.Since(start))
		})
	}
}
