package lockkey

import (
	"context"
	"errors"
	"slices"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// A Result is the outcome of a vote. A lost vote does not say why it was lost, because it ends
// at any mix of denials and failures.
type Result struct {
	Won bool  // a quorum agreed
	Err error // why the operation was interrupted, if it was

	fenceConflict bool // a quorum set the key, but with different fencing tokens
	unconfirmed   bool // a quorum set the key, but did not confirm it
	lapsed        bool // a quorum set the key, but Renew has failed
	round         *round
	bare          *round // the round with the quorum, if the loss guard needs more votes than it got
}

// IsBare reports whether the attempt has won, but needs a [Delay].
func (r Result) IsBare() bool { return r.bare != nil }

// MissesNodes reports whether any node has neither accepted nor refused the key of a bare attempt.
func (r Result) MissesNodes() bool {
	return slices.ContainsFunc(r.bare.replies(), func(reply nodeset.Reply) bool {
		return reply.Vote != node.VoteYes && !reply.Vote.Denies()
	})
}

// awaitVotes waits for the decision of r, or until ctx or stop ends.
func awaitVotes(ctx, stop context.Context, r *round) Result {
	err := r.wait(ctx, stop)
	return Result{Won: err == nil && r.state.Won(), Err: err, round: r}
}

// Replies returns each node's reply as of the decision.
func (r Result) Replies() nodeset.Partial { return r.round.replies() }

// A Verdict is what the nodes have proved about a key that was held.
type Verdict uint8

// The verdicts.
const (
	Unknown Verdict = iota // the result depends on nodes that failed or did not answer
	Held                   // a quorum had the key
	Lost                   // so many nodes lack the key that no quorum can have it
)

// A Finding is the outcome of an operation on a key that was held.
type Finding struct {
	Verdict Verdict
	Err     error // why the operation was interrupted; if it is set, Verdict is Unknown

	round *round
}

// Replies returns each node's reply as of the verdict.
func (f Finding) Replies() nodeset.Partial { return f.round.replies() }

// awaitVerdict waits for the verdict of r, or until ctx or stop ends.
func awaitVerdict(ctx, stop context.Context, r *round) Finding {
	f := Finding{Err: r.wait(ctx, stop), round: r}
	r.tracker.mu.Lock()
	defer r.tracker.mu.Unlock()
	switch won, lost := r.state.Outcome(); {
	case f.Err != nil:
	case lost:
		f.Verdict = Lost
		r.discountUnprovenLocked()
	case won:
		f.Verdict = Held
	}
	return f
}

// discountUnprovenLocked shows the unproven nodes as lacking the key, which is how the verdict has counted
// them. Otherwise the error for a lost lock could list a quorum that has the key.
func (r *round) discountUnprovenLocked() {
	for i := range (r.tracker.state.Unproven() & r.state.Yes()).Indexes {
		r.requests[i].ballot.Vote = node.VoteAbsent
	}
}

// replies returns the answers that were counted.
func (r *round) replies() nodeset.Partial {
	r.tracker.mu.Lock()
	defer r.tracker.mu.Unlock()
	replies, overdue := make([]nodeset.Reply, len(r.requests)), r.overdueLocked()&r.state.Nodes
	for i := range r.requests {
		b := r.requests[i].ballot
		if b.Vote == 0 && overdue.Has(i) {
			b = ballot{timedOut, r.timeout}
		}
		replies[i] = r.reply(i, b)
	}
	return replies
}

// overdueLocked returns the nodes to show as timed out if they have no ballot. The first timeouts
// can decide a round just before the others occur.
func (r *round) overdueLocked() nodeset.Mask {
	failed, anyTimeout := 0, false
	for i := range r.requests {
		if b := &r.requests[i].ballot; b.Vote.Failed() {
			failed++
			anyTimeout = anyTimeout || errors.Is(b.Err, node.ErrTimeout) && b.elapsed >= r.timeout
		}
	}
	switch nodes := r.nodes(); {
	case anyTimeout && failed > nodes.Spare(): // an outage, even if the others are only delayed locally
		return nodeset.All(len(r.requests))
	case nodes.Now()-r.start >= r.timeout:
		return r.state.Overdue()
	default:
		return 0
	}
}

func (r *round) reply(i int, b ballot) nodeset.Reply {
	reply := nodeset.Reply{
		Node: r.nodes().Members[i].Name, Vote: b.Vote, Err: b.Err, Elapsed: b.elapsed,
		Found: r.found(b.Answer), Fence: b.Fence, Left: b.Left, Position: b.Position, Next: b.Next,
		Restart: r.nodes().Restart(b.Answer, r.began),
	}
	if r.isTooYoung(&b.Answer) {
		reply.Vote, reply.Err, reply.Fence = node.VoteError, reply.Restart, 0
	}
	return reply
}

// found returns the other token that an answer names. SET NX does not return the value, so
// for commands that set the key, an empty value means "unknown".
func (r *round) found(a node.Answer) token.Found {
	if a.Vote != node.VoteForeign && a.Vote != node.VoteQueued {
		return token.Found{}
	}
	return token.Found{Value: token.Value(a.Value), Known: a.Value != "" || !r.command.Op.Sets()}
}
