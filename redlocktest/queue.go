package redlocktest

import (
	"slices"
	"time"
)

// Waiting returns the values that wait for a key, see [node.OpQueue], the next first. One
// whose connection has ended, because the client closed it or the node was down, is not
// among them: it never gets the key, unless its client asks again.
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

// listensLocked reports whether the client would hear that the value has got the key. It
// listens from the moment in which it sends an OpQueue until the connection ends.
func (m *message) listensLocked() bool {
	return !m.conn.closed && m.conn.listening == m.conn.node.downs
}

// enqueueLocked puts the value of an OpQueue into the queue, or m in the place of the
// message that had put it there.
func (n *Node) enqueueLocked(m *message) {
	c, queue := &m.command, n.queues[m.command.Key]
	i := slices.IndexFunc(queue, func(other *message) bool { return other.command.Value == c.Value })
	switch {
	case i >= 0 && queue[i].number > m.number: // m comes late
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

// dequeueLocked carries out the part of an OpRelease that is about the queue.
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

// passLocked gives a key to the first in its queue who listens, or is asking, if there is
// no such key. It returns the message that had put the value there, nil if there is none.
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

// patienceLocked returns how long a request that is parked now may wait: see
// [node.Command]. That is not at all if its value is not in the queue any more.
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
