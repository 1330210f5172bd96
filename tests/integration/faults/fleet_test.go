package faults_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
	"github.com/quorumlock/redlock/node"
)

// A fleet is a set of servers. Cells that share a fleet use different keys.
type fleet struct {
	servers   []*server
	others    map[int]*redlock.Client // by number of nodes: clients that no fault touches
	starting  chan struct{}           // limits how many cells connect at once
	tolerance tolerance
}

// A tolerance is the fixed imprecision of a fleet.
type tolerance struct {
	// scheduling is added to time limits. It is less than nodeTimeout, so that a
	// needless wait for a silent node still shows.
	scheduling time.Duration
	rounding   time.Duration // of a TTL
	clockRate  float64       // relative error of a server's clock

	// withdrawals exempts a node from meeting the fault if the other nodes decided an
	// attempt before its SET was sent. Without lockstep, that race is normal.
	withdrawals bool
}

// newFleet returns a fleet for cells with the given numbers of nodes.
func newFleet(t *testing.T, servers []*server, sizes ...int) *fleet {
	f := &fleet{servers: servers, others: map[int]*redlock.Client{}, starting: make(chan struct{}, 4)}
	for _, n := range sizes {
		f.others[n] = newOtherClient(t, servers[:n])
	}
	return f
}

// newOtherClient returns a client that is connected directly to every server.
func newOtherClient(t *testing.T, servers []*server) *redlock.Client {
	var nodes []node.Node
	for _, s := range servers {
		n, err := redlock.RedisNode(s.options(), &redlock.Options{ConnectTimeout: patience})
		require.NoError(t, err)
		require.NoError(t, n.Connect(t.Context()))
		nodes = append(nodes, n)
	}
	client, err := redlock.NewFrom(nodes, &redlock.Options{NodeTimeout: patience, ConnectTimeout: patience, Owner: "other"})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	return client
}

// A server is one master.
type server struct {
	options func() *redis.Options // reach it without faults
	direct  *redis.Client
	look    func(key string) (entry, error)

	// startProxy returns a new proxy for the server and options that reach the proxy.
	startProxy func(t *testing.T, seed uint64) (*proxy.Proxy, *redis.Options)
}

// connect creates the direct client.
func (s *server) connect(t *testing.T) {
	o := s.options()
	o.MaxRetries, o.ReadTimeout, o.PoolTimeout, o.Protocol, o.DisableIdentity = -1, hangGuard, hangGuard, 2, true
	o.PoolSize = 4
	s.direct = redis.NewClient(o)
	t.Cleanup(func() { require.NoError(t, s.direct.Close()) })
}

// An entry is a key as a server has it.
type entry struct {
	value string        // "": there is none
	ttl   time.Duration // not positive if the key is missing or never expires
}
