package redis_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/wait"
)

// A holderKind describes the holders in a planned failover, and counts their lost locks.
type holderKind struct {
	ttl  time.Duration
	busy bool // each client also makes other calls

	lost, lostByLoop atomic.Int64
}

// Each holder has its own client. It is compared with a go-redis loop that renews at the same times.
func TestSoakAPlannedSentinelFailoverLosesNoMoreLocksThanAPlainLoop(t *testing.T) {
	soak.Only(t)
	const holdersPerKind = 10
	var kinds []*holderKind
	for ttl := 2 * time.Second; ttl <= 8*time.Second; ttl += time.Second {
		kinds = append(kinds, &holderKind{ttl: ttl}, &holderKind{ttl: ttl, busy: true})
	}

	g := sentinel.Start(t, process.Config{})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var holders sync.WaitGroup
	for k, kind := range kinds {
		for i := range holdersPerKind {
			name := fmt.Sprint("job-", k, "-", i)
			client := fromClients(t, nil, failoverClient(t, g.Options()))
			plain := failoverClient(t, g.Options())
			require.NoError(t, client.Connect(ctx))
			require.NoError(t, plain.Ping(ctx).Err())

			holders.Go(func() {
				time.Sleep(kind.ttl / 3 * time.Duration(i) / holdersPerKind) // spreads the renewals evenly
				holders.Go(func() { kind.hold(ctx, t, client, name) })
				kind.holdWithLoop(ctx, t, plain, "plain-"+name)
			})
		}
	}

	time.Sleep(4 * time.Second)
	g.Failover()
	time.Sleep(9 * time.Second) // longer than every TTL
	stop()
	holders.Wait()

	var excess int64
	for _, kind := range kinds {
		t.Logf("TTL %v, busy %t: lost %d, and the loop %d", kind.ttl, kind.busy, kind.lost.Load(), kind.lostByLoop.Load())
		excess += kind.lost.Load() - kind.lostByLoop.Load()
	}
	assert.LessOrEqual(t, float64(excess), 0.05*float64(holdersPerKind*len(kinds)))
}

// hold keeps a lock alive until ctx ends.
func (k *holderKind) hold(ctx context.Context, t *testing.T, client *redlock.Client, name string) {
	err := client.Do(t.Context(), name, k.ttl, func(context.Context, *redlock.Lock) error {
		for wait.For(ctx, 50*time.Millisecond) == nil {
			if k.busy {
				_ = client.Ping(ctx) // only the traffic matters
			}
		}
		return nil
	})
	if err != nil {
		assert.ErrorIs(t, err, redlock.ErrLost)
		k.lost.Add(1)
	}
}

// holdWithLoop keeps a key alive with PEXPIRE until ctx ends.
func (k *holderKind) holdWithLoop(ctx context.Context, t *testing.T, client *redis.Client, key string) {
	assert.NoError(t, client.Set(ctx, key, "held", k.ttl).Err())
	for wait.For(ctx, k.ttl/3) == nil {
		if exists, err := client.PExpire(ctx, key, k.ttl).Result(); err == nil && !exists {
			k.lostByLoop.Add(1)
			return
		}
	}
}
