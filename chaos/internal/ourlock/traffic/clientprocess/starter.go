// Package clientprocess runs each client of a plan in a separate process, so that faults can kill
// and pause clients with real signals.
package clientprocess

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
)

// A Starter starts client processes by re-executing the current program.
type Starter struct {
	run     *worker.Run
	cluster cluster.Reachable
	log     *history.Recorder
	failed  func(error) // reports a failure of a client process; ignores nil
	origin  clockOrigin
}

// NewStarter returns a Starter, or an error if the cluster or the operating system does not support
// client processes.
func NewStarter(run *worker.Run, s cluster.Setup, c cluster.Cluster, failed func(error)) (*Starter, error) {
	reachable, ok := c.(cluster.Reachable)
	if !ok {
		return nil, fmt.Errorf("apart: clients as processes of their own: %w", cluster.ErrCannot)
	}
	origin, err := originOf(s.Log.Now)
	if err != nil {
		return nil, fmt.Errorf("apart: clients as processes of their own: %w", err)
	}
	return &Starter{run: run, cluster: reachable, log: s.Log, failed: failed, origin: origin}, nil
}

// Start starts an incarnation of a client. The parameter before is the previous, crashed
// incarnation, or nil for the first.
func (s *Starter) Start(number, incarnation int, before *Process) (*Process, error) {
	p := newProcess(s, number)
	if before != nil {
		p.calls = before.usedCalls()
	}
	if err := p.spawn(); err != nil {
		return nil, err
	}
	return p, p.requests.write(hello{
		Client: number, Incarnation: incarnation, Origin: s.origin, Calls: p.calls, Clients: s.run.Plan.Clients,
		Rate: s.cluster.ClientRate(number), Wall: s.run.Plan.ClientWall(number), Contacts: s.cluster.Contacts(number),
	})
}
