package nodeset

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// repairTime is how long a holder may need to repair a node that has come back. If the next node goes
// down sooner, both may lack the key, as if they had been down together.
const repairTime = 250 * time.Millisecond

// downtimes records when the nodes have been unreachable, and finds the outages of a majority. A
// connection that merely ends does not count, because proxies close healthy connections.
type downtimes struct {
	spare int // see Set.Spare

	mu       sync.Mutex    // guards the following fields
	latest   []downtime    // by node
	lastDown time.Duration // when a server last became unreachable

	// These fields describe the latest outage of a majority.
	majorityDown    time.Duration // when the last of its servers went down
	majorityChanged time.Duration // when one of its servers last went down or came back
}

// A downtime is a period in which the client could not connect to a node.
type downtime struct {
	from, to time.Duration // to is 0 until the node first comes back
	servers  int           // the node's servers that are still unreachable
}

// RecoveredAt returns the last time that a node came back or went down in the latest outage of a majority.
// It returns 0 unless that majority went down after since.
func (s *Set) RecoveredAt(since time.Duration) time.Duration {
	d := &s.downtimes
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.majorityDown <= since {
		return 0
	}
	return d.majorityChanged
}

// Returns describes nodes that have become reachable again.
type Returns struct {
	Nodes      Mask
	Last       time.Duration // when the last of Nodes came back
	LastOutage Mask          // that last node, and the nodes that came back during its outage
}

// ReturnsAfter describes the nodes that have come back after since.
func (s *Set) ReturnsAfter(since time.Duration) (r Returns) {
	d := &s.downtimes
	d.mu.Lock()
	defer d.mu.Unlock()

	last := slices.MaxFunc(d.latest, func(a, b downtime) int { return cmp.Compare(a.to, b.to) })
	if last.to <= since {
		return Returns{}
	}

	r.Last = last.to
	for i, t := range d.latest {
		if t.to > since {
			r.Nodes |= Bit(i)
		}
		if t.to == last.to || t.to > last.from {
			r.LastOutage |= Bit(i)
		}
	}
	return r
}

// record records that the number of unreachable servers of node i has changed.
func (d *downtimes) record(i, servers int, now time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()

	own := &d.latest[i]
	before := own.servers
	own.servers = servers
	if before == 0 {
		own.from = now
	}
	if servers > before {
		d.lastDown = now
	} else {
		own.to = now
	}

	if d.countSinceLocked(own.from-repairTime) > d.spare {
		d.majorityDown, d.majorityChanged = d.lastDown, now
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

// IsUnreachable reports whether the client has failed to connect to the node, and has not reached it since.
func (m *Member) IsUnreachable() bool {
	if m.Responsive() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.health.isUnreachable()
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
