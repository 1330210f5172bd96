package roundstate

import (
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A Plan says which nodes a round asks, and what it waits for. The caller must not change it
// after Start. The round itself updates Required and Deferred.
type Plan struct {
	Op   node.Op
	Goal Goal
	// Yields means that the round's requests never replace another round's waiting request.
	Yields bool
	// ChangesNothing lets the round run after the token is closed.
	ChangesNothing bool

	// Need is the number of yes votes that win the round, usually the size of a quorum.
	// Invariant: 1 <= Need <= the number of nodes.
	Need int
	// Want makes a Vote that has won keep waiting until it has this many yes votes, or can no
	// longer get them. A value up to Need has no effect.
	Want int

	// Nodes is the set of nodes for which the round has a request. Required, Ignored and Essential
	// apply only to the nodes in that set.
	Nodes     nodeset.Mask
	Required  nodeset.Mask // nodes that get their request even if they are suspect
	Ignored   nodeset.Mask // nodes whose answers are neither awaited nor counted
	Essential nodeset.Mask // nodes whose answers a Vote or a Check awaits even after it has won

	// Suspects are the nodes whose last request timed out. The round is decided without them once
	// the other nodes have answered. With Fallback, it waits for them if they can complete a
	// quorum.
	Suspects nodeset.Mask
	Fallback bool
	// Deferred are the suspects whose requests are not submitted until AskSuspects.
	// Invariant: Deferred is a subset of Suspects and of Round.pending, and is empty once the
	// round is decided.
	Deferred nodeset.Mask
}

// A Round is the state of one command on all nodes. Set Plan and Driver, and then call Start.
type Round struct {
	Plan
	Driver Driver

	token       *Token // set by Start
	gainsBefore uint32 // proof.gains at Start

	// pending are the nodes whose requests have not ended. It begins as Nodes, and keeps shrinking
	// after the decision. Invariant: the round is decided by the time pending is empty.
	pending nodeset.Mask
	// overdue are the nodes that the round does not await beyond its deadline. It only grows.
	overdue nodeset.Mask
	// awaitingRepair are the nodes that were not asked because a repair was waiting, so they lacked the key.
	awaitingRepair nodeset.Mask

	// Each flag changes at most once, from false to true.
	expired        bool // the deadline has passed; see Expire
	onlySuspects   bool // all awaited nodes are suspects, and turnToSuspects has run
	quorumSuffices bool // Want no longer applies; see AcceptQuorum
	decided        bool // the Decide action was issued

	// The remaining fields do not change after the decision. A node leaves awaited with its first
	// answer, and then joins yes or no, or neither if it failed.
	// Invariant: awaited, yes and no are disjoint subsets of Nodes that exclude Ignored.
	// Invariant: awaited is a subset of pending until the decision.
	awaited, yes, no nodeset.Mask
	// deleted are the nodes that held the key until a delete removed it, as of their counted
	// answers. Invariant: deleted and awaited are disjoint.
	deleted nodeset.Mask
	// contended reports that a node has another token. Invariant: contended implies no != 0.
	contended bool
}

// An Answer is the end of a request, or a reply that arrives after the request's timeout.
type Answer struct {
	Node       int
	Vote       node.Vote   // what the node did
	Ballot     quorum.Vote // how the answer counts; Fault for a yes from a recently restarted node
	TimedOut   bool
	KeyExpired bool // the lock's validity has ended, so a missing key is no loss
}

// A Receipt says what an answer changed.
type Receipt struct {
	Ended    bool // the answer was the request's first
	Counted  bool // the answer is part of the decision
	Gained   bool // the node has become unproven; see proof.go
	Restored bool // the node had lost the key before it could expire, and has it again
}

// Start submits the round's requests to t.
func (r *Round) Start(out []Action, t *Token) []Action {
	r.token, r.pending, r.awaited = t, r.Nodes, r.Nodes&^r.Ignored
	r.gainsBefore = t.proof.gains
	for i := range (r.Nodes &^ r.Deferred).Indexes {
		out = t.submit(out, r, i, false)
	}
	return r.advance(out)
}

// Answer records a node's answer.
func (r *Round) Answer(out []Action, a Answer) ([]Action, Receipt) {
	receipt := Receipt{Ended: r.pending.Has(a.Node), Counted: r.Awaited().Has(a.Node)}
	if !receipt.Ended && !a.Vote.Replied() {
		return out, receipt
	}
	r.pending &^= nodeset.Bit(a.Node)
	r.Deferred &= r.pending
	receipt.Gained = r.token.prove(r, a)
	out, effect := r.token.record(out, r, a)
	receipt.Restored = effect.Again
	if receipt.Counted {
		r.count(a)
	}
	return r.advance(out), receipt
}

// resume dispatches a request that has waited for the previous request to node i.
func (r *Round) resume(out []Action, i int, previousTimedOut bool) []Action {
	if previousTimedOut {
		r.overdue |= nodeset.Bit(i)
	}
	return r.advance(append(out, r.token.dispatch(r, i, true)))
}

// AskSuspects makes an undecided round send its requests to all nodes.
func (r *Round) AskSuspects(out []Action) []Action {
	if r.decided {
		return out
	}
	r.Required = r.Nodes
	for i := range r.Deferred.Indexes {
		out = r.token.submit(out, r, i, true)
	}
	r.Deferred = 0
	return out
}

// Expire reports that the round's deadline has passed. From now on, the round ends when only
// overdue nodes are left: the given nodes, and those on which it waited for a request that timed
// out. It still awaits the other nodes, because the delay may be in this process.
//
// A decided round withdraws its deletes from nodes that never received the key. Callers do not
// wait for a slow minority, so nothing else limits that backlog.
func (r *Round) Expire(out []Action, overdue nodeset.Mask) []Action {
	r.expired, r.overdue = true, r.overdue|overdue
	if r.decided && r.Op.Deletes() {
		for i := range r.pending.Indexes {
			if s := &r.token.slots[i]; s.current == r && !s.Touched() {
				out = append(out, r.action(WithdrawUnneeded, i))
			}
		}
	}
	return r.advance(out)
}

// AcceptQuorum ends the wait for votes beyond Need.
func (r *Round) AcceptQuorum(out []Action) []Action {
	r.quorumSuffices = true
	return r.advance(out)
}

// Cancel decides the round with the answers that it has. Submitted requests continue.
func (r *Round) Cancel(out []Action) []Action {
	if r.decided {
		return out
	}
	return r.decide(out)
}
