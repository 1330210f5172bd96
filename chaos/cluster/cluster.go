// Package cluster has what plans run on in real time: nodes, the network between nodes and
// clients, and the clients' clocks, with the faults that each backend can do.
//
// To test your own lock, use [github.com/quorumlock/redlock/chaos/harness].
package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// ErrCannot means that this kind of cluster cannot do that fault.
var ErrCannot = errors.New("not possible on this backend")

// A Cluster is a set of nodes and the clients' connections to them. Clients and
// nodes are numbered from 1.
type Cluster interface {
	// Client returns the connections of a new process that runs as a client, to
	// the nodes that it is configured with, and its clock.
	Client(i int) ([]node.Node, clock.Clock)

	// ClientRate returns how fast the client's clock runs against true time.
	ClientRate(i int) float64

	// Can returns nil if the cluster can do the fault, or ErrCannot with the
	// reason.
	Can(fault string) error

	// Begin makes the step's fault act on one of the step's nodes or clients, and returns a
	// function that ends it. It has to record Seen once an independent look shows the effect.
	Begin(s *plan.Step, target int) (end func(), err error)

	// Inspect looks for the keys of the locks with these names on every node that answers. It
	// records Found for each, and returns these events.
	Inspect(ctx context.Context, names []string) (found []history.Event)

	// Close stops the nodes and the network.
	Close() error
}

// A Setup is what every cluster is made from.
type Setup struct {
	Plan      *plan.Plan
	Seed      uint64
	Log       *history.Recorder
	Simulated bool // in a testing/synctest bubble
	Apart     bool // every client is a process of its own
	Plain     bool // no node uses TLS or RESP3, which other clients may not support

	Trace *redlock.Trace // of the clients in this process; nil: none

	// Gaps, if not nil, is told when a client uses a command or Lua feature that embedded nodes
	// lack, such as "BLPOP". A feature is optional if clients commonly try it and continue without
	// it. Add must not block.
	Gaps interface {
		Add(feature string, optional bool)
	}
}

// RecordStart records that the node's server process has just started, if the plan uses the
// restart guard.
func (s *Setup) RecordStart(node int) {
	if s.Plan.RestartGuard > 0 {
		young := time.Duration(float64(s.Plan.MinUptime()) / s.Plan.NodeRate(node))
		s.Log.Add(history.Event{Kind: history.Started, Node: node, Until: s.Log.Now() + young})
	}
}
