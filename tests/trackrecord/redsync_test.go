package trackrecord_test

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v8"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
)

func TestRedsync(t *testing.T) { test(t, harness.Config{Driver: connectRedsync}) }

// connectRedsync uses go-redis v8, which every version of redsync v4 supports.
func connectRedsync(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
	var l redsyncLocker
	var pools []redsyncredis.Pool
	for _, node := range nodes {
		client := redis.NewClient(&redis.Options{Addr: node.Addr})
		l.clients, pools = append(l.clients, client), append(pools, goredis.NewPool(client))
	}
	l.sync = redsync.New(pools...)
	return l, nil
}

type redsyncLocker struct {
	sync    *redsync.Redsync
	clients []*redis.Client
}

func (l redsyncLocker) Close() (err error) {
	for _, client := range l.clients {
		err = errors.Join(err, client.Close())
	}
	return err
}

func (l redsyncLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	lock := &redsyncLock{mutex: l.sync.NewMutex(name, redsync.WithExpiry(ttl), redsync.WithTries(1))}
	return lock, lock.renew(ctx, ttl, lock.mutex.LockContext)
}

type redsyncLock struct {
	lease
	mutex *redsync.Mutex
}

func (l *redsyncLock) Remaining() time.Duration {
	if mutex, ok := any(l.mutex).(interface{ Until() time.Time }); ok { // since v4.4.0
		return time.Until(mutex.Until())
	}
	return l.lease.Remaining()
}

func (l *redsyncLock) Extend(ctx context.Context, ttl time.Duration) error {
	return l.renew(ctx, ttl, func(ctx context.Context) error { return quorumError(l.mutex.ExtendContext(ctx)) })
}

func (l *redsyncLock) Release(ctx context.Context) error {
	return quorumError(l.mutex.UnlockContext(ctx))
}

func quorumError(ok bool, err error) error {
	if ok {
		return nil
	}
	return cmp.Or(err, errors.New("redsync: no quorum"))
}
