package clientprocess

import (
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A childLog implements [worker.Journal] and [worker.Store] in a client process, by forwarding events
// and store accesses to the parent process.
type childLog struct {
	now      func() time.Duration
	attempts *atomic.Int64
	client   int
	clients  int

	lineWriter

	stateMu sync.Mutex
	calls   int                        // latest call number; guarded by stateMu
	number  int                        // latest store request number; guarded by stateMu
	pending map[int]chan history.Event // reply channels by store request number; guarded by stateMu
}

func (l *childLog) send(m message) {
	m.Attempts = l.attempts.Load()
	if l.write(m) != nil {
		os.Exit(2) // the parent process has exited
	}
}

// Now implements [worker.Journal].
func (l *childLog) Now() time.Duration { return l.now() }

// Add implements [worker.Journal]. It reads the time while it holds the lock, so that the
// events of a process are written in the order of their times.
func (l *childLog) Add(e history.Event) {
	if l.record(&e) != nil {
		os.Exit(2) // the parent process has exited
	}
}

func (l *childLog) record(e *history.Event) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.At = l.now()
	return l.writeLocked(message{Attempts: l.attempts.Load(), Event: e})
}

// NextCall implements [worker.Journal]. Each of n clients uses every n-th number, so call numbers are
// unique without coordination.
func (l *childLog) NextCall() int {
	l.stateMu.Lock()
	defer l.stateMu.Unlock()
	l.calls += l.clients - (l.calls-l.client+l.clients)%l.clients
	return l.calls
}

// Access implements [worker.Store]. It returns when the store has answered.
func (l *childLog) Access(e history.Event) history.Event {
	answer := make(chan history.Event, 1)
	l.stateMu.Lock()
	l.number++
	q := storeRequest{Number: l.number, Access: e}
	l.pending[q.Number] = answer
	l.stateMu.Unlock()
	l.send(message{Ask: &q})
	return <-answer
}

func (l *childLog) answer(number int, e history.Event) {
	l.stateMu.Lock()
	answer := l.pending[number]
	delete(l.pending, number)
	l.stateMu.Unlock()
	if answer != nil {
		answer <- e
	}
}
