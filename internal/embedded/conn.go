//go:build go1.25

package embedded

import (
	"bufio"
	"fmt"
	"net"
	"sync"
	"unicode"

	"github.com/alicebob/miniredis/v2/server"
)

// backlog is how many commands of a connection may wait for a node that hangs.
// More stay with the client, as they do when a socket's buffers are full.
const backlog = 1024

// A conn is the server's end of a connection. Three goroutines receive commands,
// carry them out, and send the answers, because a pipe buffers nothing: a client
// can send to a node that hangs, and need not read answers while it sends.
type conn struct {
	node    *Node
	pipe    net.Conn
	waiting chan []string // commands; closed when nothing more can arrive
	done    chan struct{} // closed when nothing more is carried out
	cut     chan struct{} // closed by cutLocked

	peer    *server.Peer // guarded by node.mu
	replies outbox       // peer's, not yet sent
}

// An outbox has the replies of a connection, and what is published there, which miniredis
// writes at any time.
type outbox struct {
	ready chan struct{} // has room for one; wakes send

	mu    sync.Mutex
	bytes []byte // guarded by mu
}

func (o *outbox) Write(p []byte) (int, error) {
	o.mu.Lock()
	o.bytes = append(o.bytes, p...)
	o.mu.Unlock()
	select {
	case o.ready <- struct{}{}:
	default: // send is to wake already, and takes all there is
	}
	return len(p), nil
}

// peek returns the outbox's bytes and leaves them there.
func (o *outbox) peek() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// take empties the outbox.
func (o *outbox) take() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := o.bytes
	o.bytes = nil
	return taken
}

func newConn(n *Node, pipe net.Conn) *conn {
	c := &conn{
		node:    n,
		pipe:    pipe,
		waiting: make(chan []string, backlog),
		done:    make(chan struct{}),
		cut:     make(chan struct{}),
		replies: outbox{ready: make(chan struct{}, 1)},
	}
	c.peer = server.NewPeer(bufio.NewWriter(&c.replies))
	return c
}

// cutLocked ends c: nothing is carried out for it any more.
func (n *Node) cutLocked(c *conn) {
	if _, ok := n.conns[c]; ok {
		delete(n.conns, c)
		// miniredis ends subscriptions by itself only on connections of its own.
		n.redis.Server().Dispatch(c.peer, []string{"UNSUBSCRIBE"})
		n.redis.Server().Dispatch(c.peer, []string{"PUNSUBSCRIBE"})
		close(c.cut)
		_ = c.pipe.Close()
	}
}

// receive takes commands off the connection until the client or the node ends
// it.
func (c *conn) receive() {
	defer close(c.waiting)
	for r := bufio.NewReader(c.pipe); ; {
		if first, err := r.Peek(1); err == nil && unicode.IsLetter(rune(first[0])) {
			c.node.reportInline()
		}
		command, err := readCommand(r)
		if err != nil {
			return
		}
		select {
		case c.waiting <- command:
		case <-c.cut:
			return
		}
	}
}

// readCommand reads an array of strings. Anything else is an error, after which
// a server closes the connection.
func readCommand(r *bufio.Reader) ([]string, error) {
	message, err := server.ParseReply(r)
	if err != nil {
		return nil, err
	}
	fields, ok := message.([]any)
	if !ok || len(fields) == 0 {
		return nil, fmt.Errorf("embedded: %q is no command", message)
	}
	command := make([]string, len(fields))
	for i, field := range fields {
		if command[i], ok = field.(string); !ok {
			return nil, fmt.Errorf("embedded: %q has a field that is no string", fields)
		}
	}
	return command, nil
}

// execute carries out what was received. When its client is gone, what it had
// sent counts all the same.
func (c *conn) execute() {
	defer close(c.done)
	for command := range c.waiting {
		if more := c.node.execute(c, command); !more {
			return
		}
	}
}

// execute waits while n hangs, then carries out the command. It reports whether
// there may be another: not after QUIT, nor if c was cut, with nothing done.
func (n *Node) execute(c *conn, command []string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.hung != nil {
		resumed := n.hung
		n.mu.Unlock()
		select {
		case <-resumed:
		case <-c.cut:
		}
		n.mu.Lock()
	}
	if _, ok := n.conns[c]; !ok {
		return false
	}
	n.tickLocked()
	switch {
	case isInfo(command, "server"):
		c.peer.WriteBulk(n.infoServerLocked())
		n.process.commands++
	case isInfo(command, "stats"):
		c.peer.WriteBulk(fmt.Sprintf("# Stats\r\ntotal_commands_processed:%d\r\n", n.process.commands))
		n.process.commands++
	default:
		before := n.redis.CommandCount() // also counts the node's own commands
		n.dispatchLocked(c, command)
		n.process.commands += n.redis.CommandCount() - before
	}
	n.notifyWatcherLocked(command)
	c.peer.Flush()
	return !c.peer.Closed()
}

// send sends answers until there will be no more, then ends the connection.
func (c *conn) send() {
	for open := true; open; {
		select {
		case <-c.replies.ready:
		case <-c.done:
			open = false
		}
		c.sendReplies()
	}
	c.node.mu.Lock()
	defer c.node.mu.Unlock()
	c.node.cutLocked(c)
}

// sendReplies fails if the client is gone, which is no concern of a server.
func (c *conn) sendReplies() {
	c.node.mu.Lock() // waits for the command that is carried out: fewer, larger writes
	replies := c.replies.take()
	c.node.mu.Unlock()
	if len(replies) > 0 { // a pipe makes an empty read of an empty write
		_, _ = c.pipe.Write(replies)
	}
}
