package migration_test

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/process"
)

const (
	prefix  = "locks:"    // KeyPrefix for redlock, and part of the name for the old libraries
	ttl     = time.Hour   // no key expires during a test
	timeout = time.Minute // ends a test that hangs
)

// A client is a client of any of the three libraries.
type client interface {
	try(ctx context.Context, name string) (lock, error)
	wait(ctx context.Context, name string) (lock, error)
}

type lock struct {
	extend, release func(context.Context) error
}

// A deployment is a library with its settings, on the first few servers of a test.
type deployment struct {
	name  string
	nodes int
	dial  func(testing.TB, []*process.Server) client
}

func (d deployment) open(tb testing.TB, servers []*process.Server) client {
	return d.dial(tb, servers[:d.nodes])
}

// oldDeployments are the starting points of a migration.
var oldDeployments = []deployment{oldRedsync, oldRedislock}

var (
	oldRedsync = redsyncWith("redsync", redsync.WithRetryDelayFunc(func(int) time.Duration {
		return time.Millisecond + rand.N(4*time.Millisecond)
	}))
	oldRedislock = redislockWith("redislock", redislock.LinearBackoff(time.Millisecond))
)

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func goRedis(tb testing.TB, s *process.Server) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: s.Addr(), DialTimeout: timeout, ReadTimeout: timeout})
	tb.Cleanup(func() { _ = c.Close() })
	return c
}

type redlockClient struct{ *redlock.Client }

// redlockWith returns redlock with opts, the tests' key prefix and a timeout that never fires.
func redlockWith(name string, nodes int, opts redlock.Options) deployment {
	opts.KeyPrefix, opts.NodeTimeout = prefix, timeout
	return deployment{name, nodes, func(tb testing.TB, servers []*process.Server) client {
		var urls []string
		for _, s := range servers {
			urls = append(urls, "redis://"+s.Addr())
		}
		c, err := redlock.Open(urls, &opts)
		require.NoError(tb, err)
		tb.Cleanup(func() { _ = c.Close() })
		return redlockClient{c}
	}}
}

func (c redlockClient) try(ctx context.Context, name string) (lock, error) {
	return redlockLock(c.TryAcquire(ctx, name, ttl))
}

func (c redlockClient) wait(ctx context.Context, name string) (lock, error) {
	return redlockLock(c.Acquire(ctx, name, ttl))
}

func redlockLock(l *redlock.Lock, err error) (lock, error) {
	return lock{func(ctx context.Context) error { return l.Extend(ctx, ttl) }, l.Release}, err
}

type redsyncClient struct {
	sync *redsync.Redsync
	opts []redsync.Option
}

// redsyncWith returns redsync on three nodes. Its wait retries until the context ends.
func redsyncWith(name string, opts ...redsync.Option) deployment {
	opts = append(opts, redsync.WithExpiry(ttl), redsync.WithTries(math.MaxInt))
	return deployment{name, 3, func(tb testing.TB, servers []*process.Server) client {
		var pools []redsyncredis.Pool
		for _, s := range servers {
			pools = append(pools, goredis.NewPool(goRedis(tb, s)))
		}
		return redsyncClient{redsync.New(pools...), opts}
	}}
}

func (c redsyncClient) try(ctx context.Context, name string) (lock, error) {
	m := c.sync.NewMutex(prefix+name, c.opts...)
	return redsyncLock(m), m.TryLockContext(ctx)
}

func (c redsyncClient) wait(ctx context.Context, name string) (lock, error) {
	m := c.sync.NewMutex(prefix+name, c.opts...)
	return redsyncLock(m), m.LockContext(ctx)
}

func redsyncLock(m *redsync.Mutex) lock {
	result := func(ok bool, err error) error {
		if ok {
			return nil
		}
		return errors.Join(errors.New("redsync: no quorum"), err)
	}
	return lock{
		extend:  func(ctx context.Context) error { return result(m.ExtendContext(ctx)) },
		release: func(ctx context.Context) error { return result(m.UnlockContext(ctx)) },
	}
}

type redislockClient struct {
	locks *redislock.Client
	retry redislock.RetryStrategy
}

// redislockWith returns redislock on one node. All waits share retry, so it must be stateless.
func redislockWith(name string, retry redislock.RetryStrategy) deployment {
	return deployment{name, 1, func(tb testing.TB, servers []*process.Server) client {
		return redislockClient{redislock.New(goRedis(tb, servers[0])), retry}
	}}
}

func (c redislockClient) try(ctx context.Context, name string) (lock, error) {
	return redislockLock(c.locks.Obtain(ctx, prefix+name, ttl, nil))
}

func (c redislockClient) wait(ctx context.Context, name string) (lock, error) {
	return redislockLock(c.locks.Obtain(ctx, prefix+name, ttl, &redislock.Options{RetryStrategy: c.retry}))
}

func redislockLock(l *redislock.Lock, err error) (lock, error) {
	return lock{func(ctx context.Context) error { return l.Refresh(ctx, ttl, nil) }, l.Release}, err
}
