package redlock

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// An attempt is one round of SETs under a token of its own, with fencing perhaps a second
// one for its number and, unless it wins, its undo.
type attempt struct {
	*acquisition
	claim *claim
	waits bool       // for suspects whose votes matter
	head  *headStart // the key that a node has given it before; nil: none has
	sent  *round     // its first round, if the release of the lock before has sent it

	elapsed   time.Duration // T2 - T1
	roundTrip time.Duration // the longest seen
	hopeless  bool          // configuration errors rule out a quorum
	timedOut  bool          // timeouts left no quorum
	hasty     bool          // suspects whose votes mattered were not waited for
	votes     []NodeResult  // what the nodes said to the SET
	undone    []NodeResult  // what they said to the undo; nil: it was not waited for
	late      bool          // a quorum said yes, too slowly
	unlike    bool          // a quorum said yes, and gave different numbers
	blind     bool          // a holder could hide on the nodes of which nothing is known
	holder    foreignValue  // with ErrHeld: what has a quorum; with class nil: what could
}

func (q *acquisition) newAttempt() *attempt {
	c := q.client.fleet.newClaim(q.caller, q.name, q.lease.ttl, q.opts)
	c.turn = q.turn
	return &attempt{acquisition: q, claim: c}
}

// run returns a lock, or nil and why the attempt was broken off, or nil and nil
// if it failed: then classify tells why.
func (a *attempt) run() (*Lock, error) {
	c := a.client
	r, start := a.begin() // the validity counts from the first round, or before
	if err := r.wait(a.ctx, c.fleet.drainCtx); err != nil {
		a.claim.undo(false)
		return nil, err
	}
	won := r.won()
	asked := r.start
	if won && c.fleet.fences != "" {
		var err error
		if r, won, err = a.number(r); err != nil {
			a.claim.undo(false)
			return nil, err
		}
	}
	now := c.fleet.now()
	a.elapsed = now - asked
	if won {
		lock := c.newLock(a.claim, a.lease, start, now)
		if lock != nil {
			return lock, nil
		}
		a.late = true
	}
	return nil, a.fail(r, now)
}

// begin asks the nodes, if that has not been done, and returns when the first node may have
// set the key. A queue grant is not a vote: its node sets the key again, with the full TTL.
func (a *attempt) begin() (r *round, start time.Duration) {
	f := a.client.fleet
	if a.sent != nil {
		return a.sent, a.sent.start
	}
	if a.head != nil && f.fences != "" {
		a.claim.fence = f.floors.next() // the one before is as old as the wait
	}
	r = a.claim.newRound(node.OpAcquire, a.lease.ttl, f.quorum)
	if a.head != nil {
		r.special, r.specials = r.command, 1<<a.head.lead
		r.special.Op, r.special.Old = node.OpSwap, a.claim.value
	}
	r.ask(a.waits)
	return r, r.start
}

// fail undoes the attempt, whose last round was r, and waits for what the nodes say to
// that. It returns why it was broken off, if it was.
func (a *attempt) fail(r *round, now time.Duration) error {
	c := a.client
	if err := c.fleet.errIfClosed(); err != nil {
		a.claim.undo(false)
		return err
	}
	if a.head != nil && r.denied.Load() { // it queues again, before all others
		a.claim.keepsTurn, a.kept = true, a
	}
	undo := a.claim.undo(true)
	a.votes = r.results()
	for _, v := range a.votes {
		if v.Vote.Replied() {
			a.roundTrip = max(a.roundTrip, min(v.Elapsed, a.opts.NodeTimeout)) // Elapsed includes local delay
		}
	}
	left := r.start + a.claim.opts.NodeTimeout - now
	if r.denied.Load() && left < a.roundTrip+a.roundTrip/2 { // the undo says whose key is in the way, and takes as long
		left = a.claim.opts.NodeTimeout
	}
	return a.awaitUndo(undo, left)
}

// awaitUndo waits for the undo as long as the attempt may still take.
func (a *attempt) awaitUndo(undo *round, left time.Duration) error {
	if undo == nil || left <= 0 {
		return nil
	}
	var failed []int // nodes that failed the SET get no extra time
	for i, v := range a.votes {
		if v.Vote.Failed() {
			failed = append(failed, i)
		}
	}
	timer := a.client.fleet.clock.AfterFunc(left, func() {
		for _, i := range failed {
			undo.endNodeTiming(i)
		}
		undo.afterNodeTiming(undo.votes.Close)
	})
	defer timer.Stop()
	if err := undo.wait(a.ctx, a.client.fleet.drainCtx); err != nil {
		return err
	}
	a.undone = undo.results()
	return nil
}

// classify says why the attempt failed. The class is nil if another try can
// tell: contenders split the nodes, or somebody could hold a quorum together
// with nodes that are silent.
func (a *attempt) classify() *QuorumError {
	c := a.client
	e := &QuorumError{Op: node.OpAcquire.String(), Name: a.claim.name, Need: c.fleet.quorum, Nodes: a.votes, Late: a.late, Numbers: a.unlike}
	if a.late {
		e.Class = ErrNoQuorum
		e.delayed = a.elapsed > 2*a.opts.NodeTimeout // longer than nodes may take for both rounds
		return e
	}
	faults, timeouts, silent, hopeless, left := 0, 0, 0, 0, 0
	for i := range e.Nodes {
		n := &e.Nodes[i]
		if a.undone != nil {
			n.add(a.undone[i])
		}
		if n.Vote.Failed() {
			faults++
		}
		if errors.Is(n.Err, node.ErrTimeout) || errors.Is(n.Err, ErrSuspect) {
			timeouts++
		}
		if errors.Is(n.Err, ErrSuspect) {
			left++
		}
		if errors.Is(n.Err, node.ErrConfig) {
			hopeless++
		}
		if !a.sees(i) {
			silent++
		}
	}
	spare := len(e.Nodes) - c.fleet.quorum // as many may fail
	a.hopeless, a.blind = hopeless > spare, silent >= c.fleet.quorum
	holder := e.holder(c.fleet.orphans.has)
	switch {
	case a.hopeless: // also if another holds: it would still be hopeless afterwards
		e.Class = ErrNoQuorum
	case holder.nodes >= c.fleet.quorum:
		e.Class, a.holder = ErrHeld, holder.found
	case holder.nodes > 0 && holder.nodes+silent >= c.fleet.quorum:
		a.holder = holder.found // look again
	case faults > spare:
		e.Class = ErrNoQuorum
		a.timedOut = faults-timeouts <= spare
		a.hasty = faults-left <= spare
	}
	return e
}

// sees reports whether the attempt knows what node i holds beside our own key.
func (a *attempt) sees(i int) bool {
	if a.undone != nil && a.undone[i].Vote != 0 && !a.undone[i].Vote.Failed() {
		return true
	}
	return a.votes[i].Vote == node.VoteYes || a.votes[i].found.known
}
