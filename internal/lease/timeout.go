package lease

import "time"

// DefaultNodeTimeout is the default of redlock.Options.NodeTimeout.
const DefaultNodeTimeout = 50 * time.Millisecond

const (
	// onlyNodeTimeout is the longest that a client's only node may take by default. A short timeout
	// lets a call proceed with the other nodes, but this client has no others.
	onlyNodeTimeout = time.Second

	// timeoutsPerTTL limits the share of the TTL that a slow reply may use up.
	timeoutsPerTTL = 8

	// recoveryTime is the end of a lock's window that is reserved for replacing a dead connection.
	// The transport closes a silent connection 500 ms after a timeout, and must then reconnect.
	recoveryTime = time.Second
)

// A Timeout says how long a node may take to reply. Its two values differ only for a client with one
// node and no explicit NodeTimeout.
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
		return Timeout{Node: DefaultNodeTimeout, Reply: onlyNodeTimeout}
	default:
		return Timeout{Node: DefaultNodeTimeout, Reply: DefaultNodeTimeout}
	}
}

// ForLock returns the timeout for the commands of a lock. It does not exceed the timeout of a
// renewal at the default interval, so a node that grants the lock in time can also renew it in time.
func (t Timeout) ForLock(terms Terms) time.Duration {
	t.Reply = min(t.Reply, terms.TTL/timeoutsPerTTL)
	return t.ForExtension(terms.Window() - terms.Interval())
}

// ForExtension returns the timeout for extending a lock that would be lost after left. A timeout
// above t.Node ends at least recoveryTime before that loss.
func (t Timeout) ForExtension(left time.Duration) time.Duration {
	return max(t.Node, min(t.Reply, left-recoveryTime))
}
