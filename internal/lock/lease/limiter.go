package lease

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/lock/minheap"
)

// A lock that would be lost within urgentTimeouts node timeouts may use one of urgentSlots
// additional slots, so that it does not wait for long-lived locks.
const (
	urgentSlots    = 128
	urgentTimeouts = 20
)

// A Limiter limits concurrent extensions, and queues the others by deadline. It is safe for
// concurrent use.
type Limiter[T any] struct {
	Slots int // the limit for items that are not urgent; must be set before the first use

	mu      sync.Mutex
	running int             // guarded by mu
	waiting minheap.Heap[T] // guarded by mu
}

// Begin reports whether item may be extended now. If so, the caller must call End afterward.
// Otherwise a later call of End returns item.
func (l *Limiter[T]) Begin(item T, deadline, now, nodeTimeout time.Duration) bool {
	limit := l.Slots
	if deadline-now < urgentTimeouts*nodeTimeout {
		limit += urgentSlots
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running >= limit {
		l.waiting.Push(&minheap.Entry[T]{Value: item, Due: deadline})
		return false
	}
	l.running++
	return true
}

// End ends an extension. If it returns an item, the caller must extend that and call End again.
func (l *Limiter[T]) End() (next T, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting.Len() == 0 || l.running > l.Slots {
		l.running--
		return next, false
	}
	return l.waiting.Pop().Value, true
}
