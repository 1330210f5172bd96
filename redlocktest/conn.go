package redlocktest

import (
	"context"
	"slices"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/disconnect"
	"github.com/quorumlock/redlock/node"
)

// A conn is one client's connection to a node.
type conn struct {
	node   *Node
	closed bool // guarded by node.mu
	since  int  // node.downs when it connected; guarded by node.mu

	listening     int  // node.downs at its last OpQueue; guarded by node.mu
	reportsUptime bool // guarded by node.mu

	disconnects disconnect.Reporter
}

func newConn(n *Node) *conn {
	c := &conn{node: n, since: unconnected, listening: unconnected}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = append(n.conns, c)
	return c
}

// Conn returns a new connection to the node, for use by another client. The connection shares
// the node's name, keys and faults. Closing it does not affect other connections.
func (n *Node) Conn() node.Node { return newConn(n) }

func (c *conn) String() string { return c.node.name }

func (c *conn) Connect(ctx context.Context) error {
	n := c.node
	for {
		n.mu.Lock()
		refusal, hung, changed := c.refusalLocked(), n.mode == hung, n.changed
		n.mu.Unlock()
		if refusal != nil || !hung {
			return refusal
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Ready implements node.Node. It connects immediately if the node is up.
func (c *conn) Ready() bool {
	n := c.node
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mode == up {
		c.since = n.downs
	}
	return c.refusalLocked() == nil && c.since == n.downs
}

// unconnected is the initial value of conn.since and conn.listening.
const unconnected = -1

// refusalLocked returns the error with which the connection rejects requests, or nil.
func (c *conn) refusalLocked() error {
	switch {
	case c.closed:
		return redlock.ErrClosed
	case c.node.mode == down:
		return errRefused
	default:
		return nil
	}
}

func (c *conn) Close() error {
	n := c.node
	n.mu.Lock()
	c.closed = true
	n.conns = slices.DeleteFunc(n.conns, func(other *conn) bool { return other == c })
	replies := n.breakLocked(c, redlock.ErrClosed)
	n.endBrokenWatchesLocked()
	n.wakeLocked()
	n.mu.Unlock()
	n.give(replies)
	return nil
}

// Send implements node.Node. It answers only after unlocking the mutex, because the receiver may
// call Send again.
func (c *conn) Send(r *node.Request) {
	c.disconnects.Observe(r)
	n := c.node
	n.mu.Lock()
	if err := c.refusalLocked(); err != nil {
		n.mu.Unlock()
		r.Answer(node.Answer{Vote: node.VoteNotSent, Err: err})
		return
	}
	if !r.Begin() {
		n.mu.Unlock()
		return
	}
	replies := n.arriveLocked(c, r)
	n.mu.Unlock()
	n.give(replies)
}

// wakeLocked wakes the goroutines that are waiting in Connect.
func (n *Node) wakeLocked() {
	close(n.changed)
	n.changed = make(chan struct{})
}
