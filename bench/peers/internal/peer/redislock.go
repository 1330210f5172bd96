package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/chaos/driver"
)

// Redislock returns a driver for bsm/redislock, which uses only the first node. If configure is not
// nil, it changes the default options of go-redis. All calls of Acquire share the retry strategy,
// so it must be stateless.
func Redislock(configure func(*redis.Options), retry redislock.RetryStrategy) driver.Driver {
	return func(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
		c := goRedis(nodes[0], configure)
		return &redislockLocker{c, redislock.New(c), retry}, nil
	}
}

type redislockLocker struct {
	redis *redis.Client
	locks *redislock.Client
	retry redislock.RetryStrategy
}

func (c *redislockLocker) Close() error { return c.redis.Close() }

func (c *redislockLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return redislockGrant(c.locks.Obtain(ctx, name, ttl, nil))
}

func (c *redislockLocker) Acquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return redislockGrant(c.locks.Obtain(ctx, name, ttl, &redislock.Options{RetryStrategy: c.retry}))
}

func redislockGrant(l *redislock.Lock, err error) (driver.Lock, error) {
	if err == nil {
		return redislockLock{l}, nil
	}
	if errors.Is(err, redislock.ErrNotObtained) {
		return nil, fmt.Errorf("%w: %w", driver.ErrHeld, err)
	}
	return nil, err
}

type redislockLock struct{ *redislock.Lock }

// Remaining asks the server, as the README of redislock does, because the library does not compute
// a validity. It returns 0 if the request fails.
func (l redislockLock) Remaining() time.Duration {
	ttl, err := l.TTL(context.Background())
	if err != nil {
		return 0
	}
	return ttl
}

func (l redislockLock) Extend(ctx context.Context, ttl time.Duration) error {
	return l.Refresh(ctx, ttl, nil)
}
