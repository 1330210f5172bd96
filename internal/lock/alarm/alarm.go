// Package alarm lets the deadlines of a client's locks and rounds share one timer. Nearly every deadline
// is cancelled long before it is due, so a timer for each would be wasted.
package alarm

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/minheap"
)

// An Alarm is an entry of a Queue. The zero Alarm is not set. It must not be copied while it is set.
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

// NewQueue returns a queue that gets its timer from c and the time from now. Both must run at the same rate.
func NewQueue(c clock.Clock, now func() time.Duration) *Queue { return &Queue{clock: c, now: now} }

// Set calls f in its own goroutine at the time at, unless a is stopped or set again first. now is the
// current time. Like a timer, an alarm can be late under load or after a suspend.
func (q *Queue) Set(a *Alarm, now, at time.Duration, f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending.Remove(&a.entry)
	a.entry.Due, a.entry.Value = at, f
	q.pending.Push(&a.entry)

	// A timer stops during a suspend, so up to its whole delay may still remain. That can be too late
	// even for an alarm that is not the first.
	if isFirst := q.pending.Peek() == &a.entry; isFirst || at-now < q.delay {
		q.setTimerLocked(q.now()) // the caller's reading may be stale, and would delay the other alarms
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
