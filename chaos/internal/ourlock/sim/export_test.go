package sim

import (
	"testing"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/redis/disconnect"
	"github.com/quorumlock/redlock/node"
)

// RunWithoutReports is like Run, but no client is told that a connection has ended or a key has changed, as
// with custom nodes. It sets none of the backend's header fields.
func RunWithoutReports(t *testing.T, p *plan.Plan, seed uint64) *history.History {
	return run(t, p, seed, func(s cluster.Setup) (cluster.Cluster, error) {
		c := New(s)
		c.refusesTracking = true
		return unreported{c}, nil
	})
}

type unreported struct{ *Cluster }

func (c unreported) Client(client int) ([]node.Node, clock.Clock) {
	nodes, own := c.Cluster.Client(client)
	for _, n := range nodes {
		if l, ok := n.(*link); ok { // a Reporter keeps the first listener that it sees
			l.disconnects.Observe(&node.Request{To: discard{}})
		}
	}
	return nodes, own
}

// discard is a disconnect.Listener that ignores every report.
type discard struct{ node.Receiver }

func (discard) DisconnectHandler(int) disconnect.Handler { return func(func(string) bool) {} }
