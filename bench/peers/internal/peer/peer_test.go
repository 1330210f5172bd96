package peer_test

import (
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/peers/internal/peer"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestADriverAcquiresIsRefusedExtendsAndReleases(t *testing.T) {
	const ttl = time.Hour
	server := process.Nodes(t, 1, process.Config{})[0]
	longTimeouts := func(o *redis.Options) { o.DialTimeout, o.ReadTimeout = time.Minute, time.Minute }
	for name, connect := range map[string]driver.Driver{
		"redsync":   peer.Redsync(longTimeouts),
		"redislock": peer.Redislock(longTimeouts, redislock.NoRetry()),
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			locker, err := connect(ctx, []driver.Node{{Addr: server.Addr()}})
			require.NoError(t, err)
			defer locker.Close()

			held, err := locker.TryAcquire(ctx, name, ttl)
			require.NoError(t, err)
			require.InEpsilon(t, ttl, held.Remaining(), 0.1)
			_, err = locker.TryAcquire(ctx, name, ttl)
			require.ErrorIs(t, err, driver.ErrHeld)

			_, err = server.Do("PERSIST", name)
			require.NoError(t, err)
			require.NoError(t, held.(driver.Extender).Extend(ctx, ttl))
			_, left, _, err := process.Look(server.Addr(), name)
			require.NoError(t, err)
			require.InEpsilon(t, ttl, left, 0.1)

			require.NoError(t, held.Release(ctx))
			_, err = locker.(driver.Waiter).Acquire(ctx, name, ttl)
			require.NoError(t, err)
			require.Error(t, held.(driver.Extender).Extend(ctx, ttl))
		})
	}
}
