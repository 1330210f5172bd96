package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestNoIdleClientUsesTheFormerMasterAfterAPlannedFailover(t *testing.T) {
	t.Parallel()
	for mode, command := range map[string][]any{
		"default":  {"CLUSTER", "FAILOVER"},
		"force":    {"CLUSTER", "FAILOVER", "FORCE"},
		"takeover": {"CLUSTER", "FAILOVER", "TAKEOVER"},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			c := startCluster(t, clusterConfig{masters: 1, replicas: 1})
			former, promoted := c.masters[0], c.replicas[0]

			// Each call gets its own client, because one redirection reloads the whole slot map.
			connect := func() *testClient {
				client := openClient(t, redlock.Options{}, c.url())
				client.cycle("warm-up")
				return client
			}
			locker, reader, scheduler := connect(), connect(), connect()
			extended := connect().hold("extended")
			released := connect().hold("released")
			awaited := connect().hold("awaited")
			await := enqueue(t, connect().Client, "", "awaited", former)
			waitUntil(t, "the replica has the locks", func() bool {
				return promoted.info("master_repl_offset") == former.info("master_repl_offset")
			})

			// The former master cannot replicate, so any reply from its data would be stale.
			former.Do("CONFIG", "SET", "masterauth", "wrong")
			waitUntil(t, "the replica is promoted", func() bool {
				_, _ = promoted.Try(command...) // repeated, because Redis abandons a failover after 5 s
				return fixture.Poll(5*time.Second, func() bool { return promoted.info("role") == "master" })
			})
			waitUntil(t, "the servers agree", func() bool {
				return former.redirects("job", promoted) && strings.Contains(promoted.text("CLUSTER", "INFO"), "cluster_state:ok")
			})
			fresh := connect()
			fresh.hold("taken")

			assert.ErrorIs(t, locker.try("taken"), redlock.ErrHeld)
			seen, err := reader.Look(ctx, "taken")
			require.NoError(t, err)
			assert.Len(t, seen.Holdings, 1)

			require.NoError(t, extended.Extend(ctx, 2*longTTL))
			assert.Greater(t, promoted.Do("PTTL", "extended"), longTTL.Milliseconds())
			require.NoError(t, released.Release(ctx))
			assert.Nil(t, promoted.Do("GET", "released"))

			runs := map[int64]int{} // by period, in case midnight passes
			for _, client := range []*testClient{fresh, scheduler} {
				job, err := once.New(client.Client, "job", once.Day, nil)
				require.NoError(t, err)
				require.NoError(t, job.Do(ctx, func(_ context.Context, period once.Period, _ *redlock.Lock) error {
					runs[period.Start.Unix()]++
					assert.Equal(t, 1, runs[period.Start.Unix()])
					return nil
				}))
			}

			start := time.Now()
			require.NoError(t, awaited.Release(ctx))
			lock := await()
			t.Log("the waiter got the lock after", time.Since(start))
			assert.Contains(t, promoted.Do("GET", "awaited"), lock.Token())
		})
	}
}
