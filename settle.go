package redlock

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A split is settled by trying again soon, after random waits in a window that
// doubles from settleBase, or twice the round trip, to RetryMax, up to
// settleTries times in all.
const (
	settleTries = 8
	settleBase  = 2 * time.Millisecond
)

// A sighting is a token that holds or could hold the lock, and when it was first seen.
type sighting struct {
	found foreignValue
	since time.Duration
}

// stayed reports whether the token of s was seen NodeTimeout ago or before, in s or in
// met, the sighting of earlier attempts, which it brings up to date. An attempt that
// failed would have been undone by now.
func (s sighting) stayed(met *sighting, q *acquisition) bool {
	if s.found != met.found || s.since < met.since {
		*met = s
	}
	return q.client.fleet.now()-met.since >= q.opts.NodeTimeout
}

// A failure is an acquisition that did not succeed.
type failure struct {
	claim    *claim
	err      error    // for the caller
	final    bool     // trying again cannot help
	timedOut bool     // timeouts left no quorum
	splits   int      // that the caller has met
	met      sighting // with ErrHeld: the holder
}

// settle makes attempts until one succeeds, somebody holds the lock, the nodes
// cannot make a quorum, or a split was not settled in settleTries. first is the first of
// them, if it has begun. splits is how many the caller has met before: the more, the larger
// the crowd that must spread. A caller that can queue makes only one attempt.
func (q *acquisition) settle(first *attempt, splits int) (*Lock, *failure) {
	c := q.client
	past := tries{limit: settleTries}
	if q.canQueue() {
		past.limit = 1
	}
	var inVain time.Duration // waited for connections
	for a := first; ; {
		admitted := a == nil // other attempts already have a key on some node
		if admitted {
			if f := q.admit(&inVain, past.count); f != nil {
				return nil, f
			}
			a = q.newAttempt()
			a.waits = past.count == 0 || past.hasty
		}
		began := c.fleet.now()
		lock, interrupted := a.run()
		if admitted {
			q.freeSlot()
		}
		if lock != nil {
			q.traceAttempt(a, past.count, nil)
			return lock, nil
		}
		if interrupted != nil {
			return nil, q.brokenOff()
		}
		found, again := past.judge(q, a)
		found.Connecting = inVain
		q.traceAttempt(a, past.count-1, found)
		var next *attempt
		if again {
			left := q.opts.NodeTimeout - (c.fleet.now() - began)
			var err error
			if next, found, err = q.settleSplit(a, splits, left); err != nil {
				return nil, q.brokenOff()
			}
			splits++
		}
		if found != nil {
			q.decided(found, began)
			f := &failure{
				claim: a.claim, err: found,
				final: a.hopeless, timedOut: a.timedOut, splits: splits,
			}
			if errors.Is(found.Class, ErrHeld) {
				f.met = past.met
			}
			return nil, f
		}
		a = next
	}
}

// settleSplit waits after attempt a, which has not decided who holds the lock. If a node can
// queue, the contenders do so there: the first returns its next attempt, which has begun,
// and the others wait until that may have the lock, and look. It returns who holds it then,
// or nothing: the caller tries again. left is what the attempt has left of its NodeTimeout:
// the look takes no longer, so that both together are one round.
func (q *acquisition) settleSplit(a *attempt, splits int, left time.Duration) (next *attempt, held *QuorumError, err error) {
	f, base := q.client.fleet, max(settleBase, 2*a.roundTrip)
	wait := a.claim.random(doubled(base, splits, q.opts.RetryMax))
	limit := min(base+wait, q.opts.RetryMax)
	lead := f.lead(a.claim.key, 0)
	canQueue := lead >= 0 && !a.holder.known && !q.opts.Polling
	if !canQueue || a.head != nil { // somebody came in between
		if err := q.sleep(q.ctx, wait); err != nil || !canQueue {
			return nil, nil, err
		}
		limit -= wait
	}
	next = q.newAttempt()
	if got, err := next.queue(lead, a.head != nil, limit); err != nil || got {
		return next, nil, err
	}
	held, err = q.look(left)
	return nil, held, err
}

// look returns who holds the lock, if a quorum of nodes says so within limit.
func (q *acquisition) look(limit time.Duration) (held *QuorumError, err error) {
	f := q.client.fleet
	suspects, able := f.health()
	if able < f.quorum || limit <= 0 {
		return nil, nil
	}
	e := &QuorumError{Op: node.OpAcquire.String(), Name: q.name, Need: f.quorum, Class: ErrHeld}
	e.Nodes, err = f.look(q.ctx, q.opts.key(q.name), suspects, limit)
	if err != nil || e.holder(f.orphans.has).nodes < f.quorum {
		return nil, err
	}
	return e, nil
}

// brokenOff is the failure of an acquisition that its context or the client's end broke off.
func (q *acquisition) brokenOff() *failure { return &failure{err: q.interrupted(), final: true} }

// tries are what the attempts of one turn have found out together.
type tries struct {
	count int
	limit int      // how many there are at most
	hasty bool     // one did not wait for suspects: the next one does
	met   sighting // of the token that holds, or could
}

// judge says why attempt a failed, in the light of those before it, and whether another
// one can tell more.
func (t *tries) judge(q *acquisition, a *attempt) (found *QuorumError, again bool) {
	t.count++
	last := t.count == t.limit
	found = a.classify()
	switch {
	case a.holder != t.met.found:
		t.met = sighting{a.holder, q.client.fleet.now()}
	case found.Class == nil && t.met.found.known && (t.met.stayed(&t.met, q) || last):
		found.Class = ErrHeld
	}
	if a.hasty && !t.hasty && !last {
		t.hasty = true
		found.Class = nil
	}
	switch {
	case found.Class != nil:
		return found, false
	case !last:
		return found, true
	case a.blind, a.unlike:
		found.Class = ErrNoQuorum
	default:
		found.Class = ErrSplit
	}
	return found, false
}

// traceAttempt tells Trace of an attempt. err is nil if it won.
func (q *acquisition) traceAttempt(a *attempt, try int, err error) {
	if t := q.client.fleet.trace; t.Attempt != nil {
		t.Attempt(q.caller, AttemptInfo{Name: q.name, Call: q.call, Token: a.claim.token(), Try: try + 1, Elapsed: a.elapsed, Err: err})
	}
}

// doubled returns d doubled n times, at most limit.
func doubled(d time.Duration, n int, limit time.Duration) time.Duration {
	for ; n > 0 && d < limit; n-- {
		d *= 2
	}
	return min(d, limit)
}
