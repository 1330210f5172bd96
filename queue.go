package redlock

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Clients that wait for the same lock queue on one node, its lead. When a holder's release
// deletes the lock's key there, the node gives it to the next client and tells it, and that
// asks the other nodes. So a lock that many wait for costs as many commands as one that
// nobody waits for, and goes to them in the order in which they came.
//
// To the algorithm the lead's yes is the answer to a SET that was long on its way. The
// lock is held by a quorum, as ever: the queue only decides who tries.

// grantTTL limits how long a stalled waiter can block the queue node.
const grantTTL = time.Second

// How long a node is not asked to queue again that cannot, and one that could not just now.
const (
	noQueueFor  = time.Minute
	noQueueOnce = time.Second
)

// lead returns the node on which to queue for the key, or -1 if none is available. All
// clients rank the nodes alike, and each picks the best node that it can use.
func (f *fleet) lead(key string, skip int) int {
	lead, below := -1, ^uint64(0)
	for range skip + 1 {
		next := f.leadBelow(key, below)
		if next < 0 {
			next = f.leadBelow(key, ^uint64(0))
		}
		if lead = next; lead < 0 {
			break
		}
		below = mix(hash(key) ^ f.voters[lead].hash)
	}
	return lead
}

func (f *fleet) leadBelow(key string, below uint64) int {
	seed := hash(key)
	lead, best := -1, uint64(0)
	for i, v := range f.voters {
		if rank := mix(seed ^ v.hash); rank > best && rank < below && v.queues() {
			lead, best = i, rank
		}
	}
	return lead
}

// hash returns the FNV-1a hash of s.
func hash(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return h
}

// mix spreads the bits of x: the last steps of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// queues reports whether the node answers and can queue, for all that is known.
func (v *voter) queues() bool {
	if v.state() != healthy {
		return false
	}
	until := v.noQueue.Load()
	return until == 0 || int64(v.fleet.now()) >= until
}

// queue waits until the lead gives us the lock's key, and returns the attempt that goes on
// from there; nil if no node can queue. first: before all that wait there.
func (q *acquisition) queue(first bool) (*attempt, error) {
	for {
		lead := q.client.fleet.lead(q.turn.line.key, q.turn.line.skip)
		if lead < 0 {
			return nil, nil
		}
		a := q.newAttempt()
		switch got, err := a.queue(lead, first, 0); {
		case err != nil:
			return nil, q.interrupted()
		case got:
			return a, nil
		}
	}
}

// canQueue reports whether the caller queues, and there is a node that can.
func (q *acquisition) canQueue() bool {
	return q.turn != nil && q.client.fleet.lead(q.turn.line.key, 0) >= 0
}

// A headStart is the key that the lead has given an attempt before the others are asked.
type headStart struct {
	lead int // the node
}

// queue queues on a node until that gives us the key. It returns false if the node fails or
// the limit is over, if there is one, and an error if the acquisition has come to its end.
func (a *attempt) queue(lead int, first bool, limit time.Duration) (got bool, err error) {
	f, c := a.client.fleet, a.claim
	ctx := a.ctx
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	c.queuedTTL = min(a.lease.ttl, grantTTL)
	a.kept = nil
	var met foreignValue // on the lead
	times := 0           // in a row
	watch := &a.watch
	watch.since, watch.last = f.now(), f.now() // time before a grant does not count
	for {
		old, wait := "", c.patience()
		if times == 1 {
			old = met.value
		}
		if limit == 0 && times <= 1 && (watch.first || times == 0 && a.turn.line.doubted) {
			wait = a.opts.RetryMin
		}
		r := a.askLead(lead, first, old, wait)
		if r.wait(ctx, f.drainCtx) != nil {
			return a.leaveQueue()
		}
		said := r.results()[lead]
		if said.Vote == node.VoteYes {
			a.head = &headStart{lead}
			return true, nil
		}
		_, _, ballots := r.votes.Result()
		if watch.bypassed(ballots[lead].Answer.Position == 1, said.found, r.start) && limit == 0 {
			*watch, a.turn.line.doubted = queueWatch{}, true
			a.turn.line.skip = (a.turn.line.skip + 1) % len(f.voters)
			return a.leaveQueue()
		}
		if limit == 0 {
			a.turn.line.doubted = watch.first && (watch.changes > 0 || times == 0 && a.turn.line.doubted)
		}
		if said.found != met {
			met, times = said.found, 0
		}
		times++
		due := limit == 0 && times > 1 && bits.OnesCount(uint(times)) == 1 // to look, but seldom at a lock that is held for long
		if said.Vote != node.VoteQueued || f.voters[lead].state() != healthy || due && a.isStuck(lead, met) {
			f.voters[lead].noteNoQueue(said.Vote)
			return a.leaveQueue()
		}
		a.queuedBehind(said, r.start)
		first = false
		early := a.opts.RetryMin - (f.now() - r.start) // the node does not wait, or is in trouble
		if early > 0 && a.sleep(ctx, early) != nil {
			return a.leaveQueue()
		}
	}
}

