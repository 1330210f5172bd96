// Package redisnodetest creates Redis nodes outside a client, for the tests, benchmarks and chaos
// backends that wrap a node or send it requests directly.
//
// A client cannot configure a node through a wrapper. If a wrapped node is the only node of a client
// without a NodeTimeout, call [redisnode.SetPatient] before wrapping it.
package redisnodetest

import (
	"cmp"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// New returns the node that redlock.New creates for opt with the default options. It does no I/O.
func New(opt *redis.Options) node.Node { return NewWith(opt, redisnode.Settings{}) }

// NewWith is like [New], but the fields of s that are not zero replace the defaults.
func NewWith(opt *redis.Options, s redisnode.Settings) node.Node {
	return redisnode.New(opt, withDefaults(s))
}

// NewCluster is like [New], for a whole Cluster and the given node timeout. It fails if opt lacks
// valid seeds.
func NewCluster(opt *redis.ClusterOptions, nodeTimeout time.Duration) (node.Node, error) {
	address, err := nodelist.ClusterAddress(opt)
	if err != nil {
		return nil, err
	}
	return redisnode.NewCluster(address, withDefaults(redisnode.Settings{NodeTimeout: nodeTimeout})), nil
}

// withDefaults fills in the defaults of redlock.Options.
func withDefaults(s redisnode.Settings) redisnode.Settings {
	s.NodeTimeout = cmp.Or(s.NodeTimeout, lease.DefaultNodeTimeout)
	s.ConnectTimeout = cmp.Or(s.ConnectTimeout, max(redisnode.DefaultConnectTimeout, s.NodeTimeout))
	s.TCPKeepAlive = cmp.Or(s.TCPKeepAlive, redisnode.DefaultKeepAlive)
	return s
}
