package redlock

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A round's timer cannot tell a slow node from a busy process. The Redis transport
// can, so it times its own requests (node.Request.TimeByNode), and the round expires
// only after they are answered. For those requests the timer enforces MaxLocalDelay.

// setTimer starts the round's timer, unless all requests are answered.
func (r *round) setTimer() {
	limit := r.claim.opts.NodeTimeout
	if r.command.Op == node.OpQueue {
		limit += node.MaxWait
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending.Load() > 0 {
		r.timer = r.claim.fleet.clock.AfterFunc(limit, r.onTimer)
	}
}

func (r *round) onTimer() {
	allowance := r.localAllowance()
	r.mu.Lock()
	wasOvertime := r.overtime
	if !wasOvertime && r.nodeTimed.Load() != 0 {
		r.overtime = true
		r.timer.Reset(allowance)
	}
	r.mu.Unlock()
	if wasOvertime {
		r.failOverloaded()
		return
	}
	r.shedDeletes()
	r.afterNodeTiming(r.expire)
}

// shedDeletes withdraws the unsent deletes of a decided round from nodes that never
// received the key. Callers do not wait for a slow minority, so nothing else limits
// its backlog.
func (r *round) shedDeletes() {
	if decision, _, _ := r.votes.Result(); decision == quorum.Open || !r.command.Op.Deletes() {
		return
	}
	for i := range r.requests {
		if req := &r.requests[i]; req.IsTimedByNode() && !r.claim.isTouched(i) {
			req.Withdraw(ErrNotAsked)
		}
	}
}

// localAllowance returns how much longer the round waits for nodes that time their
// requests: until the key would have expired, and at most MaxLocalDelay.
func (r *round) localAllowance() time.Duration {
	allowance := MaxLocalDelay
	if r.command.Op != node.OpRaise {
		allowance = min(allowance, r.start+r.claim.life()-r.claim.fleet.now())
	}
	// A node may need two more round trips, for a PING or an earlier command and for
	// a NOSCRIPT retry. That is not overload, however short the TTL.
	return max(allowance, 2*r.claim.opts.NodeTimeout)
}

// failOverloaded ends the round without blaming the nodes. Deletes stay queued.
func (r *round) failOverloaded() {
	unanswered := r.nodeTimed.Load()
	for i := range r.requests {
		if unanswered&(1<<i) == 0 {
			continue
		}
		if req := &r.requests[i]; req.Op.Deletes() || !req.Withdraw(ErrOverloaded) {
			r.votes.Answer(i, quorum.Fault, ballot{node.Answer{Vote: node.VoteUnknown, Err: ErrOverloaded}, time.Since(r.began)})
		}
	}
	r.votes.Close()
}

// afterNodeTiming calls f as soon as no node is timing a request of the round.
func (r *round) afterNodeTiming(f func()) {
	r.mu.Lock()
	postpone := r.nodeTimed.Load() != 0
	if postpone {
		r.postponed = append(r.postponed, f)
	}
	r.mu.Unlock()
	if !postpone {
		f()
	}
}

// endNodeTiming records that node i has answered, or is subject to the round's timer.
func (r *round) endNodeTiming(i int) {
	r.nodeTimed.And(^(uint64(1) << i))
	if r.nodeTimed.Load() != 0 {
		return
	}
	r.mu.Lock()
	postponed := r.postponed
	r.postponed, r.overtime = nil, false
	r.mu.Unlock()
	for _, f := range postponed {
		f()
	}
}

// isTimedOut reports whether to show node i, which has no ballot, as timed out. The
// first timeouts can decide a round just before the others occur.
func (r *round) isTimedOut(i int, ballots []quorum.Ballot[ballot]) bool {
	f, limit := r.claim.fleet, r.claim.opts.NodeTimeout
	if r.expired.Load() {
		return true
	}
	if !r.requests[i].IsTimedByNode() && r.nodeTimed.Load()&(1<<i) == 0 {
		return f.now()-r.start >= limit
	}
	// The elapsed time may be local delay, so blame the node only if that cannot turn
	// the result into an outage.
	failed, timedOut := 0, false
	for _, b := range ballots {
		if b.Answer.Vote.Failed() {
			failed++
			timedOut = timedOut || errors.Is(b.Answer.Err, node.ErrTimeout) && b.Answer.elapsed >= limit
		}
	}
	return timedOut && failed > len(ballots)-f.quorum
}

// expire gives up on what is unanswered.
//
// A release may have had to wait for its predecessor, which may have used up the
// time: so a round of releases unblocks its caller after NodeTimeout and keeps waiting
// for the nodes for one more NodeTimeout.
func (r *round) expire() {
	if r.pending.Load() == 0 {
		r.votes.Close()
		return
	}
	again := r.expired.Swap(true)
	letGo := r.command.Op.Deletes() && !again
	if !letGo {
		r.suspectSilent()
	}
	r.votes.Close() // before the nodes are given up, so that all that are late are reported as late
	if letGo {
		r.mu.Lock()
		r.timer.Reset(r.claim.opts.NodeTimeout)
		r.mu.Unlock()
		return
	}
	for i := range r.requests {
		if req := &r.requests[i]; req.Command != nil {
			r.giveUp(req)
		}
	}
}

// suspectSilent takes note of the nodes that have not answered, before the
// waiter is let go: what it does next must not wait for them again.
func (r *round) suspectSilent() {
	for i := range r.requests {
		if req := &r.requests[i]; req.Command != nil && r.claim.isBusy(req) {
			r.claim.fleet.voters[i].markSilent(req, suspect, node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout})
		}
	}
}

func (r *round) giveUp(req *request) {
	why := node.ErrWithdrawn
	if r.claim.isBusy(req) {
		why = node.ErrTimeout // the node had it all the time
	}
	if req.Withdraw(why) {
		return
	}
	if e, gaveUp := r.claim.giveUp(req); gaveUp {
		r.apply(req, node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}, time.Since(r.began), e)
	}
}
