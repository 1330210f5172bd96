package migration_test

import (
	"context"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/peers/internal/peer"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

const (
	prefix  = "locks:"    // KeyPrefix for redlock, and part of the name for the old libraries
	ttl     = time.Hour   // no key expires during a test
	timeout = time.Minute // a generous timeout that only guards against hangs
)

// A client is a client of any of the three libraries.
type client interface {
	try(ctx context.Context, name string) (lock, error)
	wait(ctx context.Context, name string) (lock, error)
}

type lock struct {
	extend, release func(context.Context) error
}

func newLock(l driver.Lock, err error) (lock, error) {
	if err != nil {
		return lock{}, err
	}
	return lock{func(ctx context.Context) error { return l.(driver.Extender).Extend(ctx, ttl) }, l.Release}, nil
}

// A deployment is a library with its settings and the number of the test's servers that it uses.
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

type redlockClient struct{ *redlock.Client }

// redlockWith returns a redlock deployment with opts, the tests' key prefix and a long node
// timeout.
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
	return newLock(c.TryAcquire(ctx, name, ttl))
}

func (c redlockClient) wait(ctx context.Context, name string) (lock, error) {
	return newLock(c.Acquire(ctx, name, ttl))
}

// redsyncWith returns a redsync deployment on three nodes. It retries until the context is done.
func redsyncWith(name string, opts ...redsync.Option) deployment {
	return oldDeployment(name, 3, peer.Redsync(longTimeouts, append(opts, redsync.WithTries(math.MaxInt))...))
}

// redislockWith returns a redislock deployment on one node. All waits share the retry strategy, so
// it must be stateless.
func redislockWith(name string, retry redislock.RetryStrategy) deployment {
	return oldDeployment(name, 1, peer.Redislock(longTimeouts, retry))
}

func longTimeouts(o *redis.Options) { o.DialTimeout, o.ReadTimeout = timeout, timeout }

func oldDeployment(name string, nodes int, connect driver.Driver) deployment {
	return deployment{name, nodes, func(tb testing.TB, servers []*process.Server) client {
		var nodes []driver.Node
		for _, s := range servers {
			nodes = append(nodes, driver.Node{Addr: s.Addr()})
		}
		locker, err := connect(tb.Context(), nodes)
		require.NoError(tb, err)
		tb.Cleanup(func() { _ = locker.Close() })
		return peerClient{locker}
	}}
}

type peerClient struct{ driver.Locker }

func (c peerClient) try(ctx context.Context, name string) (lock, error) {
	return newLock(c.TryAcquire(ctx, prefix+name, ttl))
}

func (c peerClient) wait(ctx context.Context, name string) (lock, error) {
	return newLock(c.Locker.(driver.Waiter).Acquire(ctx, prefix+name, ttl))
}
