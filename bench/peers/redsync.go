package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/peers/internal/peer"
	"github.com/quorumlock/redlock/chaos/driver"
)

// redsyncDefault uses the default settings of redsync and go-redis.
var redsyncDefault = contender.Contender{
	Name: "redsync", Slow: true,
	About: "default settings over go-redis. It waits for all nodes and retries after 50 to 250 ms.",
	Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
		return open(ctx, addrs, peer.Redsync(nil, unlimitedTries))
	},
}

// redsyncFailFast does not wait for all nodes.
var redsyncFailFast = contender.Contender{
	Name: "redsync, fail-fast", Slow: true, MaxWaiters: fastRetryMaxWaiters,
	About: "returns at a quorum (WithFailFast) and retries after 10 to 20 ms.",
	Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
		return open(ctx, addrs, peer.Redsync(nil, redsync.WithFailFast(true), fastRetry, unlimitedTries))
	},
}

// redsyncPooled has a connection for each of 128 callers. With go-redis's default of 10
// connections per CPU, callers would spend several round trips waiting for the pool.
// The timeout is raised so that thousands of callers can queue without failing.
var redsyncPooled = contender.Contender{
	Name: "redsync, fail-fast, pool of 128", Slow: true,
	About: "fail-fast with 128 connections per node and a timeout of half the TTL.",
}.WithTLS(func(ctx context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	return open(ctx, addrs, peer.Redsync(func(o *redis.Options) {
		o.PoolSize, o.TLSConfig = 128, config
	}, redsync.WithFailFast(true), redsync.WithTimeoutFactor(0.5), fastRetry, unlimitedTries))
})

// redsyncShort uses a node timeout in the range that the Redlock specification suggests.
// It reports an outage soonest.
var redsyncShort = redsyncWithTimeout(10 * time.Millisecond)

// redsyncWithTimeout gives up on a node after one read or write timeout.
func redsyncWithTimeout(timeout time.Duration) contender.Contender {
	ms := timeout.Milliseconds()
	return contender.Contender{
		Name:  fmt.Sprintf("redsync, %d ms timeouts", ms),
		About: fmt.Sprintf("%d ms read and write timeouts and no go-redis retries. It waits for all nodes and retries after 10 to 20 ms.", ms),
		Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
			return open(ctx, addrs, peer.Redsync(func(o *redis.Options) {
				o.ReadTimeout, o.WriteTimeout = timeout, timeout
				o.DialTimeout = 250 * time.Millisecond // allows for 20 concurrent dials
				o.PoolTimeout = time.Second            // hundreds of goroutines share the pool
				o.MaxRetries, o.DialerRetries = -1, 1
				o.ContextTimeoutEnabled = true
			}, fastRetry, unlimitedTries))
		},
	}
}

// redsyncRueidis has the highest throughput, because rueidis pipelines concurrent commands.
var redsyncRueidis = contender.Contender{
	Name: "redsync, rueidis, fail-fast", Slow: true, MaxWaiters: fastRetryMaxWaiters,
	About: "fail-fast over rueidis, with one pipelined connection per node.",
}.WithTLS(func(ctx context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	return open(ctx, addrs, overRueidis(config, redsync.WithFailFast(true), fastRetry, unlimitedTries))
})

// redsyncRueidisBackoff keeps redsync's default retry delay, which suits many waiters.
var redsyncRueidisBackoff = contender.Contender{
	Name: "redsync, rueidis, default backoff", Slow: true,
	About: "fail-fast over rueidis, with the default retry delay of 50 to 250 ms.",
	Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
		return open(ctx, addrs, overRueidis(nil, redsync.WithFailFast(true), unlimitedTries))
	},
}

func overRueidis(config *tls.Config, opts ...redsync.Option) driver.Driver {
	return peer.RedsyncOver(func(node driver.Node) (redsyncredis.Pool, func() error, error) {
		c, err := rueidis.NewClient(rueidis.ClientOption{
			InitAddress:       []string{node.Addr},
			TLSConfig:         config,
			DisableCache:      true, // nothing is read that could be cached
			ForceSingleClient: true, // do not look for a cluster
			PipelineMultiplex: -1,   // one connection is faster here than the default of four
		})
		if err != nil {
			return nil, nil, err
		}
		return redsyncrueidis.NewPool(rueidiscompat.NewAdapter(c)), func() error { c.Close(); return nil }, nil
	}, opts...)
}

// unlimitedTries retries until the context ends. By default, redsync gives up after 32 attempts.
var unlimitedTries = redsync.WithTries(1 << 30)

// fastRetryMaxWaiters is the largest number of waiters for which fastRetry is competitive. With 128
// waiters, the retries overload the nodes and the default delay is several times faster.
const fastRetryMaxWaiters = 16

// fastRetry retries after 10 to 20 ms, like this module's first retry. The default delay of
// redsync is 50 to 250 ms.
var fastRetry = redsync.WithRetryDelayFunc(func(int) time.Duration {
	return 10*time.Millisecond + rand.N(10*time.Millisecond)
})
