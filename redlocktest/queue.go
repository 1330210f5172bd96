package redlocktest

import (
	"slices"
	"time"
)

// Waiting returns the values in the queue for key, first waiter first; see [node.OpQueue]. It
// omits waiters whose connection was closed by the client or broken by Down. Such a waiter is
// not granted the key unless its client sends another OpQueue.
func (n *Node) Waiting(key string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var values []string
	for _, m := range n.queues[key] {
		if m.listensLocked() {
			values = append(values, m.command.Value)
		}
	}
	return values
}

// listensLocked reports whether the client would be notified of a grant. A client listens from
// the time it sends an OpQueue until its connection ends.
func (m *message) listensLocked() bool {
	return !m.conn.closed && m.conn.listening == m.conn.node.downs
}

// enqueueLocked adds an OpQueue to the queue. If its value is already queued, m takes the place
// of the older message.
func (n *Node) enqueueLocked(m *message) {
	c, queue := &m.command, n.queues[m.command.Key]
	i := slices.IndexFunc(queue, func(other *message) bool { return other.command.Value == c.Value })
	switch {
	case i >= 0 && queue[i].number > m.number: // m was overtaken by a newer request
	case i >= 0:
		queue[i] = m
	case c.First:
		n.queues[c.Key] = slices.Insert(queue, 0, m)
	default:
		n.queues[c.Key] = append(queue, m)
	}
}

// positionLocked returns the place of c's value in its queue, counted from 1.
func (n *Node) positionLocked(c *Record) int {
	return 1 + slices.IndexFunc(n.queues[c.Key], func(m *message) bool { return m.command.Value == c.Value })
}

// dequeueLocked removes the value of an OpRelease from the queue.
func (n *Node) dequeueLocked(c *Record) {
	n.setQueueLocked(c.Key, slices.DeleteFunc(n.queues[c.Key], func(m *message) bool {
		return m.command.Value == c.Value && m.command.TTL == c.TTL
	}))
}

func (n *Node) setQueueLocked(key string, queue []*message) {
	if len(queue) == 0 {
		delete(n.queues, key)
		return
	}
	n.queues[key] = queue
}

// passLocked grants key, if it is free, to the first waiter that is listening or is the message
// asking. It returns that waiter's message, or nil if it granted nothing.
func (n *Node) passLocked(key string, asking *message, now time.Duration) *message {
	if _, taken := n.keys[key]; taken {
		return nil
	}
	queue := n.queues[key]
	for i, m := range queue {
		if m == asking || m.listensLocked() {
			n.setQueueLocked(key, queue[i+1:])
			n.putLocked(key, entry{m.command.Value, later(now, m.command.TTL)}, now)
			return m
		}
	}
	delete(n.queues, key)
	return nil
}

// patienceLocked returns how long a request that is parked now may wait, or zero if it is no
// longer queued. See [node.Command.Patience].
func (n *Node) patienceLocked(m *message) time.Duration {
	c := &m.command
	ahead := slices.Index(n.queues[c.Key], m)
	if ahead < 0 {
		return 0
	}
	found, ok := n.keys[c.Key]
	left := time.Duration(-1)
	if ok && found.expires != never {
		left = max(found.left(n.clock.Now()), 0)
	}
	return c.Patience(found.value, left, ahead)
}
