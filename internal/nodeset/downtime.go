package nodeset

import (
	"sync"
	"sync/atomic"
	"time"
)

// repairTime is how long a holder may need to repair a node that has come back. If the next node goes
// down sooner, both may lack the key, as if they had been down together.
const repairTime = 250 * time.Millisecond

// downtimes records when the nodes have been unreachable, and finds the outages of a majority. A
// connection that merely ends does not count, because proxies close healthy connections.
type downtimes struct {
	spare       int          // see Set.Spare
	recoveredAt atomic.Int64 // see Set.RecoveredAt

	mu     sync.Mutex
	latest []downtime // by node; guarded by mu
}

// A downtime is a period in which the client could not connect to a node.
type downtime struct {
	from, to time.Duration // to is 0 until the node first comes back
	servers  int           // the node's servers that are still unreachable
}

// RecoveredAt returns when a node last came back after it had been part of an unreachable majority, or
// 0 if that has not happened.
func (s *Set) RecoveredAt() time.Duration { return time.Duration(s.downtimes.recoveredAt.Load()) }

// ReturnedAfter returns the nodes that have become reachable again after since, and when the last of
// them did.
func (s *Set) ReturnedAfter(since time.Duration) (nodes Mask, last time.Duration) {
	d := &s.downtimes
	d.mu.Lock()
	defer d.mu.Unlock()

	for i, t := range d.latest {
		if t.to > since {
			nodes |= Bit(i)
			last = max(last, t.to)
		}
	}
	return nodes, last
}

// record records that the number of unreachable servers of node i has changed.
func (d *downtimes) record(i, servers int, now time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()

	own := &d.latest[i]
	before := own.servers
	own.servers = servers
	switch {
	case before == 0:
		own.from = now
	case servers < before:
		own.to = now
		if d.countSinceLocked(own.from-repairTime) > d.spare {
			d.recoveredAt.Store(int64(now))
		}
	}
}

// countSinceLocked returns how many nodes have been unreachable at or after since.
func (d *downtimes) countSinceLocked(since time.Duration) (count int) {
	for _, t := range d.latest {
		if t.servers > 0 || t.to != 0 && t.to >= since {
			count++
		}
	}
	return count
}

// unreachableServersLocked returns how many of the node's servers the client cannot connect to.
func (m *Member) unreachableServersLocked() (count int) {
	if m.health.isUnreachable() {
		count++
	}
	if m.shards != nil {
		for _, h := range m.shards.records {
			if h.isUnreachable() {
				count++
			}
		}
	}
	return count
}
