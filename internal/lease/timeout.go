package lease

import (
	"time"

	"github.com/quorumlock/redlock/internal/onenode"
)

// DefaultNodeTimeout is the default of redlock.Options.NodeTimeout.
const DefaultNodeTimeout = 50 * time.Millisecond

// A Timeout says how long a node may take to reply. Its two values differ only under the rule of
// package onenode.
type Timeout struct {
	Node  time.Duration // redlock.Options.NodeTimeout; paces retries, and is the shortest timeout
	Reply time.Duration // for reads, records and cleanup; the longest timeout
}

// NewTimeout returns the timeout for a number of nodes. explicit is the NodeTimeout that the user has
// set, or 0.
func NewTimeout(explicit time.Duration, nodes int) Timeout {
	switch {
	case explicit != 0:
		return Timeout{Node: explicit, Reply: explicit}
	case nodes == 1:
		return Timeout{Node: DefaultNodeTimeout, Reply: onenode.MaxWait}
	default:
		return Timeout{Node: DefaultNodeTimeout, Reply: DefaultNodeTimeout}
	}
}

// OneNodeRule reports whether the rule of package onenode applies.
func (t Timeout) OneNodeRule() bool { return t.Reply > t.Node }

// Within returns the timeout for a reply that is useless after left.
func (t Timeout) Within(left time.Duration) time.Duration { return max(t.Node, min(t.Reply, left)) }

// ForLock returns the timeout for acquiring a lock.
func (t Timeout) ForLock(terms Terms) time.Duration { return t.Within(terms.Window()) }

// Usual returns the time within which a healthy node replies, given the latency of its latest reply.
func (t Timeout) Usual(latency time.Duration) time.Duration { return t.Within(latency + t.Node) }

// ForRenewal returns the timeout for one automatic extension of a lock that would be lost after left.
// It leaves a third of that time for a retry, which may reach a new master, unless the node's latency
// requires a longer timeout.
func (t Timeout) ForRenewal(left, latency time.Duration) time.Duration {
	return min(t.Within(left), max(left-left/3, t.Usual(latency)))
}
