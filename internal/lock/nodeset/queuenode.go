package nodeset

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/node"
)

// How long a node is not used for queueing after it failed to queue a request.
const (
	noQueueIfUnsupported = time.Minute // the node lacks a command or a permission
	noQueueAfterFailure  = time.Second
)

// QueueNode returns the index of the node on which to wait for key, or false if no node can
// queue. It ranks the nodes by rendezvous hashing, so clients with the same node names
// agree.
//
// The ranking must stay compatible with the previous release.
func (s *Set) QueueNode(key string) (best int, found bool) {
	seed := hash(key)
	rank := func(i int) uint64 { return mix(seed ^ s.Members[i].hash) }
	for i, m := range s.Members {
		if m.CanQueue(key) && (!found || rank(i) > rank(best)) {
			best, found = i, true
		}
	}
	return best, found
}

// CanQueue reports whether the node is believed to support OpQueue and OpSwap for key right now.
func (m *Member) CanQueue(key string) bool {
	until := m.noQueue(key).Load()
	return m.Responsive() && (until == 0 || int64(m.set.Now()) >= until)
}

// AvoidQueueing makes CanQueue return false for a while. err is the node's error, or nil.
func (m *Member) AvoidQueueing(key string, err error) {
	d := noQueueAfterFailure
	if errors.Is(err, node.ErrUnsupported) || errors.Is(err, node.ErrConfig) {
		d = noQueueIfUnsupported
	}
	if m.Responsive() { // otherwise it is avoided until it recovers
		m.noQueue(key).Store(int64(m.set.Now() + d))
	}
}

// noQueue returns the time until which key is not queued on the node. A failure in one slot of a
// sharded node says nothing about the other slots.
func (m *Member) noQueue(key string) *atomic.Int64 {
	if m.shards == nil {
		return &m.noQueueUntil[0]
	}
	return &m.noQueueUntil[cluster.Slot(key)]
}

// hash returns the FNV-1a hash of s. Unlike hash/fnv, it does not allocate.
func hash(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return h
}

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
