// Package apart runs the clients of a plan as processes of their own, which can be
// killed and stopped like any other.
package apart

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/traffic/work"
)

// A Starter starts clients' processes, each of which runs this program again.
type Starter struct {
	run     *work.Run
	cluster cluster.Reachable
	log     *history.Recorder
	failed  func(error) // called when a process ends by itself; nil errors are no failure
	origin  clockOrigin
}

// NewStarter returns an error if clients cannot be processes on this cluster or this
// machine.
func NewStarter(run *work.Run, s cluster.Setup, c cluster.Cluster, failed func(error)) (*Starter, error) {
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

// Start starts an incarnation of a client. before is the last one, which has crashed;
// nil for the first.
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
