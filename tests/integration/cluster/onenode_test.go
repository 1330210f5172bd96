package cluster_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// openDefault returns a client with default options whose only node is c. It has used the first shard.
func openDefault(t *testing.T, c *testCluster) *redlock.Client {
	t.Helper()
	client, err := redlock.Open([]string{c.url()}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	_, err = client.Look(t.Context(), c.nameIn(0, "warm-up"))
	require.NoError(t, err)
	return client
}

func TestSoakDefaultClientsFollowAFailoverOfTheirOnlyCluster(t *testing.T) {
	soak.Only(t)
	const ttl = 10 * time.Second
	for name, fault := range map[string]func(*testCluster){
		"planned": func(c *testCluster) { c.replicas[0].Do("CLUSTER", "FAILOVER") },
		"hung":    func(c *testCluster) { c.masters[0].Hang() },
		"killed":  func(c *testCluster) { c.masters[0].Down() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, clusterConfig{replicas: 1, args: []string{"--cluster-node-timeout", "1500"}})
			ctx, timing, promoted := t.Context(), soak.Begin(t), c.replicas[0]
			holder, idle, caller := openDefault(t, c), openDefault(t, c), openDefault(t, c)

			kept, err := holder.TryAcquire(ctx, c.nameIn(0, "kept"), ttl)
			require.NoError(timing, err)
			require.NoError(t, kept.KeepAlive(redlock.KeepAliveOptions{}))
			waitUntil(t, "the replica has the lock", func() bool { return promoted.Do("DBSIZE") == int64(1) })

			during := c.nameIn(0, "during")
			fault(c)
			expired := time.After(ttl)
			_, err = caller.TryAcquire(ctx, during, ttl)
			assert.NotErrorIs(t, err, redlock.ErrHeld)
			<-expired

			require.Equal(timing, "master", promoted.info("role"))
			assert.NoError(timing, kept.Err())
			assert.Contains(timing, promoted.Do("GET", kept.Name()), kept.Token())
			_, err = idle.TryAcquire(ctx, c.nameIn(0, "first"), 2*time.Second)
			assert.NoError(timing, err, "the idle client")
		})
	}
}

func TestSoakNoDefaultCallFailsDuringAPlannedFailoverOfTheOnlyCluster(t *testing.T) {
	soak.Only(t)
	const ttl = 2 * time.Second
	c := startCluster(t, clusterConfig{replicas: 1})
	client, name, promoted := openDefault(t, c), c.nameIn(0, "job"), c.replicas[0]
	ctx, timing := t.Context(), soak.Begin(t)
	cycleFor := func(d time.Duration) {
		for start := time.Now(); time.Since(start) < d; {
			lock, err := client.TryAcquire(ctx, name, ttl)
			require.NotErrorIs(t, err, redlock.ErrHeld)
			require.NoError(timing, err)
			require.NoError(timing, errors.Join(lock.Extend(ctx, ttl), lock.Release(ctx)))
		}
	}

	cycleFor(time.Second) // a master may delay its first writes to a new replica for this long
	promoted.Do("CLUSTER", "FAILOVER")
	cycleFor(2 * time.Second)
	assert.Equal(timing, "master", promoted.info("role"))
}
