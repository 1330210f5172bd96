package worker

import "sync"

// A Gate blocks the workers and timers of a paused client. The zero value is an open gate.
type Gate struct {
	Caught func() // called when a worker blocks between its lock check and its write; may be nil

	mu      sync.Mutex
	opened  chan struct{} // closed when the gate opens; nil while it is open; guarded by mu
	onBlock func()        // called by the first goroutine that blocks; may be nil; guarded by mu
}

// Shut makes workers and timers block at the gate. The first goroutine that blocks calls onBlock,
// unless onBlock is nil.
func (g *Gate) Shut(onBlock func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.onBlock = onBlock
	if g.opened == nil {
		g.opened = make(chan struct{})
	}
}

// Open unblocks the waiting workers and timers.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
		g.opened = nil
	}
}

// pass blocks while the gate is shut, and reports whether it had to wait.
func (g *Gate) pass() (waited bool) {
	g.mu.Lock()
	opened, onBlock := g.opened, g.onBlock
	if opened != nil {
		g.onBlock = nil
	}
	g.mu.Unlock()
	if opened == nil {
		return false
	}
	if onBlock != nil {
		onBlock()
	}
	<-opened
	return true
}

// passToWrite is like pass, but first calls Caught if the gate is shut. Workers call it between a
// successful lock check and the write, where a pause is most dangerous.
func (g *Gate) passToWrite() {
	g.mu.Lock()
	isShut := g.opened != nil
	g.mu.Unlock()
	if isShut && g.Caught != nil {
		g.Caught()
	}
	g.pass()
}
