package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

var (
	faults       = map[string]func(*server){"killed": (*server).Down, "stopped": (*server).Hang}
	faultyThenUp = []redlock.NodeState{redlock.NodeFaulty, redlock.NodeUp}
)

// startWithReplica starts n Clusters, of which only the first has a replica and several shards.
func startWithReplica(t *testing.T, n int, args ...string) (first *testCluster, urls []string) {
	configs := []clusterConfig{{replicas: 1, args: args}, {masters: 1}, {masters: 1}}
	clusters := startClusters(t, configs[:n]...)
	for _, c := range clusters {
		urls = append(urls, c.url())
	}
	return clusters[0], urls
}

// takeOver promotes the replica of the first shard, and waits until the other masters know that.
func (c *testCluster) takeOver() {
	c.replicas[0].Do("CLUSTER", "FAILOVER", "TAKEOVER")
	c.waitForPromotion()
}

func (c *testCluster) waitForPromotion() {
	key := c.nameIn(0, "probe")
	for _, master := range c.masters[1:] {
		waitUntil(c.t, "the masters redirect to the replica", func() bool { return master.redirects(key, c.replicas[0]) })
	}
}

// redirects reports whether s names owner as the master of key.
func (s *server) redirects(key string, owner *server) bool {
	_, err := s.Try("GET", key)
	return err != nil && strings.HasSuffix(err.Error(), owner.String())
}

func TestFailedMasterAffectsOnlyItsShardUntilTheFailover(t *testing.T) {
	t.Parallel()
	for fault, inject := range faults {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, clusterConfig{replicas: 1})
			client := openClient(t, redlock.Options{}, c.url())
			others := []string{c.nameIn(1, "job"), c.nameIn(2, "job")}
			client.cycle(append(others, c.nameIn(0, "job"))...)

			inject(c.masters[0])
			for range 3 {
				require.ErrorIs(t, client.try(c.nameIn(0, "job"), shortTimeout), redlock.ErrNoQuorum)
				client.cycle(others...)
			}
			health := client.Health()[0]
			assert.Equal(t, redlock.NodeFaulty, health.State)
			assert.ErrorContains(t, health.Err, "shard "+c.masters[0].String())

			c.takeOver()
			waitUntil(t, "the client notices the failover without using that shard", func() bool {
				client.cycle(others...)
				return len(client.states()) >= 2
			})
			client.cycle(c.nameIn(0, "next"))
			assert.Equal(t, faultyThenUp, client.states())

			c.masters[0].Down() // a hung server would delay the cleanup
		})
	}
}

func TestFirstCallOfAnIdleClientSucceedsAfterAFailover(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{replicas: 1})
	// The client's only seed will be killed.
	client := openClient(t, redlock.Options{}, clusterURL(c.masters[0]))
	client.cycle(c.nameIn(0, "before"))
	c.masters[0].Down()
	c.takeOver()
	client.cycle(c.nameIn(0, "after"))
}

func TestPromotingAStaleReplicaAdmitsASecondHolderOnOneClusterButNotOnThree(t *testing.T) {
	t.Parallel()
	for clusters, want := range map[int]error{1: nil, 3: redlock.ErrHeld} {
		t.Run(fmt.Sprint(clusters), func(t *testing.T) {
			t.Parallel()
			c, urls := startWithReplica(t, clusters)
			c.replicas[0].Do("CONFIG", "SET", "masterauth", "wrong")
			c.masters[0].Do("CLIENT", "KILL", "TYPE", "replica")
			name := c.nameIn(0, "job")
			first := openClient(t, redlock.Options{}, urls...).hold(name)
			for _, url := range urls {
				observer := openClient(t, redlock.Options{}, url)
				waitUntil(t, "every Cluster has the key", func() bool {
					owner, _ := observer.Leader(t.Context(), name)
					return owner != ""
				})
			}

			c.masters[0].Down()
			c.takeOver()
			assert.ErrorIs(t, openClient(t, redlock.Options{}, urls...).try(name), want)
			if clusters == 1 {
				waitUntil(t, "the first holder learns of the loss", func() bool { return first.Err() != nil })
			} else {
				waitUntil(t, "the first holder repairs the new master", func() bool { return c.replicas[0].stores(first) })
			}
		})
	}
}

func TestShardAtMaxmemoryMakesTheNodeFaultyWithoutFlapping(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{}, c.url())
	full, other := c.nameIn(0, "job"), c.nameIn(1, "job")
	c.masters[0].Do("CONFIG", "SET", "maxmemory", 1)
	for range 3 {
		require.ErrorContains(t, client.try(full), "OOM")
		// These successes would mark a standalone node as recovered.
		client.cycle(slices.Repeat([]string{other}, 10)...)
	}
	assert.Equal(t, []redlock.NodeState{redlock.NodeFaulty}, client.states())
	assert.ErrorContains(t, client.Health()[0].Err, "shard "+c.masters[0].String())

	c.masters[0].Do("CONFIG", "SET", "maxmemory", 0)
	client.cycle(full)
	waitUntil(t, "the recovery is reported", func() bool { return len(client.states()) >= 2 })
	assert.Equal(t, faultyThenUp, client.states())
}

func TestDeadClusterIsDownAndNotReadyUntilItReturns(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	n := openNode(t, c)
	client, err := redlock.NewFrom([]node.Node{n}, &redlock.Options{NodeTimeout: time.Second, ConnectTimeout: time.Second})
	require.NoError(t, err)
	defer client.Close()
	isUp := func() bool { return client.Ping(t.Context()) == nil && client.Health()[0].State == redlock.NodeUp }
	waitUntil(t, "the node is up", isUp)

	for _, master := range c.masters {
		master.Down()
	}
	waitUntil(t, "the node is down", func() bool {
		require.ErrorIs(t, client.Ping(t.Context()), redlock.ErrNoQuorum)
		return client.Health()[0].State == redlock.NodeDown
	})
	assert.False(t, n.Ready())

	for _, master := range c.masters {
		master.Up()
	}
	waitUntil(t, "the node is up again", isUp)
	assert.True(t, n.Ready())
}

func TestNewClientSkipsAFailedFirstSeed(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	for i, inject := range []func(){c.masters[0].Hang, c.masters[0].Down} {
		inject()
		// Connecting waits up to the client's NodeTimeout for a hung master, so keep that timeout
		// short, and give only the acquisition a long timeout.
		client := openClient(t, redlock.Options{NodeTimeout: time.Second, ConnectTimeout: fixture.Timeout}, c.url())
		client.hold(c.nameIn(1, fmt.Sprint("job", i)), func(o *redlock.Options) { o.NodeTimeout = fixture.Timeout })
	}
}
