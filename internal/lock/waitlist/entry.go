package waitlist

import (
	"container/list"
	"time"
)

// An Entry is one caller's place in a wait list.
type Entry[W, F any] struct {
	table     *Table[W, F]
	list      *keyList[W, F]
	joinedAt  time.Duration
	ready     chan struct{} // see Ready
	contended bool

	// The table's mutex guards the rest.
	turn    turn // set by a handoff to this entry, or by Hold
	waiter  *W
	element *list.Element // nil while the entry is first
}

// A Route is what successive callers have learned about where and when to ask for a key.
type Route struct {
	Abandoned string // a value that blocked a queue although no quorum had it

	YieldUntil time.Duration // until this time, the callers keep no bare quorum
}

// Ready returns a channel that is closed when e becomes first, or nil if e has always been first.
func (e *Entry[W, F]) Ready() <-chan struct{} { return e.ready }

// Contended reports whether other callers or clients wanted the lock when e joined.
func (e *Entry[W, F]) Contended() bool { return e.contended }

// Joined returns a channel that signals the first entry when another entry joins.
func (e *Entry[W, F]) Joined() <-chan struct{} {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.followers().joined
}

// Route returns the list's route. Only the first entry may use it, while it acquires.
func (e *Entry[W, F]) Route() *Route { return &e.list.route }

// LastHold returns how long this client last kept the lock, including handoffs between its callers.
// Handoff records it, so it is 0 if that lock was lost, detached or replaced by a marker.
func (e *Entry[W, F]) LastHold() time.Duration {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.lastHold
}

// HeldAt returns when a caller in the list last acquired the lock, or 0.
func (e *Entry[W, F]) HeldAt() time.Duration {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.heldAt
}

// Cancel removes a waiting entry. It returns false if e has just become first, in which
// case the caller must wait for Ready and call Done.
func (e *Entry[W, F]) Cancel() bool {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.element == nil {
		return false
	}
	e.list.rest.Remove(e.element)
	return true
}

// Fail shares the first entry's latest failure with the others. asked is when the underlying
// requests began.
func (e *Entry[W, F]) Fail(failure *F, asked time.Duration) {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	e.list.failure, e.list.failedAt = failure, asked
	e.list.busy = false
}

// NoteBusy records that the lock is in use by an unknown holder.
func (e *Entry[W, F]) NoteBusy() {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	e.list.busy = true
}

// An Obstacle describes why a waiting entry does not have the lock.
type Obstacle[F any] struct {
	Held    bool // the first entry holds the lock
	Busy    bool // NoteBusy or Hold was called after the latest call of Fail
	Failure *F   // the first entry's latest failure, or nil
	Stale   bool // that failure predates the waiting entry
}

// Obstacle returns why e does not have the lock.
func (e *Entry[W, F]) Obstacle() Obstacle[F] {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()

	l := e.list
	return Obstacle[F]{Held: l.held, Busy: l.busy, Failure: l.failure, Stale: l.failedAt < e.joinedAt}
}

// Hold records that the first entry has acquired the lock. queued means that it had to wait in a
// node's queue.
func (e *Entry[W, F]) Hold(queued bool) {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.turn.handoffs == 0 || queued { // a caller whose handoff has failed begins a new turn in the queue
		e.turn = turn{began: now}
		e.list.queued = queued
	}
	e.waiter = nil
	e.list.heldAt = now
	e.list.lastWait, e.list.lastHold = now-e.joinedAt, 0
	e.list.held = e.list.first == e
	e.list.busy = true
}

// Done removes e and wakes the next entry. It does nothing unless e is first.
func (e *Entry[W, F]) Done() { e.Leave(func(*W) {}) }

// Leave is like Done, but calls pass with the next waiter, if there is one, before waking it. pass
// runs with the table's mutex held.
func (e *Entry[W, F]) Leave(pass func(next *W)) {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first != e {
		return
	}

	next := e.successorLocked(now)
	e.advanceLocked(next, now)
	if next != nil {
		pass(next.waiter)
		close(next.ready)
	}
}

// advanceLocked replaces the first entry e with the follower next, which is nil if there is none.
func (e *Entry[W, F]) advanceLocked(next *Entry[W, F], now time.Duration) {
	l := e.list
	l.first = next
	l.held, l.handingOff = false, false
	if next == nil {
		l.rest, l.failure, l.emptiedAt = nil, nil, now
		if l.isUnused(now) {
			delete(e.table.lists, l.key)
		}
		return
	}

	select {
	case <-l.rest.joined: // discard a signal that was meant for e
	default:
	}
	l.rest.Remove(next.element)
	next.element = nil
}
