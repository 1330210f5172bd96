package redlock

import (
	"container/list"
	"errors"
	"sync"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Callers of one client that wait for the same lock stand in a line. Only the first asks
// the nodes. The others wait in memory, in the order in which they came, and get the lock
// from one to the next: see successor.

const (
	// maxRun is how often the lock goes from one caller to the next of the same client in
	// a row, and maxRunTime for how long, while other clients may wait for it.
	maxRun     = 8
	maxRunTime = time.Second
	// wantedFor is how long a client remembers at least that others wait for a lock: its
	// callers queue at once then, instead of coming in between.
	wantedFor = time.Second
	longAgo   = -time.Hour
)

// lines are the lines of a client.
type lines struct {
	now func() time.Duration

	mu      sync.Mutex
	byKey   map[string]*line // those in use, and for a while those that others wanted; guarded by mu
	sweepAt int              // how many make looking for old ones worth it; guarded by mu
}

// A line is the callers that want one lock. The mutex of lines guards it.
type line struct {
	key     string
	skip    int           // how many queue nodes to pass over; only the caller whose turn it is uses it
	doubted bool          // releases may bypass the queue; like skip
	turn    *turn         // of the caller that asks the nodes, or holds the lock; nil: nobody does
	waiting list.List     // of the others, each a *lineWaiter, in order
	passed  time.Duration // when a release of ours last gave the lock to another client
	waited  time.Duration // how long the last caller did that got the lock
	held    bool          // the caller whose turn it is has the lock
	goesOn  bool          // it got the lock from the caller before, or is about to
	last    *QuorumError  // why it has not; nil: that is not known
	lastAt  time.Duration // since when that is known
}

// A lineWaiter is a caller that is not the first.
type lineWaiter struct {
	line        *line
	acquisition *acquisition
	since       time.Duration // when it came
	place       *list.Element // in the line, which lets go of it when its turn comes
	ready       chan *turn    // has room for one
}

// A turn is the right of one caller to ask the nodes for a lock, and to hold it. It ends
// with the lock or, if there is none, with the acquisition.
type turn struct {
	lines  *lines
	line   *line
	came   time.Duration // when the caller did
	wanted bool          // others have waited for the lock just now
	join   chan struct{} // has room for one; told when another caller comes
	begun  *attempt      // that the release of the lock before has sent; nil: none

	// The lock may have been another client's before so many of its holders, from then on.
	run   int
	since time.Duration
}

func newLines(now func() time.Duration) *lines {
	return &lines{now: now, byKey: make(map[string]*line)}
}

// enter returns the caller's turn, or else what it has to wait for.
func (ls *lines) enter(q *acquisition) (*turn, *lineWaiter) {
	key := q.opts.key(q.name)
	now := ls.now()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.lineLocked(key, now)
	if l.turn == nil {
		l.turn = &turn{lines: ls, line: l, came: now, wanted: l.isWanted(now), join: make(chan struct{}, 1)}
		return l.turn, nil
	}
	w := &lineWaiter{line: l, acquisition: q, since: now, ready: make(chan *turn, 1)}
	w.place = l.waiting.PushBack(w)
	select {
	case l.turn.join <- struct{}{}: // what the first has met may be over
	default:
	}
	return nil, w
}

// isWanted reports whether others are likely to wait for the lock. A release of ours has met
// some not long ago, as long as waits take.
func (l *line) isWanted(now time.Duration) bool {
	return now-l.passed < max(wantedFor, 2*l.waited)
}

// passed takes note that a release of ours has given the lock to another client that waited.
func (ls *lines) passed(key string) {
	now := ls.now()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.lineLocked(key, now).passed = now
}

// lastPassed returns when a release of ours last gave the lock to another client; long ago
// if none did.
func (ls *lines) lastPassed(key string) time.Duration {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.byKey[key]; l != nil {
		return l.passed
	}
	return longAgo
}

// lineLocked returns the line for a key. ls.mu is held.
func (ls *lines) lineLocked(key string, now time.Duration) *line {
	l := ls.byKey[key]
	if l == nil {
		ls.sweepLocked(now)
		l = &line{key: key, passed: longAgo}
		ls.byKey[key] = l
	}
	return l
}

// sweepLocked forgets the lines that nobody stands in, now and then. ls.mu is held.
func (ls *lines) sweepLocked(now time.Duration) {
	if len(ls.byKey) < ls.sweepAt {
		return
	}
	for key, l := range ls.byKey {
		if l.turn == nil && !l.isWanted(now) {
			delete(ls.byKey, key)
		}
	}
	ls.sweepAt = 2*len(ls.byKey) + 100
}

// leave takes a caller out of the line. It returns false if the caller's turn has come in
// this moment.
func (ls *lines) leave(w *lineWaiter) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if w.place == nil {
		return false
	}
	w.line.waiting.Remove(w.place)
	return true
}

