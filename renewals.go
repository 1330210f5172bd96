package redlock

import (
	"container/heap"
	"sync"
	"time"
)

// maxRenewals bounds the automatic extensions of a client that are under way at
// once. Locks acquired together are due together, and the limit lets the most
// urgent extensions go first.
const maxRenewals = 512

// urgentRenewals are further places, for locks that would be lost within urgentTimeouts
// times NodeTimeout: those that have long to live must not make them wait.
const (
	urgentRenewals = 128
	urgentTimeouts = 20
)

// renewals are the automatic extensions of a client: those under way, and the
// locks that wait for their turn, the next to be lost first.
type renewals struct {
	mu      sync.Mutex
	running int          // guarded by mu
	waiting waitingLocks // guarded by mu
}

// begin reports whether l may be extended now. If not it waits, and a later end
// returns it.
func (r *renewals) begin(l *Lock) bool {
	lostAt, limit := l.lossTime(), maxRenewals
	if lostAt-l.client.fleet.now() < urgentTimeouts*l.client.fleet.nodeTimeout {
		limit += urgentRenewals
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running >= limit {
		heap.Push(&r.waiting, waitingLock{l, lostAt})
		return false
	}
	r.running++
	return true
}

// end ends an extension. It returns the lock that is next, or nil.
func (r *renewals) end() *Lock {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) == 0 || r.running > maxRenewals {
		r.running--
		return nil
	}
	return heap.Pop(&r.waiting).(waitingLock).lock
}

type waitingLock struct {
	lock   *Lock
	lostAt time.Duration
}

// waitingLocks are a heap by lostAt.
type waitingLocks []waitingLock

func (w waitingLocks) Len() int           { return len(w) }
func (w waitingLocks) Less(i, j int) bool { return w[i].lostAt < w[j].lostAt }
func (w waitingLocks) Swap(i, j int)      { w[i], w[j] = w[j], w[i] }
func (w *waitingLocks) Push(x any)        { *w = append(*w, x.(waitingLock)) }

func (w *waitingLocks) Pop() any {
	last := len(*w) - 1
	x := (*w)[last]
	(*w)[last] = waitingLock{}
	*w = (*w)[:last]
	if last == 0 {
		*w = nil // a crowd has come and gone
	}
	return x
}
