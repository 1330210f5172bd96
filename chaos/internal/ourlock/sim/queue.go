package sim

import (
	"container/heap"
	"sync"
	"time"
)

// An eventQueue calls scheduled functions from a single goroutine, ordered by time and then by
// insertion. The functions must not sleep. One timer per event would also work, but each timer
// function runs in a new goroutine, and growing those stacks costs a quarter of a simulation's
// time. Create an eventQueue with newEventQueue, and stop it with close.
type eventQueue struct {
	timer *time.Timer   // expires when the next event is due
	ended chan struct{} // closed when the goroutine has ended

	mu     sync.Mutex
	events events // guarded by mu
	last   int    // number of the latest event; guarded by mu
	closed bool   // guarded by mu
}

func newEventQueue() *eventQueue {
	q := &eventQueue{timer: time.NewTimer(time.Hour), ended: make(chan struct{})}
	go q.run()
	return q
}

// close discards the pending events and waits for the goroutine to exit.
func (q *eventQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.wakeAfter(0)
	q.mu.Unlock()
	<-q.ended
}

// after calls f once d has passed.
func (q *eventQueue) after(d time.Duration, f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.last++
	e := &event{bubble{}.Now() + d, q.last, f}
	heap.Push(&q.events, e)
	if q.events[0] == e {
		q.wakeAfter(d)
	}
}

// wakeAfter sets the timer to at least 1 ns: in a synctest bubble, a timer that is already
// due can crash the race detector.
func (q *eventQueue) wakeAfter(d time.Duration) { q.timer.Reset(max(d, 1)) }

func (q *eventQueue) run() {
	defer close(q.ended)
	for {
		<-q.timer.C
		f, closed := q.next()
		for ; f != nil; f, closed = q.next() {
			f()
		}
		if closed {
			return
		}
	}
}

// next removes an event that is due and returns its function, or sets the timer
// for the next event and returns nil.
func (q *eventQueue) next() (f func(), closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.events) == 0 {
		return nil, q.closed
	}
	if wait := q.events[0].at - (bubble{}).Now(); wait > 0 {
		q.timer.Reset(wait)
		return nil, false
	}
	return heap.Pop(&q.events).(*event).f, false
}

type event struct {
	at     time.Duration // due time on the synctest clock
	number int
	f      func()
}

// events implements [heap.Interface]; the next event is the first.
type events []*event

func (e events) Len() int { return len(e) }

func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].number < e[j].number
}

func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }

func (e *events) Push(x any) { *e = append(*e, x.(*event)) }

func (e *events) Pop() any {
	old := *e
	last := len(old) - 1
	x := old[last]
	old[last], *e = nil, old[:last]
	return x
}
