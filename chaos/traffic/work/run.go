// Package work is what clients do under a plan: they ask for locks, work under them,
// and give them up. It records everything that a client does and believes.
package work

import (
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// A Run is what clients have in common. Clients that are processes of their own each
// have one that leads to the program that runs the plan.
type Run struct {
	Cluster  Cluster
	Log      Journal
	Store    Store
	Progress Progress
	Options  redlock.Options
	Gates    []Gate // by client

	// These belong to the current round. They change only while no worker works.
	Plan *plan.Plan
	Seed uint64
	dice chance.Dice

	Over     atomic.Bool  // the round: workers release what they hold and end
	Attempts atomic.Int64 // rounds of SETs

	receivers receivers // of tickets
}

// A Cluster has the clients' connections and clocks; see package cluster.
type Cluster interface {
	Client(i int) ([]node.Node, clock.Clock)
	ClientRate(i int) float64
}

// A Journal records events and has the true clock.
type Journal interface {
	Add(history.Event)
	Now() time.Duration
	NextCall() int
}

// A Store is what the locks protect: for each name a cell whose version every write raises, and
// beside it one that refuses a lock if one with a greater fence has claimed the name.
type Store interface {
	// Access carries out a Read or a Write, of which e has all that the client knows, and returns
	// it as it is recorded: with the cell's Version, and with Have if the other cell refused it.
	Access(e history.Event) history.Event
}

// Progress follows what clients do.
type Progress interface {
	Follow(e *history.Event)
	Granted(name string, attempts int) // attempts of all clients so far
}

// Options returns the options of a plan's clients.
func Options() redlock.Options {
	return redlock.Options{
		NodeTimeout: 50 * time.Millisecond, ConnectTimeout: 5 * time.Second,
		RetryMin: 10 * time.Millisecond, RetryMax: 500 * time.Millisecond,
		TCPKeepAlive: 3 * time.Second, // a connection is trusted for half a second of silence, and not for five
	}
}

// Begin makes the plan the next round.
func (r *Run) Begin(p *plan.Plan, seed uint64) {
	r.Plan, r.Seed, r.Options.StopMargin = p, seed, p.StopMargin
	drift := p.ClientDrift()
	r.Options.Drift, r.Options.RestartGuard, r.Options.LossGuard = &drift, p.RestartGuard, p.LossGuard
	usual, slowdown := Options(), time.Duration(max(p.Slowdown, 1))
	r.Options.NodeTimeout = slowdown * usual.NodeTimeout
	r.Options.RetryMin, r.Options.RetryMax = slowdown*usual.RetryMin, slowdown*usual.RetryMax
	r.dice = chance.Dice(seed).ForText("traffic")
	r.Over.Store(false)
}

// End ends the round. Workers that were stopped at a gate go on, release what they
// hold and end.
func (r *Run) End() {
	r.Over.Store(true)
	r.receivers.clear()
	for i := range r.Gates {
		r.Gates[i].Open()
	}
}

// RecordCrash records that the client has ended without a word.
func (r *Run) RecordCrash(client int) {
	e := history.Event{Kind: history.Crash, Client: client}
	r.Log.Add(e)
	r.Progress.Follow(&e)
}
