// Package pipe provides in-memory connections that behave like TCP, for use in a testing/synctest
// bubble. Writes do not wait for the reader, either side can half-close, a reset discards unread
// data, and peeking at the socket shows whether it is readable.
package pipe

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// A Conn is one end of a connection. Use [New].
type Conn struct {
	in, out *stream
	addr    address
	aborts  atomic.Bool // if true, Close resets the connection
	closed  atomic.Bool // set before Close wakes a reader, whose next Write must fail
}

// New returns the two ends of a connection to the server at addr.
func New(addr string) (client, server *Conn) {
	there, back := newStream(), newStream()
	return &Conn{in: back, out: there, addr: address(addr)}, &Conn{in: there, out: back, addr: address(addr)}
}

// Read implements [net.Conn].
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b)
	return n, c.wrapError("read", err)
}

// Write implements [net.Conn]. It never blocks. As with TCP, writing to a closed peer succeeds and
// then resets the connection.
func (c *Conn) Write(b []byte) (int, error) {
	if c.closed.Load() {
		return 0, c.wrapError("write", net.ErrClosed)
	}
	delivered, err := c.out.write(b)
	if err != nil {
		return 0, c.wrapError("write", err)
	}
	if !delivered {
		c.in.end(syscall.ECONNRESET)
	}
	return len(b), nil
}

// CloseWrite half-closes the connection. The peer reads io.EOF after the remaining data.
func (c *Conn) CloseWrite() error {
	c.out.end(io.EOF)
	return nil
}

// SetLinger makes Close reset the connection if sec is 0, like [net.TCPConn.SetLinger].
func (c *Conn) SetLinger(sec int) error {
	c.aborts.Store(sec == 0)
	return nil
}

// Close implements [net.Conn]. It resets the connection if there is unread data.
func (c *Conn) Close() error {
	c.closed.Store(true)
	if unread := c.in.close(); unread || c.aborts.Load() {
		c.out.end(syscall.ECONNRESET)
	}
	c.out.end(io.EOF)
	return nil
}

// LocalAddr implements [net.Conn].
func (c *Conn) LocalAddr() net.Addr { return c.addr }

// RemoteAddr implements [net.Conn].
func (c *Conn) RemoteAddr() net.Addr { return c.addr }

// SetDeadline implements [net.Conn].
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements [net.Conn].
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.in.setReadDeadline(t)
	return nil
}

// SetWriteDeadline implements [net.Conn].
func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.out.setWriteDeadline(t)
	return nil
}

func (c *Conn) wrapError(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) { // package net does not wrap io.EOF either
		return err
	}
	return &net.OpError{Op: op, Net: c.addr.Network(), Addr: c.addr, Err: err}
}

// An address implements [net.Addr].
type address string

func (address) Network() string  { return "pipe" }
func (a address) String() string { return string(a) }
