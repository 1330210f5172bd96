// Package disconnect lets a node tell its client that a connection has ended, so the server may have
// lost its keys.
//
// The node learns whom to tell from the requests that it receives. The report is therefore no part of
// the contract for custom nodes.
package disconnect

import (
	"sync/atomic"

	"github.com/quorumlock/redlock/node"
)

// A Handler is called when a connection has ended. served reports whether that connection's server
// stored key. A Handler does not block.
type Handler func(served func(key string) bool)

// AllKeys is the argument of a [Handler] for a node that has only one server.
func AllKeys(string) bool { return true }

// A Listener is a [node.Receiver] that wants to know when a connection ends.
type Listener interface {
	// DisconnectHandler returns the handler for the node whose requests have the given index. The
	// handler is valid for the life of the client.
	DisconnectHandler(index int) Handler
}

// A Reporter is a node's link to its client. It is safe for concurrent use, and its zero value is
// ready to use.
type Reporter struct {
	handler atomic.Pointer[Handler]
}

// Observe looks for a [Listener] in r. The node must call it with every request, before it sends r.
func (p *Reporter) Observe(r *node.Request) {
	if p.handler.Load() != nil {
		return
	}
	if listener, ok := r.To.(Listener); ok {
		handler := listener.DisconnectHandler(r.Index)
		p.handler.Store(&handler)
	}
}

// Report calls the client's handler, if the node has had a request. The caller must hold no mutex.
func (p *Reporter) Report(served func(key string) bool) {
	if handler := p.handler.Load(); handler != nil {
		(*handler)(served)
	}
}
