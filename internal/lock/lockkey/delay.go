package lockkey

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// The backoff of a delay doubles from minPause to maxPause.
const (
	minPause = 10 * time.Millisecond
	maxPause = time.Second
)

// A Delay applies the loss guard to an attempt that has won with a bare quorum. Such a quorum may
// share only one node with a holder's, and that node may have lost the holder's key. The attempt
// therefore needs one more vote, or must keep its quorum until any holder's lock has expired.
// docs/guarantees.md has the safety argument.
type Delay struct {
	Spec    *Spec
	Key     *Key
	Polling bool // do not use queues

	voters  nodeset.Mask
	replies nodeset.Partial // the votes, and the latest replies of the other nodes
	end     time.Duration   // when every earlier lock has expired
	tries   int
	stalled bool // the StallFunc was called
}

// A StallFunc is called at most once, after a request for the missing vote has failed. If a node
// has refused the key, it is not called during the first NodeTimeout, in which a contender may
// still roll back.
type StallFunc func(left time.Duration, replies nodeset.Partial)

// Run waits until the lock may be returned. set must be a bare quorum whose validity counts from
// start. Run returns the final result of the attempt, and the new start of its validity.
//
// onStall is not a field, because the variables that it captures would then escape to the heap.
func (d *Delay) Run(ctx context.Context, set Result, start time.Duration, onStall StallFunc) (Result, time.Duration) {
	nodes := d.Key.nodes()
	validity := d.Spec.Terms.Window()
	if nodes.Now() >= start+validity {
		return set, start // the caller reports a late attempt
	}
	d.voters = set.bare.state.Yes()
	d.replies = set.bare.replies()
	d.end = nodes.Now() + d.Spec.LossWindow

	for pause := minPause; ; pause = min(2*pause, maxPause) {
		voted := d.seekVote(ctx, pause, d.seekLimit(start+validity), onStall)
		// seekVote does not report that the caller has given up or the client is closing.
		if err := cmp.Or(context.Cause(ctx), context.Cause(nodes.Activity.Draining)); err != nil {
			return Result{Err: err}, start
		}

		var kept bool
		set, start, kept = d.keepQuorum(ctx, set, start, voted)
		if !kept {
			return set, start
		}
		// Only an extension that has won moves start. If it was sent at d.end or later, the voters
		// have kept the key until every earlier lock expired.
		outlastedHolders := start >= d.end
		if voted || outlastedHolders {
			return set, start
		}
	}
}

// seekLimit returns how long the next seekVote may take, if the validity ends at deadline.
func (d *Delay) seekLimit(deadline time.Duration) time.Duration {
	nodes := d.Key.nodes()
	// A hung node must not use up the validity, because the key has to be extended before it ends.
	limit := max((deadline-nodes.Now())/3, time.Millisecond)
	if left := d.end - nodes.Now(); left > 0 {
		limit = min(limit, left) // at d.end, an extension can end the delay without another vote
	}
	return limit
}

// keepQuorum extends the key on the voters if that is due, and checks that their votes still count.
// voted means that another node has just accepted the key. keepQuorum returns set with its latest
// round, and the new start of the validity. If kept is false, it returns the attempt's failure.
func (d *Delay) keepQuorum(ctx context.Context, set Result, start time.Duration, voted bool) (_ Result, _ time.Duration, kept bool) {
	nodes := d.Key.nodes()
	validity := d.Spec.Terms.Window()
	deadline := start + validity // an extension counts only if it is confirmed before this time
	now := nodes.Now()

	// If the last vote came late, a restart may have erased an earlier vote in the meantime.
	mustConfirm := voted && d.Key.mustConfirm(start)
	// Without another vote, only an extension that is sent at d.end or later ends the delay.
	waitIsOver := now >= d.end
	// Extend early, so that the caller gets most of the validity that it asked for.
	needsRenewal := now-start > validity/10
	// If a voter has lost the key, two delayed attempts can each wait for the other's node.
	mayDeadlock := !voted && d.isRefused()

	denied := false
	if mustConfirm || waitIsOver || needsRenewal || mayDeadlock {
		extended := d.extend(ctx)
		if extended.Err != nil { // interrupted
			return extended, start, false
		}
		if extended.Won {
			start = now
		}
		set.round = extended.round
		// An extension that only timed out or failed leaves the old validity, and can be retried.
		// That is not enough if the votes needed confirmation, or if a voter has lost its vote.
		notConfirmed := mustConfirm && !extended.Won
		denied = notConfirmed || slices.ContainsFunc(extended.Replies(), losesVote)
	}
	// Once the validity has ended, the votes no longer count, even if an extension has won since.
	if denied || nodes.Now() >= deadline {
		return Result{unconfirmed: true, round: set.round}, start, false
	}
	return set, start, true
}

// losesVote reports whether a voter's reply rules out a confirmation. A node that has restarted may
// have the key from a snapshot, and is barred from voting for longer than the attempt's validity.
func losesVote(r nodeset.Reply) bool { return r.Vote.Denies() || r.Restart != nil }

