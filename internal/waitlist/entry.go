package waitlist

import (
	"container/list"
	"time"
)

// A turn is a client's acquisition of a lock and the handoffs between its callers that follow.
// These constants limit a turn, so that other clients get the lock too.
const (
	MaxHandoffs    = 8
	MaxHandoffTime = time.Second

	// Until a turn is ShortTurn old, MaxHandoffs does not apply to the callers that were waiting
	// when it began. Do not raise it. Other clients wait this long for each turn, and it is the
	// shortest default poll of released clients, which move to another queue node if they see more
	// than MaxHandoffs handoffs in a turn.
	ShortTurn = 250 * time.Millisecond
)

// An Entry is one caller's place in a wait list.
type Entry[W, F any] struct {
	table     *Table[W, F]
	list      *keyList[W, F]
	joinedAt  time.Duration
	limit     time.Duration // see Table.Join
	ready     chan struct{} // see Ready
	contended bool

	// The table's mutex guards the rest.
	handoffs int32         // consecutive handoffs that led to this entry
	since    time.Duration // when the first holder in that sequence acquired the lock
	waiter   *W
	element  *list.Element // nil while the entry is first
}

// A Route is what successive callers have learned about where to queue for a key.
type Route struct {
	Skip      int    // how many of the preferred queue nodes to skip
	Doubted   bool   // releases may be bypassing the queue
	Abandoned string // a value that blocked a queue although no quorum had it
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

// Busy reports whether NoteBusy or Hold was called after the latest call of Fail.
func (e *Entry[W, F]) Busy() bool {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.busy
}

// Obstacle returns why a waiting entry does not have the lock: the first entry holds it, or
// has met failure. stale reports that the failure predates e.
func (e *Entry[W, F]) Obstacle() (held bool, failure *F, stale bool) {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.held, e.list.failure, e.list.failedAt < e.joinedAt
}

// Hold records that the first entry has acquired the lock. queued means that it had to wait in a
// node's queue.
func (e *Entry[W, F]) Hold(queued bool) {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.handoffs == 0 || queued { // a caller whose handoff has failed begins a new turn in the queue
		e.handoffs = 0
		e.since, e.list.queued = now, queued
	}
	e.waiter = nil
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

	next, _ := e.successorLocked(now)
	e.advanceLocked(next, now)
	if next != nil {
		pass(next.waiter)
		close(next.ready)
	}
}

// Handoff is like Done, but returns the next waiter and leaves waking it to the caller. It
// returns nil if nobody waits or a limit on handoffs is reached. Call Done in that case.
func (e *Entry[W, F]) Handoff() (waiter *W, wake func()) {
	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	if e.list.first != e {
		return nil, nil
	}

	e.list.lastHold = max(now-e.since, 1)
	e.recordHoldLocked(now)

	next, _ := e.successorLocked(now)
	if next == nil || !e.turnIncludes(next, now) {
		return nil, nil
	}
	e.advanceLocked(next, now)
	next.handoffs, next.since = e.handoffs+1, e.since
	e.list.handingOff = true
	return next.waiter, func() { close(next.ready) }
}

// turnIncludes reports whether the turn in which e holds the lock may go on with next.
func (e *Entry[W, F]) turnIncludes(next *Entry[W, F], now time.Duration) bool {
	age := now - e.since
	if e.handoffs < MaxHandoffs {
		return age <= MaxHandoffTime
	}
	return age <= ShortTurn && next.joinedAt < e.since
}

// MayExceedMaxHandoffs reports whether e's turn is near or past MaxHandoffs, and still short enough
// to go on.
func (e *Entry[W, F]) MayExceedMaxHandoffs() bool {
	const notice = 3 // in handoffs, because a waiter misses an announcement between its polls

	now := e.table.now()
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.handoffs >= MaxHandoffs-notice && now-e.since <= ShortTurn
}

// HandingOff reports whether the lock is still moving between the callers of this client.
func (e *Entry[W, F]) HandingOff() bool {
	e.table.mu.Lock()
	defer e.table.mu.Unlock()
	return e.list.handingOff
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
