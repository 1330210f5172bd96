package waitlist

import "time"

// MaxTurn is the age after which a turn has no more handoffs. Other clients wait up to this long,
// plus one hold, for each turn.
const MaxTurn = 500 * time.Millisecond

// A turn is a client's acquisition of a lock and the handoffs between its callers that follow. It
// has one handoff for each caller that is waiting at its first release, and none after MaxTurn.
type turn struct {
	began    time.Duration // when the first holder acquired the lock
	handoffs int           // so far
	allowed  int           // the number of followers at the first release
}

// Handoff is like Done, but returns the next waiter and leaves waking it to the caller. It
// returns nil if nobody waits or the turn is over. Call Done in that case.
func (e *Entry[W, F]) Handoff() (waiter *W, wake func()) {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first != e {
		return nil, nil
	}

	age := now - e.turn.began
	e.list.lastHold = max(age, 1)
	if !e.list.hasFollowers() {
		return nil, nil
	}

	if e.turn.handoffs == 0 {
		e.turn.allowed = e.list.rest.Len()
	}
	if e.turn.handoffs >= e.turn.allowed || age > MaxTurn {
		return nil, nil
	}

	next := e.successorLocked(now)
	e.advanceLocked(next, now)
	next.turn = e.turn
	next.turn.handoffs++
	e.list.handingOff = true
	return next.waiter, func() { close(next.ready) }
}

// HandingOff reports whether the lock is still moving between the callers of this client.
func (e *Entry[W, F]) HandingOff() bool {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.handingOff
}
