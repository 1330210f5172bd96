package universal_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestSoakDefaultClientsFollowAFailoverOfTheirOnlyGroup(t *testing.T) {
	soak.Only(t)
	const ttl = 6 * time.Second
	for name, fault := range map[string]func(*process.Server) error{
		"planned": func(*process.Server) error { return nil },
		"hung":    (*process.Server).Pause,
		"killed":  (*process.Server).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			forEachSentinelKind(t, func(t *testing.T, g *sentinel.Group, kind clientKind) {
				ctx, timing := t.Context(), soak.Begin(t)
				connect := func() *redlock.Client {
					rdb := kind.open(g, 0)
					t.Cleanup(func() { rdb.Close() })
					client, err := redlock.NewFromUniversal([]redis.UniversalClient{rdb}, nil)
					require.NoError(t, err)
					t.Cleanup(func() { client.Close() })
					require.NoError(timing, client.Ping(ctx))
					return client
				}
				holder, idle, caller := connect(), connect(), connect()
				promoted := fixture.Direct(&redis.Options{Addr: g.Replica.Addr()})
				defer promoted.Close()

				kept, err := holder.TryAcquire(ctx, "kept", ttl)
				require.NoError(timing, err)
				require.NoError(t, kept.KeepAlive(redlock.KeepAliveOptions{}))
				require.True(t, fixture.Poll(fixture.Timeout, func() bool { return promoted.Exists(ctx, "kept").Val() == 1 }))

				require.NoError(t, fault(g.Master))
				expired := time.After(ttl)
				during := make(chan error, 1)
				go func() {
					_, err := caller.TryAcquire(ctx, "during", ttl)
					during <- err
				}()
				time.Sleep(time.Second) // stands for down-after-milliseconds
				g.Failover()
				assert.NotErrorIs(t, <-during, redlock.ErrHeld)
				<-expired

				assert.NoError(timing, kept.Err())
				assert.Contains(timing, promoted.Get(ctx, "kept").Val(), kept.Token())
				first, err := idle.TryAcquire(ctx, "first", 2*time.Second)
				require.NoError(timing, err, "the idle client")
				assert.Contains(timing, promoted.Get(ctx, "first").Val(), first.Token())
			})
		})
	}
}
