package redisnode_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/proto"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// otherCluster is the reply to CLUSTER SLOTS of another Cluster, whose only server has the address shardA.
func otherCluster() string { return slotMap("other", shardA) }

// strangers are the replies to CLUSTER SLOTS of servers that do not belong to the stub Cluster.
var strangers = map[string]func() string{
	"another Cluster":      otherCluster,
	"a standalone server":  func() string { return "-ERR This instance has cluster support disabled\r\n" },
	"a server that is new": func() string { return proto.Array() },
	"another product":      func() string { return "-ERR unknown command 'cluster'\r\n" },
}

// replaceMaster closes the connection to shardA, and gives that address to a server with another slot map.
func (c *stubCluster) replaceMaster(slots func() string) {
	p := c.peer(shardA)
	c.change(func() {
		c.impostors = map[string]func() string{shardA: slots}
		delete(c.peers, shardA)
	})
	_ = p.Close()
	synctest.Wait()
}

func (c *stubCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// requireVoteOf fails unless the next acquisition reaches the server at addr.
func (c *stubCluster) requireVoteOf(t *testing.T, addr string) {
	t.Helper()
	time.Sleep(2 * time.Second) // so that earlier failures and backoffs are over
	answer := c.acquire("job", "ours")
	time.Sleep(nodeTimeout / 2)
	require.NotNil(t, c.peer(addr))
	c.peer(addr).reply(replyOK)
	requireVote(t, node.VoteYes, answer)
}

// The master is also a seed, and the only master.
func TestAServerAtAMastersAddressGetsNoCommands(t *testing.T) {
	for name, slots := range strangers {
		t.Run(name, func(t *testing.T) {
			withStubCluster(t, func(t *testing.T, c *stubCluster) {
				c.replaceMaster(slots)
				waiter := c.send(node.Command{Op: node.OpQueue, Key: "job", Value: "ours", TTL: ttl})
				requireVote(t, node.VoteNotSent, waiter)
				err := requireVote(t, node.VoteNotSent, c.acquire("job", "ours")).Err
				assert.ErrorContains(t, err, "Cluster")
				assert.NotErrorIs(t, err, node.ErrConfig, "Acquire would stop waiting for the failover")

				c.change(func() { c.master = shardB })
				c.requireVoteOf(t, shardB)
				assert.Nil(t, c.peer(shardA))
				assert.False(t, c.subscribed)
			})
		})
	}
}

func TestARedirectionToAStrangerIsNotFollowed(t *testing.T) {
	for _, kind := range []string{"MOVED", "ASK"} {
		withStubCluster(t, func(t *testing.T, c *stubCluster) {
			c.change(func() { c.impostors = map[string]func() string{"c:1": otherCluster} })
			answer := c.acquire("job", "ours")
			c.peer(shardA).reply(redirection(kind, "c:1"))
			time.Sleep(time.Second)
			assert.NotEqual(t, node.VoteYes, (<-answer).Vote)
			assert.Nil(t, c.peer("c:1"))
		})
	}
}

func TestASeedChangesTheClusterOnlyWhenNoMemberIsLeft(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		// The replica is unreachable when it is first asked, and back when the seed has replied.
		c.change(func() { c.master, c.dead[shardB] = shardB, true })
		reads := 0
		c.replaceMaster(func() string {
			reads++
			c.dead[shardB] = reads < 2 // the first read is the handshake of a connection for commands
			return otherCluster()
		})
		c.requireVoteOf(t, shardB)
		assert.Nil(t, c.peer(shardA))

		c.change(func() { c.impostors[shardA] = otherCluster })
		c.kill(shardB, shardB)
		c.requireVoteOf(t, shardA)
	})
}

func TestANewNodeRefusesSeedsOfDifferentClusters(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		c.replaceMaster(otherCluster)
		for _, seeds := range [][]string{{shardA, shardB}, {shardB, shardA}} {
			assert.EqualError(t, c.open(t, seeds...).Connect(t.Context()), "the seeds a:1 and b:1 belong to different Clusters")
		}
		assert.Nil(t, c.peer(shardA))
	})
}

func TestAManagedEndpointMayChangeItsServerIDs(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		connections := 0
		endpoint := func() string {
			connections++
			return slotMap(fmt.Sprint(connections), shardA, shardB)
		}
		c.replaceMaster(endpoint)
		c.change(func() { c.impostors[shardB] = endpoint })
		c.requireVoteOf(t, shardA)
		assert.NoError(t, c.open(t, shardA, shardB).Connect(t.Context()))
	})
}

func TestAManagedEndpointWithoutAHostIsRecognizedAtATranslatedAddress(t *testing.T) {
	withStubCluster(t, func(t *testing.T, c *stubCluster) {
		connections := 0
		c.replaceMaster(func() string {
			connections++
			server := proto.Array(proto.String(""), proto.Int(1), proto.String(fmt.Sprint(connections)))
			return proto.Array(proto.Array(proto.Int(0), proto.Int(cluster.Slots-1), server))
		})
		address, err := redisnode.ClusterClientAddress(&redis.ClusterOptions{
			Addrs: []string{"alias:1"}, Dialer: c.dial,
			NewClient: func(opt *redis.Options) *redis.Client {
				opt.Addr = shardA
				return redis.NewClient(opt)
			},
		})
		require.NoError(t, err)

		n := redisnode.Open(address, redisnode.Settings{NodeTimeout: nodeTimeout, ConnectTimeout: connectTimeout})
		defer n.Close()
		assert.NoError(t, n.Connect(t.Context()))
	})
}