// extend extends the key on the voters. It must never set the key there, because the result has
// to prove that each voter has kept the key since its vote.
func (d *Delay) extend(ctx context.Context) Result {
	k := d.Key
	r := newRound(&k.tracker, roundstate.Collect, k.tracker.fencedCommand(node.OpExtend, k.ttl, k.fence))
	r.state.Nodes, r.state.Required = d.voters, d.voters
	r.launch()
	return awaitVotes(ctx, k.nodes().Activity.Draining, r)
}

// seekVote reports whether another node has accepted the key. It pauses before it returns false,
// and takes at most limit in all.
func (d *Delay) seekVote(ctx context.Context, pause, limit time.Duration, onStall StallFunc) bool {
	nodes := d.Key.nodes()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer nodes.Clock.AfterFunc(limit, cancel).Stop()

	d.tries++
	if d.askOthers(ctx, d.Key.Value()) {
		return true
	}
	if nodes.Activity.IsDraining() { // the requests may have failed because the client is closed
		return false
	}
	d.reportStall(onStall)

	paused := nodes.Now()
	if i, ok := d.refusingNode(); ok && !d.Polling {
		switch d.queueAt(ctx, i, pause) {
		case node.VoteYes:
			return true
		case node.VoteQueued: // the request has already waited, at most until the other key's expiry
			pause = minPause
		}
	}
	defer nodes.Clock.AfterFunc(paused+pause-nodes.Now(), cancel).Stop()
	select {
	case <-ctx.Done():
	case <-nodes.Activity.Draining.Done():
	}
	return false
}

// reportStall calls onStall, unless a contender may be about to delete its key.
func (d *Delay) reportStall(onStall StallFunc) {
	left := d.end - d.Key.nodes().Now()
	if !d.stalled && (!d.isRefused() || d.Spec.LossWindow-left >= d.Spec.NodeTimeout) {
		d.stalled = true
		onStall(max(left, 0), slices.Clone(d.replies))
	}
}

// isRefused reports whether a node that has not voted has answered with a denial.
func (d *Delay) isRefused() bool {
	return slices.ContainsFunc(d.replies, func(r nodeset.Reply) bool { return r.Vote.Denies() })
}

// refusingNode returns a node that has another key and can queue. Such nodes take turns.
func (d *Delay) refusingNode() (int, bool) {
	var refusing []int
	for i, m := range d.Key.nodes().Members {
		if d.replies[i].Vote == node.VoteForeign && m.CanQueue(d.Key.tracker.key) {
			refusing = append(refusing, i)
		}
	}
	if len(refusing) == 0 {
		return 0, false
	}
	return refusing[d.tries%len(refusing)], true
}

// queueAt waits at the front of node i's queue, and returns VoteYes if the attempt has gained a
// vote. Polling is not enough: a node with waiters passes the key from one waiter to the next, so
// the key is never free.
//
// queueAt waits with a new token. Leaving a queue releases the token's key, and the attempt must
// keep its own key.
func (d *Delay) queueAt(ctx context.Context, i int, wait time.Duration) node.Vote {
	waiter := New(d.Spec)
	reply, _ := waiter.Enqueue(QueueRequest{Node: i, Front: true, Wait: wait}).Wait(ctx) // no vote if interrupted
	if waiter.granted && !d.askOthers(ctx, waiter.Value()) {
		reply = d.replies[i]
	}
	if d.replies[i].Vote != node.VoteYes { // otherwise the attempt's key has replaced the grant
		waiter.Discard()
	}
	return reply.Vote
}

// askOthers sets the key on the nodes that have not voted, where it may replace old. It reports
// whether any of them said yes.
func (d *Delay) askOthers(ctx context.Context, old token.Value) bool {
	k, nodes := d.Key, d.Key.nodes()
	r := newRound(&k.tracker, roundstate.Vote, k.tracker.fencedCommand(node.OpSwap, k.ttl, k.fence))
	others := r.state.Nodes &^ d.voters
	r.state.Nodes, r.state.Required, r.state.Need = others, others, 1
	if suspects, _ := nodes.Suspects(); others&^suspects != 0 {
		r.state.Suspects, r.state.Required = others&suspects, others&^suspects
	}

	// A node that cannot swap alternately gets a SET, in case it lacks the key, and an extension,
	// in case an earlier SET has arrived late.
	plain := r.command
	plain.Op, r.command.Old = [...]node.Op{node.OpExtend, node.OpHeal}[d.tries%2], string(old)
	for i := range others.Indexes {
		if m := nodes.Members[i]; m.Responsive() && !m.CanQueue(k.tracker.key) && old == k.Value() {
			r.requests[i].Command = &plain
		}
	}
	r.launch()
	voted := false
	for i, reply := range awaitVotes(ctx, nodes.Activity.Draining, r).Replies() {
		if others.Has(i) && reply.Vote != 0 {
			d.replies[i], voted = reply, voted || reply.Vote == node.VoteYes
		}
	}
	return voted
}
