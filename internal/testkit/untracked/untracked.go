// Package untracked hides a node's key tracking, for tests of a loss that the holder does not notice. The
// client sees such a node as it sees a Redis server over RESP2.
package untracked

import (
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Conn is like [redlocktest.Node.Conn], but the connection reports no change to a key.
func Conn(n *redlocktest.Node) node.UptimeReporter {
	return conn{n.Conn().(node.UptimeReporter)}
}

// Conns returns a new [Conn] to each node.
func Conns(nodes []*redlocktest.Node) []node.Node {
	conns := make([]node.Node, len(nodes))
	for i, n := range nodes {
		conns[i] = Conn(n)
	}
	return conns
}

// A conn has no Track method, because it embeds only an interface.
type conn struct{ node.UptimeReporter }

// Send replaces a request that would start a watch with a copy that does not.
func (c conn) Send(r *node.Request) {
	if _, ok := tracking.WatchOf(r); !ok {
		c.UptimeReporter.Send(r)
		return
	}
	if r.Begin() {
		c.UptimeReporter.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	}
}
