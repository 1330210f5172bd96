package upgrade

import (
	"context"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/port"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

const (
	hangTimeout  = time.Minute
	pollInterval = 5 * time.Millisecond
	keyPrefix    = "app:" // as in testdata/client
)

// A cluster is three standalone Redis servers, or the only master of a Redis Cluster.
type cluster struct {
	t     *testing.T
	urls  []string
	nodes []*redis.Client

	isRedisCluster bool
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for _, server := range process.Nodes(t, 3, process.Config{}) {
		c.urls = append(c.urls, "redis://"+server.Addr())
		c.nodes = append(c.nodes, connect(t, server))
	}
	return c
}

// startRedisCluster starts a Redis Cluster with one master, which is enough for clients to use the
// Cluster key names. A new master rejects writes for 2 s, so reset waits for it only when needed.
func startRedisCluster(t *testing.T) *cluster {
	t.Helper()
	bus, err := port.Reserve(0)
	require.NoError(t, err)
	t.Cleanup(bus.Release)
	server := process.Nodes(t, 1, process.Config{Args: []string{
		"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus.Number()), "--cluster-announce-ip", "127.0.0.1",
	}})[0]
	node := connect(t, server)
	require.NoError(t, node.Do(t.Context(), "CLUSTER", "ADDSLOTSRANGE", 0, 16383).Err())
	url := "redis://" + server.Addr() + "?cluster=true"
	return &cluster{t: t, urls: []string{url}, nodes: []*redis.Client{node}, isRedisCluster: true}
}

func connect(t *testing.T, server *process.Server) *redis.Client {
	node := redis.NewClient(&redis.Options{Addr: server.Addr(), Protocol: 2, DialTimeout: hangTimeout, ReadTimeout: hangTimeout})
	t.Cleanup(func() { assert.NoError(t, node.Close()) })
	return node
}

// reset returns the cluster for the subtest t, without the connections and keys of earlier subtests.
func (c *cluster) reset(t *testing.T) *cluster {
	t.Helper()
	if c.isRedisCluster {
		require.Eventually(t, func() bool {
			return strings.Contains(c.nodes[0].ClusterInfo(t.Context()).Val(), "cluster_state:ok")
		}, hangTimeout, pollInterval, "the Redis Cluster is not ready")
	}
	for _, node := range c.nodes {
		for _, kind := range []string{"normal", "pubsub"} {
			require.NoError(t, node.ClientKillByFilter(t.Context(), "TYPE", kind).Err())
		}
		require.NoError(t, node.FlushAll(t.Context()).Err())
	}
	return &cluster{t: t, urls: c.urls, nodes: c.nodes, isRedisCluster: c.isRedisCluster}
}

// awaitOwner waits until exactly count nodes store the named lock for owner. Client
// calls return at a quorum, so the last node may lag.
func (c *cluster) awaitOwner(name, owner string, count int) {
	c.t.Helper()
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		found := 0
		for _, node := range c.nodes {
			if strings.HasSuffix(node.Get(c.t.Context(), keyPrefix+name).Val(), "/"+owner) {
				found++
			}
		}
		assert.Equal(t, count, found, "nodes that store %s for %s", name, owner)
	}, hangTimeout, pollInterval)
}

// awaitQueue waits until one node has the given number of waiters for the named lock. It returns
// that node and its queue entries.
func (c *cluster) awaitQueue(name string, length int) (node *redis.Client, entries []string) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		for _, node = range c.nodes {
			entries = node.ZRange(c.t.Context(), c.queueKey(name), 0, -1).Val()
			if len(entries) == length {
				return true
			}
		}
		return false
	}, hangTimeout, pollInterval, "no node has a queue of %d waiters", length)
	return node, entries
}

// queueKey returns the key of the named lock's queue. On a Redis Cluster, it looks the key up,
// so that the test does not share the library's computation of the suffix.
func (c *cluster) queueKey(name string) string {
	key := keyPrefix + name + " (waiting)"
	if c.isRedisCluster {
		if found := c.nodes[0].Keys(c.t.Context(), key+":??????").Val(); len(found) > 0 {
			return found[0]
		}
	}
	return key
}

// runCLI runs a subcommand of v's redlock program, checks its exit status and returns
// its output.
func (c *cluster) runCLI(v version, wantStatus int, subcommand string, args ...string) string {
	c.t.Helper()
	return c.run(wantStatus, c.commandLine(v, subcommand, args...))
}

// run runs a command line, checks its exit status and returns its output.
func (c *cluster) run(wantStatus int, line []string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), hangTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	output, err := cmd.CombinedOutput()
	require.Equal(c.t, wantStatus, cmd.ProcessState.ExitCode(), "%v: %s", err, output)
	return string(output)
}

// runUntilOwner starts a command line, and kills it once every node stores the lock "job" for owner.
func (c *cluster) runUntilOwner(line []string, owner string) {
	c.t.Helper()
	child, err := process.StartChild(exec.Command(line[0], line[1:]...))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { assert.NoError(c.t, child.Kill()) })

	c.awaitOwner("job", owner, len(c.nodes))
	require.NoError(c.t, child.Kill())
}

// commandLine returns the arguments for a subcommand of version v.
func (c *cluster) commandLine(v version, subcommand string, args ...string) []string {
	if subcommand == "run" || subcommand == "once" {
		args = append([]string{"-ttl", "1h"}, args...)
	}
	return append([]string{
		v.cli, subcommand, "-v", "-nodes", strings.Join(c.urls, ","), "-prefix", keyPrefix, "-owner", v.name,
		"-node-timeout", "30s", "-connect-timeout", "30s",
	}, args...)
}

// goOnceLine returns the arguments for testdata/once of version v.
func (c *cluster) goOnceLine(v version, args ...string) []string {
	return append([]string{v.once, "-nodes", strings.Join(c.urls, ","), "-owner", v.name}, args...)
}
