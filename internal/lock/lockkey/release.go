package lockkey

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// Retire ends all extension and repair of a held key, in preparation for Release or HandOff.
// A key that is missing after validTo has expired, and does not count as lost.
func (k *Key) Retire(validTo time.Duration) {
	t := &k.tracker
	t.step(func(out []roundstate.Action) []roundstate.Action {
		t.validTo = validTo
		return t.state.Retire(out, validTo != 0)
	})
}

// DeferCleanup keeps background cleanup from deleting the key until StartCleanup. A retried release
// then knows of every delete, and can tell a lost key from a deleted one.
func (k *Key) DeferCleanup() {
	k.tracker.mu.Lock()
	defer k.tracker.mu.Unlock()
	k.tracker.state.DeferCleanup()
}

// StartCleanup ends DeferCleanup.
func (k *Key) StartCleanup() {
	k.tracker.mu.Lock()
	actions := k.tracker.state.StartCleanup()
	k.tracker.mu.Unlock()
	for _, a := range actions {
		k.tracker.startCleanup(a)
	}
}

// A Release is a round that deletes a held key.
type Release struct {
	round
	handoff *handoff // nil unless the key goes directly to the next waiter

	answers  atomic.Uint64          // a nodeset.Mask of the nodes that have answered or timed out
	onAnswer atomic.Pointer[func()] // set by QueueReply, and called after each answer
}

// Release starts to delete a retired key from all nodes, each of which may take timeout. If markerTTL
// is positive, it replaces the key with a minimum-hold marker instead.
func (k *Key) Release(markerTTL, timeout time.Duration) *Release {
	command := k.tracker.deleteCommand()
	if markerTTL > 0 {
		command = k.tracker.command(node.OpMark, markerTTL)
		k.tracker.markFor(markerTTL)
	}
	r := &Release{}
	r.init(&k.tracker, r, roundstate.Release, command)
	r.setTimeout(timeout)
	r.broadcast(true)
	return r
}

// Wait waits until a quorum has confirmed the release, or all nodes have answered or timed
// out. The remaining deletes continue in the background.
//
// The verdict Held means that the key was held until this release and is now gone from a
// quorum. Err is set if ctx ended or the client was closed first.
func (r *Release) Wait(ctx context.Context) Finding {
	return awaitVerdict(ctx, r.nodes().Activity.Closed, &r.round)
}

// QueueReply returns a context that ends when the key's queue node has reported whether the
// release woke a waiter, or when that reply is overdue. It returns nil if there is nothing to
// wait for, or if the node's round trip is longer than limit. Call it once, after Wait.
func (r *Release) QueueReply(limit time.Duration) context.Context {
	const overdueAfter = 3 // in round trips; allows for the PING on an idle connection
	nodes := r.nodes()
	if !r.command.Pass || limit <= nodes.Now()-r.start {
		return nil
	}
	i, ok := nodes.QueueNode(r.command.Key)
	hasAnswered := func() bool { return nodeset.Mask(r.answers.Load()).Has(i) }
	roundTrip := nodes.Members[i].Latency()
	if !ok || hasAnswered() || roundTrip == 0 || roundTrip > limit {
		return nil
	}
	reply, cancel := context.WithTimeout(context.Background(), overdueAfter*roundTrip)
	onAnswer := func() {
		if hasAnswered() {
			cancel()
		}
	}
	r.onAnswer.Store(&onAnswer)
	onAnswer()
	return reply
}

// Do implements roundstate.Driver.
func (r *Release) Do(a roundstate.Action) {
	if r.handoff == nil || !r.handoff.replace(a) {
		r.round.Do(a)
	}
}

func (r *Release) answered(i int, a node.Answer, _ roundstate.Receipt) {
	if a.Vote == node.VoteForeign {
		r.tracker.env.Hooks.Occupied(r.tracker.key, i, token.Value(a.Value))
	}
	if r.handoff != nil && a.Vote == node.VoteYes && !a.Replaced {
		r.handoff.deleted(i)
	}
	// A marker does not remove the token's queue entry, so a delete follows; see MayBeQueued. If the
	// request has failed, the delete is skipped, because it could free the key too early.
	if r.command.Op == node.OpMark && !a.Vote.Failed() && r.tracker.queueNodes().Has(i) {
		r.tracker.advanceQueue(i)
	}
	r.answers.Or(uint64(nodeset.Bit(i)))
	if f := r.onAnswer.Load(); f != nil {
		(*f)()
	}
}
