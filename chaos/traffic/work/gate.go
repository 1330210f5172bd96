package work

import "sync"

// A Gate stops the workers and the timers of a client that is paused. Its zero value is open.
type Gate struct {
	Caught func() // called when a worker is stopped between its look at the lock and its write; may be nil

	mu      sync.Mutex
	opened  chan struct{} // closed when the gate opens; nil: it is open; guarded by mu
	onBlock func()        // to be called when the first one is stopped; nil: nobody is told; guarded by mu
}

// Shut stops them from now on. When the first is stopped it calls stops, unless that is nil.
func (g *Gate) Shut(onBlock func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.onBlock = onBlock
	if g.opened == nil {
		g.opened = make(chan struct{})
	}
}

// Open lets the workers go on.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
		g.opened = nil
	}
}

// pass returns when the gate is open, and whether it had to wait.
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

// passToWrite is pass where a stop does the most harm: the worker has looked at its
// lock, found it valid, and is about to write.
func (g *Gate) passToWrite() {
	g.mu.Lock()
	isShut := g.opened != nil
	g.mu.Unlock()
	if isShut && g.Caught != nil {
		g.Caught()
	}
	g.pass()
}
