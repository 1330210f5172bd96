package main

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/quorumlock/redlock/bench/internal/contender"
)

// redsyncDefault uses the default settings of redsync and go-redis.
var redsyncDefault = contender.Contender{
	Name: "redsync", Slow: true,
	About: "default settings over go-redis. It waits for all nodes and retries after 50 to 250 ms.",
	Open: func(_ context.Context, addrs []string) (contender.Client, error) {
		return openRedsync(addrs, overGoRedis(nil)), nil
	},
}

// redsyncFailFast does not wait for all nodes.
var redsyncFailFast = contender.Contender{
	Name: "redsync, fail-fast", Slow: true, MaxWaiters: briskWaiters,
	About: "returns at a quorum (WithFailFast) and retries after 10 to 20 ms.",
	Open: func(_ context.Context, addrs []string) (contender.Client, error) {
		return openRedsync(addrs, overGoRedis(nil), redsync.WithFailFast(true), briskly), nil
	},
}

// redsyncPooled has a connection for each of 128 callers. With go-redis's default of 10
// connections per CPU, callers would spend several round trips waiting for the pool.
// The timeout is raised so that thousands of callers can queue without failing.
var redsyncPooled = contender.Contender{
	Name: "redsync, fail-fast, pool of 128", Slow: true,
	About: "fail-fast with 128 connections per node and a timeout of half the TTL.",
}.WithTLS(func(_ context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	return openRedsync(addrs, overGoRedis(func(o *redis.Options) {
		o.PoolSize, o.TLSConfig = 128, config
	}), redsync.WithFailFast(true), redsync.WithTimeoutFactor(0.5), briskly), nil
})

// redsyncShort uses a node timeout in the range that the Redlock specification suggests.
// It reports an outage soonest.
var redsyncShort = contender.Contender{
	Name:  "redsync, 10 ms timeouts",
	About: "10 ms read and write timeouts and no go-redis retries. It waits for all nodes and retries after 10 to 20 ms.",
	Open: func(_ context.Context, addrs []string) (contender.Client, error) {
		return openRedsync(addrs, overGoRedis(func(o *redis.Options) {
			o.ReadTimeout, o.WriteTimeout = shortTimeout, shortTimeout
			o.DialTimeout = 25 * shortTimeout // 20 connections are made at once
			o.PoolTimeout = time.Second       // hundreds of goroutines share them
			o.MaxRetries, o.DialerRetries = -1, 1
			o.ContextTimeoutEnabled = true
		}), briskly), nil
	},
}

const shortTimeout = 10 * time.Millisecond

// redsyncRueidis has the highest throughput, because rueidis pipelines concurrent commands.
var redsyncRueidis = contender.Contender{
	Name: "redsync, rueidis, fail-fast", Slow: true, MaxWaiters: briskWaiters,
	About: "fail-fast over rueidis, with one pipelined connection per node.",
}.WithTLS(func(_ context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	return openOverRueidis(addrs, config, redsync.WithFailFast(true), briskly)
})

// redsyncRueidisBackoff keeps redsync's default retry delay, which suits many waiters.
var redsyncRueidisBackoff = contender.Contender{
	Name: "redsync, rueidis, default backoff", Slow: true,
	About: "fail-fast over rueidis, with the default retry delay of 50 to 250 ms.",
	Open: func(_ context.Context, addrs []string) (contender.Client, error) {
		return openOverRueidis(addrs, nil, redsync.WithFailFast(true))
	},
}

func openOverRueidis(addrs []string, config *tls.Config, opts ...redsync.Option) (contender.Client, error) {
	var clients []rueidis.Client
	var pools []redsyncredis.Pool
	for _, addr := range addrs {
		c, err := rueidis.NewClient(rueidis.ClientOption{
			InitAddress:       []string{addr},
			TLSConfig:         config,
			DisableCache:      true, // nothing is read that could be cached
			ForceSingleClient: true, // do not look for a cluster
			PipelineMultiplex: -1,   // one connection: larger pipelines, faster here than its four
		})
		if err != nil {
			for _, c := range clients {
				c.Close()
			}
			return nil, err
		}
		clients = append(clients, c)
		pools = append(pools, redsyncrueidis.NewPool(rueidiscompat.NewAdapter(c)))
	}
	return &redsyncClient{redsync.New(pools...), opts, func() error {
		for _, c := range clients {
			c.Close()
		}
		return nil
	}}, nil
}

// briskWaiters is the most waiters with which briskly is competitive. With 128, the retries
// overload the nodes and the default delay is several times faster.
const briskWaiters = 16

// briskly retries after 10 to 20 ms, like this module's first retry. The default delay of
// redsync is 50 to 250 ms.
var briskly = redsync.WithRetryDelayFunc(func(int) time.Duration {
	return 10*time.Millisecond + rand.N(10*time.Millisecond)
})

// overGoRedis returns a constructor of go-redis clients with modified options.
func overGoRedis(change func(*redis.Options)) func(addr string) *redis.Client {
	return func(addr string) *redis.Client {
		o := &redis.Options{Addr: addr}
		if change != nil {
			change(o)
		}
		return redis.NewClient(o)
	}
}

func openRedsync(addrs []string, open func(addr string) *redis.Client, opts ...redsync.Option) contender.Client {
	var clients []*redis.Client
	var pools []redsyncredis.Pool
	for _, addr := range addrs {
		c := open(addr)
		clients = append(clients, c)
		pools = append(pools, goredis.NewPool(c))
	}
	return &redsyncClient{redsync.New(pools...), opts, func() error {
		var errs []error
		for _, c := range clients {
			errs = append(errs, c.Close())
		}
		return errors.Join(errs...)
	}}
}

type redsyncClient struct {
	sync  *redsync.Redsync
	opts  []redsync.Option
	close func() error
}

func (c *redsyncClient) Close() error { return c.close() }

func (c *redsyncClient) mutex(name string, ttl time.Duration) *redsync.Mutex {
	const tries = 1 << 30 // until the context ends
	return c.sync.NewMutex(name, append([]redsync.Option{redsync.WithExpiry(ttl), redsync.WithTries(tries)}, c.opts...)...)
}

func (c *redsyncClient) Acquire(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	m := c.mutex(name, ttl)
	if err := m.TryLockContext(ctx); err != nil {
		return nil, err
	}
	return redsyncLock{m}, nil
}

func (c *redsyncClient) Wait(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	m := c.mutex(name, ttl)
	if err := m.LockContext(ctx); err != nil {
		return nil, err
	}
	return redsyncLock{m}, nil
}

type redsyncLock struct{ mutex *redsync.Mutex }

func (l redsyncLock) Release(ctx context.Context) error {
	return failed(l.mutex.UnlockContext(ctx))
}

// Extend extends to the TTL that the lock was acquired with, which is redsync's
// only way.
func (l redsyncLock) Extend(ctx context.Context, _ time.Duration) error {
	return failed(l.mutex.ExtendContext(ctx))
}

func failed(ok bool, err error) error {
	if ok {
		return nil // a quorum succeeded; err may describe the other nodes
	}
	if err == nil {
		err = errors.New("redsync: no quorum")
	}
	return err
}
