package lease

import (
	"cmp"
	"time"
)

// The defaults of redlock.Options.
const (
	DefaultNodeTimeout = 50 * time.Millisecond
	DefaultRetryFor    = 400 * time.Millisecond
)

// A client cannot go on without its only node, so it has longer defaults.
const (
	longTimeout  = 1500 * time.Millisecond
	longRetryFor = 3 * time.Second
)

// A Timeout says how long a call waits for the nodes.
type Timeout struct {
	Node     time.Duration // redlock.Options.NodeTimeout; paces the attempts, and is the shortest timeout
	Reply    time.Duration // the timeout of a request, unless its lock has little time left
	RetryFor time.Duration // redlock.Options.RetryFor; there are no retries unless it is positive
}

// NewTimeout returns the timeout for a number of nodes. nodeTimeout and retryFor are the options of
// the same names, so 0 selects a default.
func NewTimeout(nodeTimeout, retryFor time.Duration, nodes int) Timeout {
	t := Timeout{Node: cmp.Or(nodeTimeout, DefaultNodeTimeout), RetryFor: DefaultRetryFor}
	t.Reply = t.Node
	if nodes == 1 {
		t.Reply, t.RetryFor = cmp.Or(nodeTimeout, longTimeout), longRetryFor
	}
	t.RetryFor = cmp.Or(retryFor, t.RetryFor)
	return t
}

// IsLong reports whether t has the long default timeout of a client's only node. Otherwise every
// request has the timeout t.Node.
func (t Timeout) IsLong() bool { return t.Reply > t.Node }

// Longest returns t with the greatest Reply that a slow node can get.
func (t Timeout) Longest() Timeout {
	if t.IsLong() {
		t.Reply = 2 * longTimeout
	}
	return t
}

// Within returns the timeout for a reply that is useless after left.
func (t Timeout) Within(left time.Duration) time.Duration { return max(t.Node, min(t.Reply, left)) }

// ForLock returns the timeout for acquiring a lock.
func (t Timeout) ForLock(terms Terms) time.Duration { return t.Within(terms.Window()) }

// ForLatency returns t.Reply, or more if that is too short for the latency of the node's latest reply.
func (t Timeout) ForLatency(latency time.Duration) time.Duration {
	return max(t.Reply, t.Longest().Within(latency+latency/2))
}

// Usual returns the time within which a healthy node replies, given the latency of its latest reply.
func (t Timeout) Usual(latency time.Duration) time.Duration {
	return t.Longest().Within(latency + t.Node)
}

// BeforeRetry returns the timeout for a request that must succeed within left. It leaves a third of
// that time for a retry on a new connection, unless the node's latency requires a longer timeout.
func (t Timeout) BeforeRetry(left, latency time.Duration) time.Duration {
	return min(t.Within(left), max(left-left/3, t.Usual(latency)))
}
