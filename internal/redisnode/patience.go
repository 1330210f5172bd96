package redisnode

import (
	"sync/atomic"

	"github.com/quorumlock/redlock/node"
)

// A patience records whether a node's requests have long timeouts, which wait through a stall of the
// server. A patient node hedges those requests, and paces its dials. The shards of a Cluster share one
// patience.
type patience struct{ state atomic.Uint32 }

const (
	patienceUnknown = iota
	patient
	impatient
)

func (p *patience) isPatient() bool { return p.state.Load() == patient }

// SetPatient tells the Redis nodes among nodes whether their client uses long timeouts.
func SetPatient(nodes []node.Node, long bool) {
	state := uint32(impatient)
	if long {
		state = patient
	}

	for _, n := range nodes {
		switch n := n.(type) {
		case *Node:
			n.sender.patience.state.Store(state)
		case *Cluster:
			n.patience.state.Store(state)
		}
	}
}

// inferPatience lets a wrapped node, which SetPatient cannot reach, learn from the timeout of next.
func (s *sender) inferPatience(next *call) {
	if next.timeout > max(s.settings.NodeTimeout, maxSilence) {
		s.patience.state.CompareAndSwap(patienceUnknown, patient)
	}
}

func (s *sender) isPatient() bool { return s.patience.isPatient() }

// isLong reports whether c has a long timeout. The timeouts of a patient node become short as a lock
// runs out of time.
func (s *sender) isLong(c *call) bool { return c.timeout > s.settings.NodeTimeout && s.isPatient() }
