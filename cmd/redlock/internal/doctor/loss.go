package doctor

import (
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/internal/tools/cost"
)

const useLossGuard = "set -loss-guard (Options.LossGuard) on every client to the longest TTL, " +
	"plus the time for which an old master can accept writes after a failover"

// losesKeys reports whether m is known to evict keys, or to have a replica to fail over to.
func losesKeys(m *master) bool {
	evicts := m.has("maxmemory_policy") && m.facts["maxmemory_policy"] != "noeviction" && m.facts["maxmemory"] != "0"
	return evicts || m.number("connected_slaves") > 0
}

// loss gives advice for nodes that can lose keys. A loss guard does not downgrade the findings of
// the role and eviction checks, because it protects against only one such node at a time.
func loss(f *fleet, known []*master) []finding {
	x := finding{
		Level: note, Nodes: names(slices.DeleteFunc(slices.Clone(known), func(m *master) bool { return !losesKeys(m) })),
		Text: "one failover, or an eviction that the holder cannot repair, can admit a second holder",
	}
	const masks = " masks an eviction or failover on one node, but not on two within a TTL plus drift"
	switch n := f.size(); {
	case len(x.Nodes) == 0:
		return nil
	case n == 1:
		x.Fix = "If you cannot prevent that, use three or five nodes and " + useLossGuard + "."
	case n%2 == 0:
		x.Text = "the even node count" + masks
	case f.lossGuard > 0:
		x.Text = "the loss guard" + masks
	default:
		x.Fix = fmt.Sprintf("If you cannot prevent that, %s. With %d of %d nodes down, each lock is then delayed by that long.", useLossGuard, n-f.quorum(), n)
	}
	return []finding{x}
}

// delayed reports a fleet that has a quorum, but so few reachable nodes that the loss guard delays
// every lock.
func delayed(f *fleet, known []*master) []finding {
	n, up := f.size(), len(perNode(known))
	if f.lossGuard == 0 || up < f.quorum() || n-up <= cost.DownWithoutDelay(n) {
		return nil
	}
	return []finding{{Level: warn, Text: fmt.Sprintf("with %d of %d nodes reachable, the loss guard delays each lock by %v", up, n, cost.GuardWindow(f.lossGuard))}}
}
