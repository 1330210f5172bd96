package waitlist

import (
	"math"
	"time"
)

// Under overload, the oldest caller is always about to give up. It would waste its client's turn,
// so the turn goes to the oldest caller that has time to use it. The callers that are passed over
// stay in the list.

// Limits are the times that a caller has left when it joins. Zero means no limit.
type Limits struct {
	Wait time.Duration // to acquire the lock
	Work time.Duration // to acquire the lock and finish its work
}

// needs are the times that a caller is expected to need once its turn has come.
type needs struct {
	attempt time.Duration
	work    time.Duration // includes attempt
}

// needsLocked returns the needs of the callers in e's list, which must have followers.
func (e *Entry[W, F]) needsLocked() needs {
	attempt := e.table.attemptTime()
	// The margin allows for holds that vary, and for a last hold that its deadline has cut short.
	return needs{attempt: attempt, work: attempt + e.list.rest.lastWork*3/2}
}

// spare returns how much longer e can wait and still use a turn. It is negative if it is too late.
func (e *Entry[W, F]) spare(need needs, now time.Duration) time.Duration {
	age := max(now-e.joinedAt, 0)
	longest := min(longestWait(e.limits.Wait, need.attempt), longestWait(e.limits.Work, need.work))

	// A caller that has clearly outlived the hidden limit does not have that limit.
	if hidden := e.list.rest.hiddenLimit; age <= hidden+need.attempt {
		longest = min(longest, longestWait(hidden, need.work))
	}
	return longest - age
}

// CancelledInTurn records that the context of the first entry was cancelled in a step that no
// follower can continue, such as its attempt or its work. The cause may be a limit that no deadline
// shows, such as an HTTP client's timeout. The followers are assumed to have the same limit, until
// a caller gets the lock after a longer wait.
func (e *Entry[W, F]) CancelledInTurn() {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first == e && e.list.hasFollowers() {
		e.list.rest.hiddenLimit = now - e.joinedAt
	}
}

// recordWorkLocked learns from e, which has held the lock until now.
func (e *Entry[W, F]) recordWorkLocked(now time.Duration) {
	rest, waited := e.list.rest, e.list.lastWait
	if rest == nil {
		return
	}
	if waited > rest.hiddenLimit {
		rest.hiddenLimit = 0
	}
	// A caller without a limit may be a batch job, whose long hold says nothing about requests.
	if e.limits.Work != 0 || rest.hiddenLimit != 0 {
		rest.lastWork = now - e.joinedAt - waited
	}
}

// longestWait returns how much of limit a caller can spend waiting. That is at least half, because
// need is only an estimate, and must not starve the callers that have short limits.
func longestWait(limit, need time.Duration) time.Duration {
	if limit == 0 {
		return math.MaxInt64
	}
	return max(limit-need, limit/2)
}

// successorLocked returns the oldest follower that has time to use a turn. If there is none, it
// returns the follower that lacks the least time, or nil if there are no followers.
func (e *Entry[W, F]) successorLocked(now time.Duration) (next *Entry[W, F], hasTime bool) {
	if !e.list.hasFollowers() {
		return nil, false
	}

	need, most := e.needsLocked(), time.Duration(math.MinInt64)
	for element := e.list.rest.Front(); element != nil && most < 0; element = element.Next() {
		follower := element.Value.(*Entry[W, F])
		if spare := follower.spare(need, now); spare >= most {
			next, most = follower, spare
		}
	}
	return next, most >= 0
}

// StepAside lets a follower go first if that follower has time to use a turn, and the first entry e
// does not. It then calls pass as Leave does and returns true, and e must wait for Ready again.
func (e *Entry[W, F]) StepAside(pass func(next *W)) bool {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	next, hasTime := e.successorLocked(now)
	if !hasTime || e.spare(e.needsLocked(), now) >= 0 {
		return false
	}

	e.advanceLocked(next, now)
	pass(next.waiter)
	close(next.ready)

	e.handoffs = 0
	e.ready = make(chan struct{})
	e.element = e.list.rest.PushFront(e)
	return true
}
