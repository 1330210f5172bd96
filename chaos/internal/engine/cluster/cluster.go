// Package cluster provides the backends on which plans run: the nodes, the network between nodes
// and clients, and the clients' clocks. Each backend injects the faults that it supports.
package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// ErrCannot means that the backend does not support a fault.
var ErrCannot = errors.New("not possible on this backend")

// A Cluster is a set of nodes and the clients' connections to them. Clients and
// nodes are numbered from 1.
type Cluster interface {
	// Client returns new connections to the nodes that client i is configured with, as a newly
	// started process would have, and the client's clock.
	Client(i int) ([]node.Node, clock.Clock)

	// ClientRate returns how fast the client's clock runs against true time.
	ClientRate(i int) float64

	// Can returns nil if the cluster supports the fault, or an error that wraps ErrCannot.
	Can(fault string) error

	// Begin injects the step's fault into target, which is a node or a client, and returns a
	// function that ends the fault. It must record a Seen event once it has verified the effect.
	Begin(s *plan.Step, target int) (end func(), err error)

	// Inspect reads the keys of the named locks on every reachable node. It records a Found event
	// for each key that exists, and returns these events.
	Inspect(ctx context.Context, names []string) (found []history.Event)

	// Close stops the nodes and the network.
	Close() error
}

// A Setup is the configuration that all backends share.
type Setup struct {
	Plan      *plan.Plan
	Seed      uint64
	Log       *history.Recorder
	Simulated bool // the cluster runs in a testing/synctest bubble
	Apart     bool // every client runs in its own process
	Plain     bool // no node uses TLS, which other clients may not support, or a fixed RESP version

	Trace *redlock.Trace // hooks for the clients in this process; may be nil

	// Gaps, if not nil, is notified when a client uses a command or Lua feature that embedded nodes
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
		young := time.Duration(float64(s.Plan.MinUptime()) / s.Plan.HighestRateOf(node))
		s.Log.Add(history.Event{Kind: history.Started, Node: node, Until: s.Log.Now() + young})
	}
}
