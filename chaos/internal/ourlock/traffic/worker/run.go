// Package worker implements the client workload of a plan. Workers acquire locks, update a store
// under them and release them, and record every step in the history.
package worker

import (
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
)

// A Run holds the state that clients share. Each client process has its own Run, whose Log and
// Store forward to the parent process.
type Run struct {
	Cluster  Cluster
	Log      Journal
	Store    Store
	Progress Progress
	Options  redlock.Options
	Gates    []Gate // one gate per client

	// These fields describe the current round. Plan, Seed and dice change only while no worker is
	// running.
	Plan *plan.Plan
	Seed uint64
	dice seeded.Dice

	Over     atomic.Bool  // set when the round ends; workers then release their locks and exit
	Attempts atomic.Int64 // acquisition attempts (rounds of SETs)

	receivers receivers // the clients that accept tickets
}

// A Cluster provides each client's connections and clock; see package cluster.
type Cluster interface {
	Client(i int) ([]node.Node, clock.Clock)
	ClientRate(i int) float64
}

// A Journal records events and provides the true time.
type Journal interface {
	Add(history.Event)
	Now() time.Duration
	NextCall() int
}

// A Store is the resource that the locks protect. For each name it has a cell whose version every
// write increments. It also has a fenced cell, which rejects an access after it has seen a greater
// fencing token.
type Store interface {
	// Access performs the Read or Write that e describes, and returns the recorded event. The
	// result has Version set, and Have if the fenced cell rejected the access.
	Access(e history.Event) history.Event
}

// Progress observes the clients' events and grants.
type Progress interface {
	Follow(e *history.Event)
	Granted(name string, attempts int) // attempts is the total of all clients so far
}

// Options returns the options of a plan's clients, before [Run.Begin] applies the plan.
func Options() redlock.Options {
	return redlock.Options{
		RetryFor: 400 * time.Millisecond, ConnectTimeout: 5 * time.Second,
		RetryMin: 10 * time.Millisecond, RetryMax: 500 * time.Millisecond,
		TCPKeepAlive: 3 * time.Second, // an idle connection is checked after 0.5 s instead of the default 5 s
	}
}

// Begin prepares the next round with the plan p.
func (r *Run) Begin(p *plan.Plan, seed uint64) {
	r.Plan, r.Seed, r.Options.StopMargin = p, seed, p.StopMargin
	drift := p.ClientDrift()
	r.Options.Drift, r.Options.RestartGuard, r.Options.LossGuard = &drift, p.RestartGuard, p.LossGuard
	usual, slowdown := Options(), time.Duration(max(p.Slowdown, 1))
	r.Options.NodeTimeout = p.ClientTimeout()
	r.Options.ConnectTimeout = max(usual.ConnectTimeout, r.Options.NodeTimeout)
	r.Options.RetryFor = slowdown * usual.RetryFor
	r.Options.RetryMin, r.Options.RetryMax = slowdown*usual.RetryMin, slowdown*usual.RetryMax
	r.dice = seeded.Dice(seed).ForText("traffic")
	r.Over.Store(false)
}

// End ends the round and opens all gates, so that workers release their locks and exit.
func (r *Run) End() {
	r.Over.Store(true)
	r.receivers.clear()
	for i := range r.Gates {
		r.Gates[i].Open()
	}
}

// RecordCrash records a Crash event for the client.
func (r *Run) RecordCrash(client int) {
	e := history.Event{Kind: history.Crash, Client: client}
	r.Log.Add(e)
	r.Progress.Follow(&e)
}
