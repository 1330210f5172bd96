package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// Start returns the time from which the lock's validity counts. Call it before Set.
//
// Safety depends on the result being no later than any write that Set counts toward the
// quorum. In a handoff, the previous holder's release sends the writes, so Start returns the time
// before that release. After an early attempt, it returns the start of the last round.
func (k *Key) Start() time.Duration {
	if k.handoff != nil {
		return k.handoff.start
	}
	return k.nodes().Now()
}

// SkipSuspects makes Set fail rather than wait for a suspect node.
func (k *Key) SkipSuspects() { k.skipSuspects = true }

// Set creates the key on all nodes in parallel, and returns as soon as the vote is decided.
// With fencing, the quorum must also agree on a fencing token. Unless the caller keeps the
// lock, it must call Rollback.
func (k *Key) Set(ctx context.Context) Result {
	r := k.handoff
	if r == nil {
		r = k.sendSet()
	}
	k.handoff = nil // a held lock must not retain the round
	return k.awaitSet(ctx, r)
}

// awaitSet completes an attempt whose first round is r.
func (k *Key) awaitSet(ctx context.Context, r *round) Result {
	result := k.awaitQuorum(ctx, r)
	if result.Won {
		result, r = k.confirmIfSlow(ctx, result)
	}
	if result.Won && k.tracker.env.Counters != "" {
		result = k.agreeOnFence(ctx, result)
	}
	if result.Won && r.state.Yes().Len() < r.state.Want {
		// A Delay needs voters that have kept the key without interruption. After an early attempt,
		// the token's queue entry or a late round could restore a lost key unnoticed.
		if k.early {
			return Result{round: r} // an ordinary lost vote, because the missing votes show no outage
		}
		result.bare = r
	}
	return result
}

// Renew resets the TTL of an attempt that has won but is not a lock yet. Its result replaces that of Set,
// and the validity counts from just before the call.
func (k *Key) Renew(ctx context.Context) Result {
	r := newRound(&k.tracker, roundstate.Vote, k.tracker.fencedCommand(node.OpExtend, k.ttl, k.fence))
	r.broadcast(true)

	result := awaitVotes(ctx, k.nodes().Activity.Draining, r)
	result.lapsed = !result.Won
	return result
}

// awaitQuorum waits for the votes of an attempt. With the loss guard, it limits the wait for votes
// beyond the quorum, so that a hung node does not use up the validity.
func (k *Key) awaitQuorum(ctx context.Context, r *round) Result {
	if limit := k.ttl / 3; k.lossGuard && limit < k.tracker.timeout {
		r.after(limit, func() { k.tracker.step(r.state.AcceptQuorum) })
	}
	return awaitVotes(ctx, k.nodes().Activity.Draining, r)
}

// initSet plans the first round of an attempt. With the loss guard, the round waits for enough
// votes to share two nodes with any other quorum.
func (k *Key) initSet(r *round, op operation) {
	r.init(&k.tracker, op, roundstate.Vote, k.setCommand())
	if k.lossGuard {
		r.state.Want = k.nodes().Spare() + 2
	}
}

func (k *Key) sendSet() *round {
	r := &round{}
	k.initSet(r, r)
	if k.Granted() {
		// A key from a queue grant or an earlier round is not a vote, because it is older than
		// this round's start. A swap sets it again.
		swap := r.command
		swap.Op, swap.Old = node.OpSwap, swap.Value
		for i, m := range k.nodes().Members {
			if k.early && m.CanQueue(swap.Key) {
				r.requests[i].Command = &swap
			}
		}
		announce := swap
		announce.Hold = k.announcement()
		r.requests[k.grantedBy].Command = &announce
		if !k.granted { // an early attempt must learn whether the queue node refuses the key
			r.state.Essential = nodeset.Bit(int(k.grantedBy))
		}
	}
	r.broadcast(!k.skipSuspects)
	return r
}

// setCommand returns the command that creates the key.
func (k *Key) setCommand() node.Command {
	env := k.tracker.env
	if env.Counters != "" {
		k.fence = env.bounds.next(env.Nodes.Clock)
	}
	return k.tracker.fencedCommand(node.OpAcquire, k.ttl, k.fence)
}
