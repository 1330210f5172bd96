// Package alarm lets all deadlines of a client share one timer. Nearly every deadline is cancelled
// long before it is due, and a timer for each would be a large part of the cost of a lock.
package alarm

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/minheap"
)

// An Alarm is a place in a Queue. The zero Alarm is not set. It must not be copied while it is set.
type Alarm struct{ entry minheap.Entry[func()] }

// A Queue calls functions at given times. It is safe for concurrent use.
type Queue struct {
	clock clock.Clock
	now   func() time.Duration

	mu      sync.Mutex // guards the following fields, and the alarms
	pending minheap.Heap[func()]
	timer   clock.Timer   // created on demand
	delay   time.Duration // what the timer was set to, if an alarm is pending
}

// NewQueue returns a queue whose times are results of now, which must advance with c.
func NewQueue(c clock.Clock, now func() time.Duration) *Queue { return &Queue{clock: c, now: now} }

// Set calls f in its own goroutine at the time at, unless a is stopped or set again first. now is the
// current time. Like a timer, an alarm can be late under load or after a suspend.
func (q *Queue) Set(a *Alarm, now, at time.Duration, f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending.Remove(&a.entry)
	a.entry.Due, a.entry.Value = at, f
	q.pending.Push(&a.entry)

	// A timer stops during a suspend, so it is only known to fire within its whole delay. That may be
	// too late for a, even if a is not the first alarm.
	if isFirst := q.pending.Peek() == &a.entry; isFirst || at-now < q.delay {
		q.setTimerLocked(q.now()) // if now is out of date, the other alarms must not be late too
	}
}

// Stop cancels the call of a, unless that has begun.
func (q *Queue) Stop(a *Alarm) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending.Remove(&a.entry)
	if q.pending.Len() == 0 && q.timer != nil {
		q.timer.Stop()
	}
}

func (q *Queue) setTimerLocked(now time.Duration) {
	q.delay = q.pending.Peek().Due - now
	if q.timer == nil {
		q.timer = q.clock.AfterFunc(q.delay, q.ring)
	} else {
		q.timer.Reset(q.delay)
	}
}

// ring starts the calls that are due. There may be none, because Stop does not postpone the timer.
func (q *Queue) ring() {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.now()
	for q.pending.Len() > 0 && q.pending.Peek().Due <= now {
		go q.pending.Pop().Value()
	}
	if q.pending.Len() > 0 {
		q.setTimerLocked(now)
	}
}
