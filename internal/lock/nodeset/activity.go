package nodeset

import (
	"context"
	"sync"

	"github.com/quorumlock/redlock/node"
)

// Activity is the life cycle of a client. It counts the operations that a shutdown waits for.
type Activity struct {
	// Draining ends when the client stops acquiring, and Closed when it stops altogether.
	// Their cause is node.ErrClosed.
	Draining, Closed context.Context

	drain, close context.CancelCauseFunc

	mu      sync.Mutex
	running int           // guarded by mu
	idle    chan struct{} // created by Wait, closed when running drops to 0; guarded by mu
}

func (a *Activity) init() {
	a.Closed, a.close = context.WithCancelCause(context.Background())
	a.Draining, a.drain = context.WithCancelCause(a.Closed)
}

// IsDraining reports whether Drain or Close was called.
func (a *Activity) IsDraining() bool { return a.Draining.Err() != nil }

// IsClosed reports whether Close was called.
func (a *Activity) IsClosed() bool { return a.Closed.Err() != nil }

// Drain makes TryEnter fail from now on.
func (a *Activity) Drain() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.drain(node.ErrClosed)
}

// Close ends both contexts.
func (a *Activity) Close() {
	a.Drain()
	a.close(node.ErrClosed)
}

// Enter counts an operation until Leave is called.
func (a *Activity) Enter() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running++
}

// TryEnter is like Enter, but returns false if the client is draining.
func (a *Activity) TryEnter() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.IsDraining() {
		return false
	}
	a.running++
	return true
}

// Leave ends an operation.
func (a *Activity) Leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running--
	if a.running == 0 && a.idle != nil {
		close(a.idle)
		a.idle = nil
	}
}

// Wait waits until no operation is running. It returns ctx.Err() if ctx ends first.
func (a *Activity) Wait(ctx context.Context) error {
	a.mu.Lock()
	if a.running == 0 {
		a.mu.Unlock()
		return nil
	}
	if a.idle == nil {
		a.idle = make(chan struct{})
	}
	idle := a.idle
	a.mu.Unlock()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