// joined tells when another caller has come to wait behind this one; never for a nil turn.
func (t *turn) joined() <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.join
}

// lastOf returns why w has not got the lock, or nil if nobody knows. It names no holder if
// that is a caller of this client, or one that was met before w came: it may be gone since.
func (ls *lines) lastOf(w *lineWaiter) *QuorumError {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := w.line
	if l.held || l.last != nil && errors.Is(l.last.Class, ErrHeld) && l.lastAt < w.since {
		q := w.acquisition
		return &QuorumError{Op: node.OpAcquire.String(), Name: q.name, Need: q.client.fleet.quorum, Class: ErrHeld}
	}
	return l.last
}

// note takes note of why the caller does not have the lock, and since when that is known.
func (t *turn) note(last *QuorumError, since time.Duration) {
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	t.line.last, t.line.lastAt = last, since
}

// hold takes note that the caller has the lock.
func (t *turn) hold() {
	now := t.lines.now()
	if t.run == 0 {
		t.since = now
	}
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	t.line.waited = now - t.came
	t.line.held = t.line.turn == t
}

// end gives the turn to the next caller. After the first time, and for a nil turn, it does
// nothing.
func (t *turn) end() {
	if t == nil {
		return
	}
	if w, next := t.next(); w != nil {
		w.ready <- next
	}
}

// next ends the turn, if it has not ended before. It returns the caller that waits first, if
// there is one, and its turn, which the caller is still to be told.
func (t *turn) next() (*lineWaiter, *turn) {
	now := t.lines.now()
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	l := t.line
	if l.turn != t {
		return nil, nil
	}
	l.held, l.goesOn = false, false
	first := l.waiting.Front()
	if first == nil {
		l.turn, l.last = nil, nil
		if !l.isWanted(now) {
			delete(t.lines.byKey, l.key)
		}
		return nil, nil
	}
	w := l.waiting.Remove(first).(*lineWaiter)
	w.place = nil
	l.turn = &turn{lines: t.lines, line: l, came: w.since, wanted: true, join: make(chan struct{}, 1)}
	return w, l.turn
}

// goesOn reports whether the lock still goes from caller to caller of this client.
func (t *turn) goesOn() bool {
	t.lines.mu.Lock()
	defer t.lines.mu.Unlock()
	return t.line.goesOn
}

// successor ends the turn of a caller that releases the lock, and returns the attempt of the
// next one, which is to begin with that release, and what tells that caller. It returns nil
// if nobody waits, or another client must have its chance.
func (t *turn) successor() (*attempt, func()) {
	if t == nil || t.run >= maxRun || t.lines.now()-t.since > maxRunTime {
		return nil, nil
	}
	w, next := t.next()
	if w == nil {
		return nil, nil
	}
	t.lines.mu.Lock()
	t.line.goesOn = true
	t.lines.mu.Unlock()
	next.run, next.since = t.run+1, t.since
	w.acquisition.turn = next
	next.begun = w.acquisition.newAttempt()
	return next.begun, func() { w.ready <- next }
}
