package redisnode

import (
	"fmt"
	"sync"

	"github.com/quorumlock/redlock/internal/cluster"
	"github.com/quorumlock/redlock/node"
)

// siblings are the nodes of one client. A Cluster compares each slot map with them before it uses
// the map, so that one Cluster never has two votes.
type siblings struct {
	mu    sync.Mutex // held from the comparison until the map is in use
	nodes []node.Node
}

// Distinguish makes each Cluster among a client's nodes refuse to vote if it shares a server with
// another of those nodes. It reports whether any node is a Cluster.
func Distinguish(nodes []node.Node) (found bool) {
	shared := &siblings{nodes: nodes}
	for _, n := range nodes {
		if c, ok := n.(*Cluster); ok {
			c.mu.Lock()
			c.siblings, found = shared, true
			c.routeLocked(&view{}) // discard any slot map that was loaded without this check
			c.mu.Unlock()
		}
	}
	return found
}

// checkLocked returns an error if a node other than c uses a server in slots.
func (s *siblings) checkLocked(c *Cluster, slots cluster.Map) error {
	for _, n := range s.nodes {
		other, isCluster := n.(*Cluster)
		switch {
		case isCluster && other != c && slots.Overlaps(other.view.Load().slots):
			go other.recheck() // the server may have left that Cluster
		case !isCluster && slots.Servers()[n.String()] != "":
		default:
			continue
		}
		return node.ConfigError(fmt.Errorf("same Cluster as %s: list it once, with addr= for more seeds", n))
	}
	return nil
}
