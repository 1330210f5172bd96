package lockkey

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// timedOut is the answer that the client assumes for a node that is too slow.
var timedOut = node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}

// startTimer starts the round's timer, unless all requests are answered.
func (r *round) startTimer() {
	limit := r.tracker.timeout
	if r.command.Op == node.OpQueue {
		limit += node.MaxWait
	}
	r.timing.mu.Lock()
	defer r.timing.mu.Unlock()
	if r.pending.Load() > 0 {
		r.timing.timer = r.nodes().Clock.AfterFunc(limit, r.onTimer)
	}
}

func (r *round) onTimer() {
	if !r.timing.beginOvertime(r.localAllowance()) {
		r.failOverloaded()
		return
	}
	r.shedDeletes()
	r.timing.afterNodes(r.expire)
}

// localAllowance returns how much longer the round waits for nodes that time their
// requests: until the key, if there is one, would have expired, and at most MaxLocalDelay.
func (r *round) localAllowance() time.Duration {
	allowance := r.nodes().MaxLocalDelay
	if life := r.tracker.keyLife(); life > 0 {
		allowance = min(allowance, r.start+life-r.nodes().Now())
	}
	// A node may need two more round trips, for a PING or an earlier command and for
	// a NOSCRIPT retry. That is not overload, however short the TTL.
	return max(allowance, 2*r.tracker.timeout)
}

// shedDeletes withdraws the unsent deletes of a decided round from nodes that never
// received the key. Callers do not wait for a slow minority, so nothing else limits
// its backlog.
func (r *round) shedDeletes() {
	if !r.command.Op.Deletes() || r.decision() == quorum.Open {
		return
	}
	for i := range r.requests {
		if req := &r.requests[i]; req.IsTimedByNode() && !r.tracker.isTouched(i) {
			req.Withdraw(r.nodes().Errors.NotAsked)
		}
	}
}

// failOverloaded ends the round without blaming the nodes. Deletes stay queued.
func (r *round) failOverloaded() {
	unanswered, err := nodeset.Mask(r.timing.byNode.Load()), r.nodes().Errors.Overloaded
	for i := range r.requests {
		if req := &r.requests[i]; unanswered.Has(i) && (req.Op.Deletes() || !req.Withdraw(err)) {
			r.count(i, ballot{node.Answer{Vote: node.VoteUnknown, Err: err}, time.Since(r.began)})
		}
	}
	r.votes.Close()
}

// expire ends the round at the node timeout.
//
// A delete may have spent that time waiting for the previous request. A round of deletes
// therefore wakes its caller at the first timeout, and gives up on the nodes at a second.
func (r *round) expire() {
	if r.pending.Load() == 0 {
		r.votes.Close()
		return
	}
	if first := !r.timing.expired.Swap(true); first && r.command.Op.Deletes() {
		r.votes.Close()
		r.timing.reset(r.tracker.timeout)
		return
	}
	// Mark the slow nodes first, so that the caller's next operation does not wait for them.
	for i := range r.requests {
		if req := &r.requests[i]; r.tracker.isCurrent(req) {
			r.nodes().Members[i].Observe(&req.Request, nodeset.Observation{Answer: timedOut, Repeat: true})
		}
	}
	r.votes.Close() // before giveUp, so that every slow node is reported as late
	for i := range r.requests {
		if req := &r.requests[i]; req.Command != nil {
			r.giveUp(req)
		}
	}
}

func (r *round) giveUp(req *request) {
	reason := node.ErrWithdrawn
	if r.tracker.isCurrent(req) {
		reason = node.ErrTimeout
	}
	if req.Withdraw(reason) {
		return
	}
	if e, next, ok := r.tracker.recordTimeout(req); ok {
		r.apply(req, ballot{timedOut, time.Since(r.began)}, e, next)
	}
}

// closeAfter decides the round after d plus any local delay. The nodes in failed get no
// allowance for local delay.
func (r *round) closeAfter(d time.Duration, failed nodeset.Mask) clock.Timer {
	return r.nodes().Clock.AfterFunc(d, func() {
		for i := range r.requests {
			if failed.Has(i) {
				r.timing.clearByNode(i)
			}
		}
		r.timing.afterNodes(r.votes.Close)
	})
}

// isTimedOut reports whether to show node i, which has no ballot, as timed out. The
// first timeouts can decide a round just before the others occur.
func (r *round) isTimedOut(i int, ballots []quorum.Ballot[ballot]) bool {
	limit := r.tracker.timeout
	if r.timing.expired.Load() {
		return true
	}
	if !r.requests[i].IsTimedByNode() && !r.timing.isByNode(i) {
		return r.nodes().Now()-r.start >= limit
	}
	// The elapsed time may be local delay, so blame the node only if that cannot turn
	// the result into an outage.
	failed, anyTimeout := 0, false
	for _, b := range ballots {
		if b.Answer.Vote.Failed() {
			failed++
			anyTimeout = anyTimeout || errors.Is(b.Answer.Err, node.ErrTimeout) && b.Answer.elapsed >= limit
		}
	}
	return anyTimeout && failed > r.nodes().Spare()
}
