package lockkey

import (
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// After 1/hedgeDivisor of the node timeout, a round asks the suspects that it has skipped, because
// another node may just have started to hang.
const hedgeDivisor = 4

// timedOut is the answer that the client assumes for a node that is too slow.
var timedOut = node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}

// isLong reports whether the round waits longer than NodeTimeout for a client's only node.
func (r *round) isLong() bool {
	return r.nodes().Timeout().IsLong() && r.timeout > r.nodes().NodeTimeout
}

// limit returns how long a node may take.
func (r *round) limit() time.Duration {
	if r.command.Op == node.OpQueue {
		return r.timeout + node.MaxWait
	}
	return r.timeout
}

// after calls f after d, unless the round finishes first.
func (r *round) after(d time.Duration, f func()) {
	r.tracker.mu.Lock()
	defer r.tracker.mu.Unlock()
	if r.state.Pending() != 0 {
		r.timers = append(r.timers, r.nodes().Clock.AfterFunc(d, f))
	}
}

func (r *round) startTimers() {
	t := r.tracker
	t.mu.Lock()
	if r.state.Pending() != 0 {
		r.nodes().Alarms.Set(&r.deadline, r.start, r.start+r.limit(), r.onDeadline)
	}
	hasDeferred := r.state.Deferred != 0
	t.mu.Unlock()

	if hasDeferred {
		r.after(r.timeout/hedgeDivisor, func() { t.step(r.state.AskSuspects) })
	}
}

func (r *round) onDeadline() {
	r.expire(0)
	r.after(r.localAllowance(), r.failOverloaded)
}

// giveUp handles a request with a long timeout that is too late to withdraw. After NodeTimeout, it
// treats the request as timed out, so that the key's delete can be sent. Otherwise the delete would wait
// for the full timeout, and the process might exit first.
func (r *round) giveUp(req *request) {
	if !r.isLong() || req.Op == node.OpQueue || req.Op.Deletes() {
		return
	}
	r.after(r.nodes().NodeTimeout, func() {
		r.count(req, node.Answer{Vote: node.VoteUnknown}, ballot{Answer: timedOut})
	})
}

// expire ends the wait for the nodes in failed.
func (r *round) expire(failed nodeset.Mask) {
	r.tracker.step(func(out []roundstate.Action) []roundstate.Action { return r.state.Expire(out, failed) })
}

// localAllowance returns how long the round waits beyond its deadline for delays in this
// process: until the key, if there is one, would have expired, and at most MaxLocalDelay.
func (r *round) localAllowance() time.Duration {
	allowance := r.nodes().MaxLocalDelay
	if life := r.tracker.keyLife(); life > 0 {
		allowance = min(allowance, r.start+life-r.nodes().Now())
	}
	// A node may need two more round trips, for a PING or an earlier command and for
	// a NOSCRIPT retry. That is not overload, however short the TTL.
	return max(allowance, 2*r.timeout)
}

// failOverloaded ends the round without blaming the nodes. Deletes stay queued.
func (r *round) failOverloaded() {
	err := r.nodes().Errors.Overloaded
	if !r.command.Op.Deletes() {
		for i := range r.state.Nodes.Indexes {
			r.requests[i].Withdraw(err)
		}
	}
	r.tracker.step(func(out []roundstate.Action) []roundstate.Action {
		for i := range r.state.Awaited().Indexes {
			r.requests[i].ballot = ballot{node.Answer{Vote: node.VoteUnknown, Err: err}, time.Since(r.began)}
		}
		return r.state.Cancel(out)
	})
}
