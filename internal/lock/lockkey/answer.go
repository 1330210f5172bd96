package lockkey

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lock/ledger"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A ballot is a node's answer, as it counts, and its latency.
type ballot struct {
	node.Answer
	elapsed time.Duration
}

// Answered implements node.Receiver.
func (r *round) Answered(answered *node.Request, a node.Answer) {
	req := &r.requests[answered.Index]
	a = nodeset.Sanitize(a)
	b := r.observe(req, a) // first, because the deciding vote wakes the caller
	r.tracker.trackDoubt(answered, a, r.start)
	r.count(req, a, b)
}

// count applies an answer and its ballot to the round.
func (r *round) count(req *request, a node.Answer, b ballot) {
	t := r.tracker
	event := roundstate.Answer{Node: req.Index, Vote: a.Vote, Ballot: r.voteOf(&b.Answer), TimedOut: errors.Is(a.Err, node.ErrTimeout)}

	t.mu.Lock()
	t.trackQueueEntryLocked(req, a)
	if a.Vote.Denies() {
		now := r.nodes().Now()
		event.KeyExpired = t.validTo != 0 && now >= t.validTo
		t.state.DeniedAt(req.Index, ledger.Time(now))
	}
	actions, receipt := r.state.Answer(make([]roundstate.Action, 0, 2), event)
	r.trackExpiryLocked(&req.Request, a)
	if receipt.Counted {
		req.ballot = b
	}
	t.signalIdleLocked()
	t.mu.Unlock()

	r.op.answered(req.Index, b.Answer, receipt)
	roundstate.Run(actions)
	t.confirmGain(receipt)
	if receipt.Ended && r.unfinished.Add(-1) == 0 {
		r.finish()
	}
}

// AnsweredLate implements node.LateReceiver. The reply proves that a SET is no longer in flight, or
// tells a retried release what its earlier delete has found.
func (r *round) AnsweredLate(req *node.Request, a node.Answer) {
	if r.isLong() { // see setTimeout
		r.nodes().Members[req.Index].ObserveLate(time.Since(r.began))
	}

	r.tracker.trackDoubt(req, a, r.start)
	var receipt roundstate.Receipt
	r.tracker.step(func(out []roundstate.Action) []roundstate.Action {
		matters := req.Op.Sets() || req.Op.Deletes() && r.tracker.state.DefersCleanup()
		if matters && !r.state.Pending().Has(req.Index) {
			out, receipt = r.state.Answer(out, roundstate.Answer{Node: req.Index, Vote: a.Vote})
		}
		r.trackExpiryLocked(req, a)
		return out
	})
	r.tracker.confirmGain(receipt)
}

// trackExpiryLocked records how long a node that has accepted a TTL must keep the key. The node has run
// the command no earlier than the round's start, and its clock may be fast by the drift.
func (r *round) trackExpiryLocked(req *node.Request, a node.Answer) {
	if a.Vote == node.VoteYes && (req.Op.Sets() || req.Op == node.OpExtend) {
		r.tracker.state.KeptUntil(req.Index, ledger.Time(r.start+req.TTL-r.drift))
	}
}

// observe updates what the client knows about the node, and returns the ballot for its answer.
func (r *round) observe(req *request, a node.Answer) ballot {
	member := r.nodes().Members[req.Index]
	o := nodeset.Observation{Answer: member.Identify(req.Op, requireFence(req.Command, requireReplaced(req.Command, a)))}
	if a.Vote.Replied() { // otherwise another goroutine may still write these fields
		o.Elapsed, o.Delayed = req.Elapsed, req.Sent.IsZero()
	}
	if o.Elapsed == 0 {
		o.Elapsed = time.Since(r.began)
	}
	o.MayBeDenied = r.mayBeDenied
	member.Observe(&req.Request, o)
	if o.Passed {
		r.tracker.env.Hooks.Passed(r.tracker.key)
	}
	if req.Op == node.OpSwap && o.Vote == node.VoteError {
		member.AvoidQueueing(req.Key, o.Err)
	}
	return ballot{o.Answer, o.Elapsed}
}

func (r *round) voteOf(a *node.Answer) quorum.Vote {
	switch {
	case a.Vote == node.VoteYes && !r.isTooYoung(a):
		return quorum.Yes
	case a.Vote.Denies():
		return quorum.No
	default:
		return quorum.Fault
	}
}
