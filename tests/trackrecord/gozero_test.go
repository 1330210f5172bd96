package trackrecord_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zeromicro/go-zero/core/stores/redis"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
)

func TestGoZero(t *testing.T) { test(t, harness.Config{Driver: connectGoZero}) }

func connectGoZero(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
	return goZeroLocker{redis.New(nodes[0].Addr)}, nil
}

type goZeroLocker struct{ store *redis.Redis }

// Close does nothing, because go-zero keeps its connections until the process exits.
func (goZeroLocker) Close() error { return nil }

func (l goZeroLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	lock := &goZeroLock{lock: redis.NewRedisLock(l.store, name)}
	return lock, lock.Extend(ctx, ttl)
}

type goZeroLock struct {
	lease
	lock     *redis.RedisLock
	acquired int // the number of successful calls of Acquire
}

// Extend calls Acquire, which is also how a holder renews a RedisLock.
func (l *goZeroLock) Extend(ctx context.Context, ttl time.Duration) error {
	l.lock.SetExpire(int((ttl + time.Second - 1) / time.Second))
	return l.renew(ctx, ttl, func(context.Context) error {
		ok, err := l.lock.Acquire()
		if ok {
			l.acquired++
		} else if err == nil {
			err = driver.ErrHeld
		}
		return err
	})
}

// Release calls the library's Release once per successful Acquire, because some versions of go-zero
// count reentrant acquisitions.
func (l *goZeroLock) Release(context.Context) (err error) {
	for range l.acquired {
		_, failure := l.lock.Release()
		err = errors.Join(err, failure)
	}
	return err
}
