package proxy

// CloseDeadConnections changes what happens to a connection that loses a message from now on. Instead of
// staying silent forever, the connection sends EOF to the client when the fault is removed. A client that
// keeps its connection after a timeout can then recover, as it would on a real network.
//
// A connection that has lost only replies still forwards requests, so a client that has not yet seen
// the EOF loses no command. [Forget] and [Proxy.Silence] are not affected, because they simulate a NAT
// that drops a connection without notifying the client.
func (p *Proxy) CloseDeadConnections() { p.closesDead.Store(true) }

// lostTo notes that the rule has dropped a message of the session. Only the session's goroutines may
// call it.
func (s *session) lostTo(r *rule) {
	if !s.proxy.closesDead.Load() || r.Kind == Forget || s.isDead.Swap(true) {
		return
	}

	s.ending.Go(func() {
		select {
		case <-r.removed:
			s.toClient.put(parcel{operation: endReplies})
			s.toClient.wake()
		case <-s.done:
		}
	})
}
