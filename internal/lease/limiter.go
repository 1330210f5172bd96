package lease

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/minheap"
)

const (
	// maxRenewals limits a client's concurrent renewals. Locks that were acquired together
	// are due together, and the limit lets the most urgent go first.
	maxRenewals = 512

	// A lock that would be lost within urgentTimeouts node timeouts may use one of
	// urgentRenewals additional slots, so that it does not wait for long-lived locks.
	urgentRenewals = 128
	urgentTimeouts = 20
)

// A Limiter limits concurrent renewals, and queues the others by deadline. It is safe for
// concurrent use. The zero Limiter is ready.
type Limiter[T any] struct {
	mu      sync.Mutex
	running int             // guarded by mu
	waiting minheap.Heap[T] // guarded by mu
}

// Begin reports whether item may be renewed now. If so, the caller must call End afterward.
// Otherwise a later call of End returns item.
func (l *Limiter[T]) Begin(item T, deadline, now, nodeTimeout time.Duration) bool {
	limit := maxRenewals
	if deadline-now < urgentTimeouts*nodeTimeout {
		limit += urgentRenewals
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

// End ends a renewal. If it returns an item, the caller must renew that and call End again.
func (l *Limiter[T]) End() (next T, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting.Len() == 0 || l.running > maxRenewals {
		l.running--
		return next, false
	}
	return l.waiting.Pop().Value, true
}
