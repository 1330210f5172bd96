// Package waitlist orders the callers of one client that wait for the same lock.
//
// Only the first caller of a list talks to the nodes. It stays first until it gives up or its
// lock ends. The others wait in memory. They follow in arrival order, except under overload.
package waitlist

import (
	"container/list"
	"sync"
	"time"
)

// contendedFor is the least time for which a lock counts as contended after this client
// passed it to another client.
const contendedFor = time.Second

// A Table holds one wait list for each key. W is what a waiter leaves for the caller that
// hands the lock to it, and F describes a failed attempt. A Table is safe for concurrent use.
type Table[W, F any] struct {
	now func() time.Duration // always positive

	mu      sync.Mutex
	lists   map[string]*keyList[W, F] // those in use or contended; guarded by mu
	sweepAt int                       // the size of lists that triggers a sweep; guarded by mu
}

// A keyList is the wait list of one key. The table's mutex guards it.
type keyList[W, F any] struct {
	key   string
	first *Entry[W, F] // nil if the list is empty
	rest  *followers   // created on demand, because most held locks have none
	route Route

	held       bool // the first entry holds the lock
	busy       bool // see Obstacle.Busy
	handingOff bool // the first entry received the lock from its predecessor, or is about to
	queued     bool // this client's latest hold began in a node's queue
	failure    *F   // why the first entry does not have the lock, or nil
	failedAt   time.Duration

	passedAt  time.Duration // when this client last passed the lock to another, or 0
	occupant  string        // see Occupied
	heldAt    time.Duration // see Entry.HeldAt
	lastWait  time.Duration // how long the last holder waited
	lastHold  time.Duration // see Entry.LastHold
	emptiedAt time.Duration // when the last entry left, or Occupied was called
}

// followers are the entries behind the first.
type followers struct {
	list.List
	joined   chan struct{} // signals the first entry that another entry has joined
	overload overload
}

func (l *keyList[W, F]) followers() *followers {
	if l.rest == nil {
		l.rest = &followers{joined: make(chan struct{}, 1)}
	}
	return l.rest
}

func (l *keyList[W, F]) hasFollowers() bool { return l.rest != nil && l.rest.Len() > 0 }

// NewTable returns an empty table. now must return positive times.
func NewTable[W, F any](now func() time.Duration) *Table[W, F] {
	return &Table[W, F]{now: now, lists: make(map[string]*keyList[W, F])}
}

// Join appends a waiter to the list for key.
func (t *Table[W, F]) Join(key string, waiter *W) *Entry[W, F] {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.listLocked(key, now)
	e := &Entry[W, F]{table: t, list: l, waiter: waiter, joinedAt: now}
	if l.first == nil {
		l.first, e.contended = e, l.isContended(now)
		l.failure, l.busy = nil, false // a poll may have been parked after its caller had left
		return e
	}
	e.ready, e.element, e.contended = make(chan struct{}), l.followers().PushBack(e), true
	select {
	case l.rest.joined <- struct{}{}:
	default:
	}
	return e
}

// Passed records that a release by this client granted key to another client.
func (t *Table[W, F]) Passed(key string) {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listLocked(key, now).passedAt = now
}

// Occupied records another client's value on the queue node. If the value has changed since the
// last call, Occupied acts like Passed.
func (t *Table[W, F]) Occupied(key, value string) {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.listLocked(key, now)
	if l.occupant != "" && l.occupant != value {
		l.passedAt = now
	}
	l.occupant, l.emptiedAt = value, now
}

// PassedAt returns the time of a recent call of Passed, if there was one.
func (t *Table[W, F]) PassedAt(key string) (time.Duration, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.lists[key]; l != nil && l.passedAt != 0 {
		return l.passedAt, true
	}
	return 0, false
}

// IsContended reports whether the list for key has an entry, or Passed was called recently.
func (t *Table[W, F]) IsContended(key string) bool {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lists[key]
	return l != nil && (l.first != nil || l.isContended(now))
}

// isContended reports whether this client passed the lock to a queued client within
// contendedFor or twice the last wait, whichever is longer.
func (l *keyList[W, F]) isContended(now time.Duration) bool {
	return l.passedAt != 0 && now-l.passedAt < max(contendedFor, 2*l.lastWait)
}

// isUnused reports whether l holds nothing that a later caller needs. A route, an occupant and the
// length of a queued hold outlive the last entry briefly, because they matter once that entry's
// release is answered.
func (l *keyList[W, F]) isUnused(now time.Duration) bool {
	if l.first != nil { // the first entry writes the route without the mutex
		return false
	}
	lingers := l.route != Route{} || l.occupant != "" || l.queued
	return !l.isContended(now) && (!lingers || now-l.emptiedAt >= contendedFor)
}

func (t *Table[W, F]) listLocked(key string, now time.Duration) *keyList[W, F] {
	l := t.lists[key]
	if l != nil && l.isUnused(now) {
		l.route, l.occupant, l.queued = Route{}, "", false
	}
	if l == nil {
		t.sweepLocked(now)
		l = &keyList[W, F]{key: key}
		t.lists[key] = l
	}
	return l
}

// sweepLocked deletes unused lists each time the table has doubled.
func (t *Table[W, F]) sweepLocked(now time.Duration) {
	if len(t.lists) < t.sweepAt {
		return
	}
	for key, l := range t.lists {
		if l.isUnused(now) {
			delete(t.lists, key)
		}
	}
	t.sweepAt = 2*len(t.lists) + 100
}
