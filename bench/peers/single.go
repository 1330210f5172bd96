package main

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/peers/internal/peer"
)

// rueidisLock keeps one key on one server. The library can use several keys on one server
// or cluster, but not independent servers. The server notifies waiters, so they do not poll.
var rueidisLock = contender.Contender{
	Name: "rueidislock, one node", Nodes: 1,
	About: "one key on one server, with a 15 s timeout. The server notifies waiters.",
}.WithTLS(func(_ context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	l, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: rueidis.ClientOption{InitAddress: addrs[:1], ForceSingleClient: true, TLSConfig: config},
		KeyMajority:  1,
		KeyValidity:  10 * time.Minute, // longer than any lock is held here
		// The default of 20 ms makes calls fail in an overloaded or CPU-bound process.
		TryNextAfter:   queueTimeout,
		NoLoopTracking: true, // faster, with Redis 7.0.5 or later
	})
	if err != nil {
		return nil, err
	}
	return rueidisClient{l}, nil
})

// queueTimeout lets thousands of callers queue for a connection without failing.
const queueTimeout = 15 * time.Second

type rueidisClient struct{ locker rueidislock.Locker }

func (c rueidisClient) Close() error {
	c.locker.Close()
	return nil
}

func (c rueidisClient) Acquire(ctx context.Context, name string, _ time.Duration) (contender.Lock, error) {
	_, cancel, err := c.locker.TryWithContext(ctx, name)
	if err != nil {
		return nil, err
	}
	return rueidisHeld(cancel), nil
}

func (c rueidisClient) Wait(ctx context.Context, name string, _ time.Duration) (contender.Lock, error) {
	_, cancel, err := c.locker.WithContext(ctx, name)
	if err != nil {
		return nil, err
	}
	return rueidisHeld(cancel), nil
}

// A rueidisHeld is a held rueidislock lock, represented by the function that releases it.
type rueidisHeld context.CancelFunc

func (h rueidisHeld) Release(context.Context) error {
	h()
	return nil
}

// bsmLock keeps one key on one server. Waiters poll.
var bsmLock = contender.Contender{
	Name: "bsm/redislock, one node", Nodes: 1,
	About: "one key on one server, with default go-redis settings. Waiters poll every 10 ms.",
	Open: func(ctx context.Context, addrs []string) (contender.Client, error) {
		return open(ctx, addrs, peer.Redislock(nil, bsmRetry))
	},
}

// bsmPooled has a connection for each of 128 callers, like redsyncPooled.
var bsmPooled = contender.Contender{
	Name: "bsm/redislock, one node, pool of 128", Nodes: 1,
	About: "bsm/redislock with 128 connections and a 15 s pool timeout.",
}.WithTLS(func(ctx context.Context, addrs []string, config *tls.Config) (contender.Client, error) {
	return open(ctx, addrs, peer.Redislock(func(o *redis.Options) {
		o.PoolSize, o.PoolTimeout, o.TLSConfig = 128, queueTimeout, config
	}, bsmRetry))
})

var bsmRetry = redislock.LinearBackoff(10 * time.Millisecond)
