package waitlist

import "time"

// An overload is a list's estimate of how long its callers wait before they give up.
//
// Under overload, the oldest caller is always about to give up, and would waste its client's turn.
// After the first caller has given up, the list therefore assumes that the others have the same
// patience, and prefers callers that have most of it left. Skipped callers stay in the list.
// Deadlines cannot replace the estimate, because they do not show an HTTP client's timeout.
type overload struct {
	patience time.Duration // the duration of the call that gave up
	until    time.Duration // a list may never become empty, so a wrong estimate must expire
}

// overloadLife is the lifetime of an estimate, as a multiple of the patience. Lasting overload
// wastes one hold each time the estimate expires.
const overloadLife = 5

// skips reports whether a caller that joined at the given time should let a later caller go first.
func (o overload) skips(joinedAt, now time.Duration) bool {
	waited := now - joinedAt
	hasTime := waited <= o.patience/4
	isMorePatient := waited > o.patience+o.patience/8 // it has a longer limit, or none

	return now < o.until && !hasTime && !isMorePatient
}

// GiveUp records that the caller of e has run out of time or was cancelled, while it waited or held
// the lock. It does nothing unless e is first.
func (e *Entry[W, F]) GiveUp() {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first != e || !e.list.hasFollowers() {
		return
	}

	// A job that is stopped after a short wait and a long hold is no sign of overload.
	patience := now - e.joinedAt
	if mostlyWaited := !e.list.held || e.list.lastWait > patience/2; mostlyWaited {
		e.list.rest.overload = overload{patience: patience, until: now + overloadLife*patience}
	}
}

// successorLocked returns the oldest follower that is not skipped, or the newest if all are. It
// returns nil if there are no followers.
func (e *Entry[W, F]) successorLocked(now time.Duration) (next *Entry[W, F]) {
	if !e.list.hasFollowers() {
		return nil
	}

	for element := e.list.rest.Front(); element != nil; element = element.Next() {
		next = element.Value.(*Entry[W, F])
		if !e.list.rest.overload.skips(next.joinedAt, now) {
			break
		}
	}
	return next
}
