package redis_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// The lock client has its own connections, so it never waits for the application's pool.
func TestLocksWorkWhileTheCallersPoolIsExhausted(t *testing.T) {
	t.Parallel()
	onLayers(t, testExhaustedCallerPool, functional)
}

func TestSoakLocksWorkWhileTheCallersPoolIsExhausted(t *testing.T) {
	soak.Only(t)
	onLayers(t, testExhaustedCallerPool, realTime)
}

func testExhaustedCallerPool(t *testing.T, l layer) {
	masters := l.start(t, 3)
	opts := make([]*redis.Options, len(masters))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for i, m := range masters {
		o := m.Options()
		o.PoolSize, o.MaxActiveConns, o.MinIdleConns = 1, 1, 1
		o.PoolTimeout = time.Hour
		app := redis.NewClient(o)
		defer app.Close()
		go app.BLPop(ctx, 0, "never")
		eventually(t, bound, "the only connection is taken", func() bool {
			return app.PoolStats().TotalConns == 1 && app.PoolStats().IdleConns == 0
		})
		opts[i] = app.Options()
	}
	client := newClient(t, opts, l.quick())
	var late atomic.Int64
	for range 20 {
		took := l.within(2*nodeTimeout, "acquire and release", func() {
			lock := acquire(l.timing, client, "job", time.Minute)
			require.NoError(l.timing, lock.Release(context.Background()))
		})
		if took > l.timeout(nodeTimeout) {
			late.Add(1)
		}
	}
	assert.Less(l.timing, late.Load(), int64(10))
}
