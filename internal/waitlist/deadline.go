package waitlist

import (
	"math"
	"time"
)

// Under overload, the oldest caller is always about to give up, and would waste its client's turn.
// The turn therefore goes to the oldest caller that has time to use it. Skipped callers stay in the
// list.

// A forecast is what a list has learned from the callers that ran out of time in their turn.
type forecast struct {
	// hold is the latest hold of a caller with a limit. It is 0 until a limit has cut a hold short,
	// because the limits of many callers apply only to their wait.
	hold time.Duration

	// hiddenLimit is assumed for all callers, in addition to their own limits, unless it is 0.
	// See Entry.InterruptedInTurn.
	hiddenLimit time.Duration
}

// longestWait returns how much of limit a caller can spend waiting, if its attempt takes the given
// time. The times are estimates, so lower bounds keep them from starving callers with short limits.
func (f *forecast) longestWait(limit, attempt time.Duration) time.Duration {
	if limit == 0 {
		return math.MaxInt64
	}
	beforeAttempt := max(limit-attempt, limit/2)
	hold := f.hold * 3 / 2 // holds vary, and the latest may have been cut short
	return max(beforeAttempt-hold, limit/10)
}

// spareLocked returns how much longer e can wait and still use a turn. The result is negative if it
// is too late. The list must have followers.
func (e *Entry[W, F]) spareLocked(attempt, now time.Duration) time.Duration {
	f := &e.list.rest.forecast
	age := max(now-e.joinedAt, 0)
	longest := f.longestWait(e.limit, attempt)

	// A caller that has clearly outlived the hidden limit does not have that limit.
	if age <= f.hiddenLimit+attempt {
		longest = min(longest, f.longestWait(f.hiddenLimit, attempt))
	}
	return longest - age
}

// successorLocked returns the oldest follower that has time to use a turn, and its spare time. If
// there is none, it returns the follower that lacks the least time, or nil without followers.
func (e *Entry[W, F]) successorLocked(now time.Duration) (next *Entry[W, F], spare time.Duration) {
	if !e.list.hasFollowers() {
		return nil, 0
	}

	attempt := e.table.attemptTime()
	spare = math.MinInt64
	for element := e.list.rest.Front(); element != nil && spare < 0; element = element.Next() {
		follower := element.Value.(*Entry[W, F])
		if s := follower.spareLocked(attempt, now); s >= spare {
			next, spare = follower, s
		}
	}
	return next, spare
}

// StepAside lets a follower go first if the first entry e has no time to use a turn, and that
// follower has more. It then calls pass as Leave does and returns true, and e must wait for Ready.
func (e *Entry[W, F]) StepAside(pass func(next *W)) bool {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if !e.list.hasFollowers() {
		return false
	}
	spare := e.spareLocked(e.table.attemptTime(), now)
	if spare >= 0 {
		return false
	}
	next, nextSpare := e.successorLocked(now)
	if spare >= nextSpare {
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

// InterruptedInTurn records that the context of the first entry has ended in a step that no
// follower can continue, such as its attempt or its hold. The cause may be a limit that no deadline
// shows, such as an HTTP client's timeout. The followers are assumed to have the same limit, until
// a caller gets the lock after a longer wait.
func (e *Entry[W, F]) InterruptedInTurn() {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first != e || !e.list.hasFollowers() {
		return
	}

	// A job that is stopped after a short wait and a long hold is no sign of overload.
	age := now - e.joinedAt
	if mostlyWaited := !e.list.held || e.list.lastWait > age/2; mostlyWaited {
		e.list.rest.forecast.hiddenLimit = age
	}
}

// recordHoldLocked updates the forecast when e releases the lock.
func (e *Entry[W, F]) recordHoldLocked(now time.Duration) {
	if !e.list.hasFollowers() {
		return
	}
	f := &e.list.rest.forecast
	age, waited := now-e.joinedAt, e.list.lastWait
	if waited > f.hiddenLimit {
		f.hiddenLimit = 0
	}
	if e.limit == 0 && f.hiddenLimit == 0 {
		return // this may be a batch job, whose long hold says nothing about requests
	}

	// A hold ends with the limit if the work uses the same context, or if the caller was still
	// waiting for the other locks of a set.
	endedAtLimit := (age - e.limit).Abs() <= e.table.attemptTime()
	if endedAtLimit || f.hiddenLimit != 0 || f.hold != 0 {
		f.hold = age - waited
	}
}
