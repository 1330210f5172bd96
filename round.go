package redlock

import (
	"context"
	"errors"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A round is one command on every node: it sends the requests, counts the
// answers, and gives up on nodes that time out; see timeout.go.
type round struct {
	claim     *claim
	command   node.Command
	start     time.Duration // just before the first send
	began     time.Time     // the same, for people: reading it is cheap
	special   node.Command  // what the nodes of specials get instead
	specials  uint64        // as bits
	requests  []request     // by node; those not made have a nil node.Command
	votes     *quorum.Round[ballot]
	pending   atomic.Int32  // requests not answered
	expired   atomic.Bool   // NodeTimeout is over
	nodeTimed atomic.Uint64 // bit set of the unanswered requests that their nodes time; see timeout.go

	undoing bool // nobody held the claim
	looking bool // an undo that is also to find out who holds the lock
	force   bool // suspects are asked like the others

	// Suspects are not waited for, once all others have answered: see others.
	suspects uint64        // as bits
	others   atomic.Int32  // not suspect, and not answered
	reserve  atomic.Uint64 // suspects whose probes are not due: asked only if their votes may matter; 0 once that is decided
	forced   atomic.Bool   // they may
	matter   bool          // suspects are waited for if they do
	denied   atomic.Bool   // a node has another's key

	onSent func() // told when all requests are sent; nil: nobody is
	onDone func() // told when all requests are answered; nil: nobody is

	successor *round // a release: the round that gives its keys to the next caller; nil: none

	agreed    atomic.Bool  // an extension: a quorum has agreed
	confirmed atomic.Int32 // a release: how many nodes have deleted the lock

	mu        sync.Mutex
	timer     clock.Timer  // nil until all is sent; guarded by mu
	postponed []func()     // run when nodeTimed becomes empty; guarded by mu
	overtime  bool         // timer is set to the limit on local delay; guarded by mu
	foreign   foreignValue // an undo: the first found; guarded by mu
	holders   int          // how many nodes have it; guarded by mu
	forgetful uint64       // an extension: nodes that had lost the key; guarded by mu
	complete  bool         // of a successor: no release is replaced any more; guarded by mu
}

// A ballot is a node's answer and when it came.
type ballot struct {
	node.Answer
	elapsed time.Duration // since the round began
}

// ask starts the round on all nodes at once. Suspects are asked only as their
// probe and not waited for, unless the others cannot make a quorum. matter: when all
// others have answered, and the votes of the suspects would make the quorum, they are
// waited for, and asked whether their probes are due or not; also when the others take long.
// A release is sent at once to those that may have the key: a deletion must keep its place
// behind the claim's earlier commands.
func (r *round) ask(matter bool) {
	f := r.claim.fleet
	suspects, able := f.health()
	r.force = able < f.quorum
	for i := range f.voters {
		r.add(i)
	}
	if !r.force {
		r.suspects, r.matter = suspects, matter
		r.others.Store(int32(len(f.voters) - bits.OnesCount64(suspects)))
		for i, v := range f.voters {
			if matter && !r.isRelease() && suspects&(1<<i) != 0 && !v.admit(&r.requests[i]) {
				r.reserve.Or(1 << i)
			}
		}
	}
	r.send()
}

// askOnly starts the round on one node, whose answer decides it.
func (r *round) askOnly(i int) {
	r.add(i)
	for other := range r.requests {
		if other != i {
			r.votes.Doubt(other)
		}
	}
	r.send()
}

// startAfter prepares the round, which asks the nodes to replace another claim by its own, to
// be sent by that one's release: see replace.
func (r *round) startAfter(old *claim) {
	r.command.Old = old.value
	r.began = time.Now()
	r.start = r.claim.fleet.now()
}

// replace sends a request that also does what a release of the claim before is to do. It
// returns false if the release must be sent: the node is in trouble, or the release comes
// after the others.
func (r *round) replace(release *request) bool {
	i := release.Index
	r.mu.Lock()
	ok := !r.complete && r.claim.fleet.voters[i].queues() && release.Begin()
	if ok {
		r.requests[i].release = release
		r.add(i)
	}
	r.mu.Unlock()
	if ok {
		r.requests[i].Sent = r.began
		r.claim.send(&r.requests[i])
		if r.requests[i].IsTimedByNode() {
			release.TimeByNode()
		}
	}
	return ok
}

// replaces reports whether a request of the round was sent instead of the release.
func (r *round) replaces(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests[i].release != nil
}

// completed takes note that no more releases are replaced. A node that has none to replace
// because it cannot queue is asked as for any lock, now that the release is on its way.
func (r *round) completed() {
	r.mu.Lock()
	r.complete = true
	r.mu.Unlock()
	r.special = r.command
	r.special.Op, r.special.Old = node.OpAcquire, ""
	for i, v := range r.claim.fleet.voters {
		switch {
		case r.requests[i].Command != nil:
		case v.state() == healthy && !v.queues():
			r.specials |= 1 << i
			r.add(i)
			r.requests[i].Sent = r.began
			r.claim.send(&r.requests[i])
		default:
			r.votes.Doubt(i)
		}
	}
	r.setTimer()
}

// isRelease reports whether the round deletes a lock that was held.
func (r *round) isRelease() bool { return r.command.Op.Deletes() && !r.undoing }

// refusal returns why the round does not send r to v after all, or nil. touched: a SET
// of the claim may have reached the node.
func (r *round) refusal(req *request, v *voter, touched bool) error {
	switch {
	case r.undoing && !r.looking && !touched:
		return ErrNotAsked
	case r.isRelease() && touched: // its confirmation may turn out to matter
		return nil
	case r.matter && r.suspects&(1<<req.Index) == 0: // the round counts on it, even if it is suspect by now
		return nil
	case !r.force && !r.forced.Load() && !v.admit(req):
		return ErrSuspect
	default:
		return nil
	}
}

// silentPart is the part of NodeTimeout, as one of so many, after which a round that the nodes
// have not decided asks its reserve: one of them may hang since just now.
const silentPart = 4

// othersSilent asks the reserve while others have not answered.
func (r *round) othersSilent() {
	if d, _, _ := r.votes.Result(); d == quorum.Open && !r.denied.Load() {
		r.askReserve()
	}
}

// othersAnswered decides about the suspects when all others have answered.
func (r *round) othersAnswered() {
	_, done, _ := r.votes.Result()
	if r.isRelease() {
		done = r.claim.clean()
	}
	need := r.claim.fleet.quorum
	if r.matter && done < need && done+bits.OnesCount64(r.suspects) >= need && r.mayWait() {
		r.askReserve()
		return
	}
	reserve := r.reserve.Swap(0)
	for i := range r.requests {
		if r.suspects&(1<<i) != 0 {
			r.votes.Doubt(i)
		}
		if reserve&(1<<i) != 0 {
			r.requests[i].Withdraw(ErrSuspect)
		}
	}
}

// askReserve asks the suspects that have not been asked.
func (r *round) askReserve() {
	r.forced.Store(true)
	reserve := r.reserve.Swap(0)
	for i := range r.requests {
		if reserve&(1<<i) != 0 {
			r.claim.send(&r.requests[i])
		}
	}
}

// mayWait reports whether the round may wait for its suspects. An acquisition that was
// denied has a contender, whom it keeps out of the nodes that it has got: it waits for
// no longer than nodes take that answer, and not each time.
func (r *round) mayWait() bool {
	if r.command.Op != node.OpAcquire || !r.denied.Load() {
		return true
	}
	fleet := r.claim.fleet
	patience := 2*time.Since(r.began) + minPause
	for i, v := range fleet.voters {
		if r.suspects&(1<<i) != 0 {
			patience = max(patience, 2*time.Duration(v.latency.Load()))
		}
	}
	for i, v := range fleet.voters {
		if r.suspects&(1<<i) != 0 && !v.mayHoldUp(patience) {
			return false
		}
	}
	fleet.clock.AfterFunc(patience, func() {
		for i := range fleet.voters {
			if r.suspects&(1<<i) != 0 {
				r.votes.Doubt(i)
			}
		}
	})
	return true
}

// add makes the request for a node.
func (r *round) add(i int) {
	req := &r.requests[i]
	req.Command, req.Timeout, req.To, req.Index, req.round = &r.command, r.claim.opts.NodeTimeout, r, i, r
	if r.specials&(1<<i) != 0 {
		req.Command = &r.special
	}
	r.pending.Add(1)
}

// send sends the requests made, and sets the time limit: afterwards, so that it
// never meets a request that is still to be sent.
func (r *round) send() {
	r.began = time.Now()
	r.start = r.claim.fleet.now()
	reserve := r.reserve.Load() // answers may change it meanwhile
	for i := range r.requests {
		if req := &r.requests[i]; req.Command != nil && reserve&(1<<i) == 0 {
			req.Sent = r.began
			r.claim.send(req)
		}
	}
	r.setTimer()
	if reserve != 0 {
		r.claim.fleet.clock.AfterFunc(r.claim.opts.NodeTimeout/silentPart, r.othersSilent)
	}
	if r.onSent != nil {
		r.onSent()
	}
}

// Answered implements node.Receiver.
func (r *round) Answered(answered *node.Request, a node.Answer) {
	req := &r.requests[answered.Index]
	elapsed := req.Elapsed
	if elapsed == 0 {
		elapsed = time.Since(r.began)
	}
	a = checked(a)
	e := r.claim.record(req, a)
	r.apply(req, r.withFence(a), elapsed, e)
	if req.release != nil {
		req.release.replaced(a, r.claim.fleet.voters[req.Index])
	}
	pending := r.pending.Add(-1)
	r.endNodeTiming(req.Index)
	if pending > 0 {
		return
	}
	r.mu.Lock()
	if r.timer != nil {
		r.timer.Stop()
	}
	r.mu.Unlock()
	if r.onDone != nil {
		r.onDone()
	}
}

// AnsweredLate implements node.LateReceiver. The reply proves that a SET is no longer
// in the network.
func (r *round) AnsweredLate(answered *node.Request, a node.Answer) {
	i := answered.Index
	if answered.Op.Sets() && r.claim.record(&r.requests[i], a).Settled {
		r.claim.fleet.voters[i].reaper.resolveSet(r.claim.value)
	}
}

// apply acts on an answer.
func (r *round) apply(req *request, a node.Answer, elapsed time.Duration, e effect) {
	i := req.Index
	v := r.claim.fleet.voters[i]
	if !e.silence {
		v.tell(req, a, elapsed)
	}
	v.judge(req, a, elapsed)
	if e.Settled {
		v.reaper.resolveSet(r.claim.value)
	}
	if req.Op == node.OpSwap && a.Vote == node.VoteError {
		v.noteNoQueue(a.Vote)
	}
	if a.Vote == node.VoteForeign {
		r.denied.Store(true)
	}
	r.votes.Answer(i, r.voteOf(a), ballot{a, elapsed})
	if r.suspects != 0 && r.suspects&(1<<i) == 0 && r.others.Add(-1) == 0 {
		r.othersAnswered()
	}
	if r.isRelease() {
		r.confirm(e)
	}
	if a.Passed {
		r.claim.fleet.lines.passed(r.claim.key)
	}
	if r.successor != nil && a.Vote == node.VoteYes && !r.successor.replaces(i) {
		r.claim.wakeNext(i)
	}
	if r.undoing && a.Vote == node.VoteForeign {
		r.noteHolder(r.foreignIn(a))
	}
	switch {
	case r.command.Op == node.OpExtend && a.Vote == node.VoteAbsent:
		r.noteMissing(i)
	case r.command.Op == node.OpHeal && a.Vote == node.VoteYes:
		r.claim.healed(v, e.Again)
	}
	if e.Reap {
		r.claim.reap(i, e.Effect)
	}
	if e.next != nil {
		r.claim.sendNext(e.next)
		if errors.Is(a.Err, node.ErrTimeout) { // waiting for a silent node counts toward the next timeout
			e.next.round.endNodeTiming(i)
		}
	}
}

// voteOf tells what an answer counts as.
func (r *round) voteOf(a node.Answer) quorum.Vote {
	if r.command.Op.Deletes() { // every answer counts, whatever it says: the claim knows what is left
		return quorum.Yes
	}
	return voteOf(a.Vote)
}

// confirm ends a release at a quorum of nodes that had the lock and have deleted it. One
// that never had it, or has lost it, leaves open whether the lock was lost: then all are
// heard.
func (r *round) confirm(e effect) {
	if e.clean && e.held && !e.Denied && int(r.confirmed.Add(1)) == r.claim.fleet.quorum {
		r.votes.Close()
	}
}

// noteHolder ends an undo early when a quorum of nodes turns out to hold one foreign
// value: the rest cannot change who holds the lock.
func (r *round) noteHolder(f foreignValue) {
	if !f.known || r.claim.fleet.orphans.has(f.value) {
		return
	}
	r.mu.Lock()
	if !r.foreign.known {
		r.foreign = f
	}
	if r.foreign == f {
		r.holders++
	}
	held := r.holders >= r.claim.fleet.quorum
	r.mu.Unlock()
	if held {
		r.votes.Close()
	}
}

// foreignIn returns the value that an answer names. SET does not say what it found: there
// an empty one means that it is not known.
func (r *round) foreignIn(a node.Answer) foreignValue {
	return foreignValue{a.Value, a.Value != "" || a.Vote == node.VoteForeign && !r.command.Op.Sets()}
}

// wait waits for the decision, at most until one of the contexts ends, and
// returns the cause if one did first.
func (r *round) wait(ctx, life context.Context) error {
	select {
	case <-r.votes.Decided():
		return nil
	default:
	}
	select {
	case <-r.votes.Decided():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-life.Done():
		return context.Cause(life)
	}
}

// won reports whether the nodes agreed.
func (r *round) won() bool {
	decision, _, _ := r.votes.Result()
	return decision == quorum.Won
}

// results returns what each node said so far.
func (r *round) results() []NodeResult {
	fleet := r.claim.fleet
	_, _, ballots := r.votes.Result()
	limit := r.claim.opts.NodeTimeout
	results := make([]NodeResult, len(ballots))
	for i, b := range ballots {
		n := NodeResult{Node: fleet.voters[i].name, Vote: b.Answer.Vote, Err: b.Answer.Err, Elapsed: b.Answer.elapsed}
		if (b.Vote == 0 || b.Vote == quorum.Late) && r.isTimedOut(i, ballots) {
			n.Vote, n.Err, n.Elapsed = node.VoteUnknown, node.ErrTimeout, limit
		}
		n.Fence = b.Answer.Fence
		if n.Vote == node.VoteForeign || n.Vote == node.VoteQueued {
			n.setFound(r.foreignIn(b.Answer.Answer))
		}
		results[i] = n
	}
	return results
}

// noteMissing takes note that node i has lost the key that the round extends.
func (r *round) noteMissing(i int) {
	r.mu.Lock()
	r.forgetful |= 1 << i
	r.mu.Unlock()
	if r.agreed.Load() {
		r.healForgetful()
	}
}

// healForgetful gives the key back to the nodes that had lost it, now that a
// quorum has agreed to extend it, and to those that turn out so from now on.
func (r *round) healForgetful() {
	r.agreed.Store(true)
	r.mu.Lock()
	forgetful := r.forgetful
	r.forgetful = 0
	r.mu.Unlock()
	if forgetful == 0 {
		return
	}
	heal := r.claim.newRound(node.OpHeal, r.command.TTL, 1)
	for i := range r.requests {
		if forgetful&(1<<i) != 0 {
			heal.add(i)
		}
	}
	heal.send()
}
