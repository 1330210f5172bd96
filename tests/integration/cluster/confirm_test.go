package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/cluster"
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
	client := openClient(t, redlock.Options{}, c.url())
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

func TestALockOnThreeClustersSurvivesARollingRestartOfItsMasters(t *testing.T) {
	t.Parallel()
	clusters := startClusters(t, clusterConfig{}, clusterConfig{masters: 1}, clusterConfig{masters: 1})
	client := openClient(t, redlock.Options{}, clusters[0].url(), clusters[1].url(), clusters[2].url())
	lock := client.hold(clusters[0].nameIn(0, "job"))

	for _, c := range clusters {
		c.masters[0].Down()
		c.masters[0].Up() // without persistence
		waitUntil(t, "the master has the key again", func() bool { return c.masters[0].stores(lock) })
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
