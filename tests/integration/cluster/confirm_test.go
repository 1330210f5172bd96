package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// These tests follow the rules Confirm and Grace in docs/algorithm.md.

// stores reports whether s is up and has the key of lock.
func (s *server) stores(lock *redlock.Lock) bool {
	value, _ := s.Try("GET", lock.Name())
	return strings.HasPrefix(fmt.Sprint(value), lock.Token())
}

func TestAnEndedConnectionConfirmsOnlyTheLocksOfItsShard(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{}, c.url()+"&protocol=2") // otherwise the masters would report the deletes
	other := client.hold(c.nameIn(1, "job"))
	affected := client.hold(c.nameIn(0, "job"))

	// A confirmation would notice the loss of either key.
	c.masters[0].Do("DEL", affected.Name())
	c.masters[1].Do("DEL", other.Name())
	c.masters[0].Do("CLIENT", "KILL", "TYPE", "normal")
	waitUntil(t, "the lock on that shard ends", func() bool { return affected.Err() != nil })

	client.cycle(c.nameIn(1, "next"))
	assert.NoError(t, other.Err())
	assert.ErrorIs(t, affected.Err(), redlock.ErrLost)
}

func TestAMasterOfAClusterReportsEachLoss(t *testing.T) {
	t.Parallel()
	checkReportedLosses(t, startCluster(t, clusterConfig{}))
}

func checkReportedLosses(t *testing.T, c *testCluster) {
	client := openClient(t, redlock.Options{}, c.url())
	other := client.hold(c.nameIn(1, "other"))
	for name, lose := range fixture.ReportedLosses {
		lock := client.hold(c.nameIn(0, name))
		waitUntil(t, "the master tracks the key", func() bool { return c.masters[0].Process.Tracks(1) })

		began := time.Now()
		lose(c.masters[0].Server, lock.Name())
		waitUntil(t, "the holder notices the "+name, func() bool { return lock.Err() != nil })
		t.Logf("%s: %v", name, time.Since(began))
		assert.ErrorIs(t, lock.Err(), redlock.ErrLost, name)
		c.masters[0].Do("FLUSHALL") // a server keeps tracking the absent key of a lost lock
	}
	assert.NoError(t, other.Release(t.Context()))
}

func TestTheTrackingFollowsAMigratedKey(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	lock := openClient(t, redlock.Options{}, c.url()).hold(c.nameIn(0, "job"))
	waitUntil(t, "the master tracks the key", func() bool { return c.masters[0].Process.Tracks(1) })

	migration := c.beginMigration(lock.Name(), c.masters[0], c.masters[1])
	migration.move(lock.Name())
	migration.finish()
	waitUntil(t, "the new master tracks the key", func() bool { return c.masters[1].Process.Tracks(1) })
	require.NoError(t, lock.Err())

	c.masters[1].Do("DEL", lock.Name())
	waitUntil(t, "the holder notices the delete", func() bool { return lock.Err() != nil })
}

func TestALockOnThreeClustersSurvivesARollingRestartOfItsMasters(t *testing.T) {
	t.Parallel()
	clusters := startClusters(t, clusterConfig{}, clusterConfig{masters: 1}, clusterConfig{masters: 1})
	var repairs atomic.Int64
	trace := &redlock.Trace{Repaired: func(context.Context, redlock.RepairedInfo) { repairs.Add(1) }}
	client := openClient(t, redlock.Options{Trace: trace}, clusters[0].url(), clusters[1].url(), clusters[2].url())
	lock := client.hold(clusters[0].nameIn(0, "job"))

	for _, c := range clusters {
		waitUntil(t, "the master has the key", func() bool { return c.masters[0].stores(lock) })
		before := repairs.Load() // a master that has missed the acquisition is repaired too
		c.masters[0].Down()
		c.masters[0].Up() // without persistence
		waitUntil(t, "the holder has repaired the master", func() bool { return repairs.Load() > before && c.masters[0].stores(lock) })
		require.NoError(t, lock.Extend(t.Context(), longTTL)) // confirms the repair before the next restart
	}
	assert.NoError(t, lock.Release(t.Context()))
}

func TestAWaiterHoldsBackAfterTheMasterOfItsShardWasDown(t *testing.T) {
	t.Parallel()
	const margin = 3 * time.Second // longer than a restarted master refuses commands
	c := startCluster(t, clusterConfig{})
	lock := openClient(t, redlock.Options{}, c.url()).hold(c.nameIn(0, "job"))

	waiter := openClient(t, redlock.Options{StopMargin: margin}, c.url())
	acquired := make(chan error, 1)
	go func() {
		_, err := waiter.Acquire(t.Context(), lock.Name(), longTTL)
		acquired <- err
	}()
	waitUntil(t, "the waiter is in the queue", func() bool { return c.masters[0].Do("EXISTS", cluster.QueueKey(lock.Name())) == int64(1) })

	c.masters[0].Down()
	waitUntil(t, "the waiter has been refused", func() bool { return strings.Contains(fmt.Sprint(waiter.Health()[0].Err), "refused") })
	restarted := time.Now()
	c.masters[0].Up()

	require.NoError(t, <-acquired)
	assert.Greater(t, time.Since(restarted), time.Second+margin)
	waitUntil(t, "the holder learns of the loss", func() bool { return lock.Err() != nil })
}