// A queueWatch detects that releases bypass the queue: the first waiter sees the lock change
// hands more often, or for longer, than local handoffs allow.
type queueWatch struct {
	first       bool
	since, last time.Duration
	holder      foreignValue
	changes     int
}

func (w *queueWatch) bypassed(first bool, holder foreignValue, asked time.Duration) bool {
	if !first || !w.first {
		*w = queueWatch{first: first, holder: holder, since: asked, last: asked}
		return false
	}
	changed, waited := holder != w.holder, w.last-w.since
	w.holder, w.last = holder, asked
	if changed {
		w.changes++
	}
	return changed && (w.changes > maxRun || waited > maxRunTime)
}

// askLead asks a node for the key, or a place in its queue. If the node still has old it
// says so at once.
func (a *attempt) askLead(lead int, first bool, old string, wait time.Duration) *round {
	f := a.client.fleet
	r := a.claim.newRound(node.OpQueue, a.claim.queuedTTL, 1)
	r.command.First, r.command.Wait, r.command.Old = first, wait, old
	if t := f.trace; t.Wait != nil {
		t.Wait(a.caller, WaitInfo{Name: a.name, Call: a.call, Node: f.voters[lead].name})
	}
	r.askOnly(lead)
	return r
}

// leaveQueue gives the attempt up, and returns why the acquisition has ended, if it has.
func (a *attempt) leaveQueue() (got bool, err error) {
	a.claim.undo(false)
	if a.ctx.Err() != nil {
		return false, context.Cause(a.ctx)
	}
	return false, a.client.fleet.errIfClosed()
}

// isStuck reports whether the lead still stores value although no quorum does, as when a
// waiter dies right after its grant. The lead reported value before the last wait, so a
// different value there only means that the queue has advanced.
func (a *attempt) isStuck(lead int, value foreignValue) bool {
	f := a.client.fleet
	suspects, able := f.health()
	if able < f.quorum {
		return true
	}
	nodes, err := f.look(a.ctx, a.claim.key, suspects, a.opts.NodeTimeout)
	if err != nil || nodes[lead].found != value {
		return false
	}
	copies := 0
	for _, n := range nodes {
		if n.found == value {
			copies++
		}
	}
	return copies < f.quorum
}

// patience returns how long a node may keep the claim in its queue if nobody is before it:
// then it is asked again, in case a message was lost, or the holder is gone.
func (c *claim) patience() time.Duration {
	least := c.opts.RetryMax / 4
	return least + c.random(least)
}

// queuedBehind takes note of what the lead said to an attempt whose turn has not come. It found that
// when it was asked, and may have answered much later.
func (q *acquisition) queuedBehind(said NodeResult, asked time.Duration) {
	q.decided(&QuorumError{
		Op: node.OpAcquire.String(), Name: q.name, Need: q.client.fleet.quorum,
		Nodes: []NodeResult{said}, Class: ErrHeld,
	}, asked)
}

// noteNoQueue takes note that the node did not queue a request. One that is in trouble is not
// healthy any more; others are asked again after a while.
func (v *voter) noteNoQueue(said node.Vote) {
	pause := noQueueOnce
	if said == node.VoteError {
		pause = noQueueFor
	}
	if v.state() == healthy {
		v.noQueue.Store(int64(v.fleet.now() + pause))
	}
}

// queueAgain waits for the lock after attempt a has failed, and returns the next one, which
// has begun. It returns nil if the caller is to try again by itself, because no node can
// queue, or too many have failed.
func (q *acquisition) queueAgain(a *attempt, f *failure) (*attempt, error) {
	if q.turn == nil || errors.Is(f.err, ErrNoQuorum) {
		return nil, nil
	}
	inTurn := a != nil && a.head != nil
	if inTurn { // somebody has come in between, who did not queue
		if holder := f.met.found; !holder.known || holder != q.passedBy {
			q.passedBy, q.passes = holder, 0 // to wait longer because of each would starve it
		}
		wait := a.claim.random(doubled(max(settleBase, 2*a.roundTrip), q.passes, q.opts.RetryMax/4))
		q.passes++
		if err := q.sleep(q.ctx, wait); err != nil {
			return nil, q.interrupted()
		}
	}
	return q.queue(inTurn)
}
