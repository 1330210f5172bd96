package redlock

import (
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/quote"
)

// NodeState is what a client thinks of a node.
type NodeState uint8

// The states of a node.
const (
	NodeUp      NodeState = iota + 1 // it answers, as far as is known
	NodeFaulty                       // it answers, but refuses a kind of command with an error
	NodeSuspect                      // it did not answer in time
	NodeDown                         // it cannot be reached, or ended the connection
)

func (s NodeState) String() string {
	switch s {
	case NodeUp:
		return "up"
	case NodeFaulty:
		return "faulty"
	case NodeSuspect:
		return "suspect"
	case NodeDown:
		return "down"
	default:
		return "unknown"
	}
}

// NodeHealth is what a client knows of a node from the commands that it sent there. It
// sends none to find out: a node that nobody has asked for long may have changed.
type NodeHealth struct {
	Node      string // its address, without a password
	State     NodeState
	Since     time.Time     // of the state; zero if it has always been NodeUp
	Connected bool          // a command that is sent now leaves at once
	Err       error         // the latest that made it other than NodeUp; it stays when the node is up again
	ErrAt     time.Time     // when that was
	Latency   time.Duration // of the latest answer, from the first send of its round; 0: there was none
}

func (h NodeHealth) String() string {
	s := h.Node + ": " + h.State.String()
	if h.Err != nil && h.State != NodeUp {
		s += ": " + quote.IfNeeded(h.Err.Error(), quote.MaxError)
	}
	return s
}

// Health returns the state of each node, in the configured order. It sends nothing.
func (c *Client) Health() []NodeHealth {
	if !c.valid() {
		return nil
	}
	all := make([]NodeHealth, len(c.nodes.Members))
	for i, m := range c.nodes.Members {
		all[i] = nodeHealth(m.Status())
	}
	return all
}

func nodeHealth(s nodeset.Status) NodeHealth {
	return NodeHealth{
		Node: s.Node, State: NodeState(s.State), Since: s.Since, Connected: s.Connected,
		Err: s.Err, ErrAt: s.ErrAt, Latency: s.Latency,
	}
}
