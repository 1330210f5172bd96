package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/chaos/driver"
)

// Redsync returns a driver for go-redsync/redsync over go-redis. If configure is not nil, it
// changes the default options of go-redis.
func Redsync(configure func(*redis.Options), opts ...redsync.Option) driver.Driver {
	return RedsyncOver(func(node driver.Node) (redsyncredis.Pool, func() error, error) {
		c := goRedis(node, configure)
		return goredis.NewPool(c), c.Close, nil
	}, opts...)
}

// RedsyncOver is like [Redsync] for any Redis client. The connect function returns the pool of one
// node and a function that closes the pool.
func RedsyncOver(connect func(driver.Node) (redsyncredis.Pool, func() error, error), opts ...redsync.Option) driver.Driver {
	return func(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
		c := &redsyncLocker{opts: opts}
		var pools []redsyncredis.Pool
		for _, node := range nodes {
			pool, closePool, err := connect(node)
			if err != nil {
				return nil, errors.Join(err, c.Close())
			}
			pools, c.closers = append(pools, pool), append(c.closers, closePool)
		}
		c.sync = redsync.New(pools...)
		return c, nil
	}
}

type redsyncLocker struct {
	sync    *redsync.Redsync
	opts    []redsync.Option
	closers []func() error
}

func (c *redsyncLocker) Close() (err error) {
	for _, closePool := range c.closers {
		err = errors.Join(err, closePool())
	}
	return err
}

func (c *redsyncLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	m := c.mutex(name, ttl)
	return redsyncGrant(m, m.TryLockContext(ctx))
}

func (c *redsyncLocker) Acquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	m := c.mutex(name, ttl)
	return redsyncGrant(m, m.LockContext(ctx))
}

func (c *redsyncLocker) mutex(name string, ttl time.Duration) *redsync.Mutex {
	return c.sync.NewMutex(name, append([]redsync.Option{redsync.WithExpiry(ttl)}, c.opts...)...)
}

func redsyncGrant(m *redsync.Mutex, err error) (driver.Lock, error) {
	if err == nil {
		return redsyncLock{m}, nil
	}
	if _, taken := errors.AsType[*redsync.ErrTaken](err); taken {
		return nil, fmt.Errorf("%w: %w", driver.ErrHeld, err)
	}
	return nil, err
}

type redsyncLock struct{ mutex *redsync.Mutex }

func (l redsyncLock) Remaining() time.Duration { return time.Until(l.mutex.Until()) }

func (l redsyncLock) Release(ctx context.Context) error {
	return quorumError(l.mutex.UnlockContext(ctx))
}

// Extend ignores its TTL, because redsync always extends by the TTL of the acquisition.
func (l redsyncLock) Extend(ctx context.Context, _ time.Duration) error {
	return quorumError(l.mutex.ExtendContext(ctx))
}

func quorumError(ok bool, err error) error {
	if ok {
		return nil // a quorum succeeded; err may describe the other nodes
	}
	if err == nil {
		err = errors.New("redsync: no quorum")
	}
	return err
}
