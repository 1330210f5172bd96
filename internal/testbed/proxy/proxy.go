// Package proxy injects faults between a client and a Redis server. It parses requests and replies,
// so it can target single commands, for example by dropping only the reply to a SET.
//
//	p, err := proxy.Start(server.Addr(), 1)
//	...
//	remove := p.Add(proxy.Fault{Kind: proxy.DropReply, Commands: []string{"SET"}, Count: 1})
//
// The proxy preserves TCP semantics: the bytes of a connection arrive in order or not at all.
// Random choices depend only on the seed, the fault and the message's number on its connection, so
// the same faults, added in the same order, have the same effect on the same messages.
//
// After SUBSCRIBE, MONITOR, SYNC or CLIENT REPLY, replies cannot be matched to requests, so only
// network faults act on the connection. The same holds for TLS that the proxy does not terminate:
// it forwards each read as one message, so that network faults also affect the TLS handshake.
package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
	"github.com/quorumlock/redlock/internal/testbed/port"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// dialTimeout guards against a hang while connecting to the server.
const dialTimeout = time.Minute

// A Proxy forwards connections from one address to one server. Its methods are
// safe for concurrent use. Use [Start] or [StartDialer].
type Proxy struct {
	seed   seeded.Dice
	dial   func(context.Context) (net.Conn, error)
	port   *port.Reservation // nil if clients connect in memory, with Dial
	config *tls.Config       // nil if clients do not use TLS
	buffer int               // size of one read or write
	ctx    context.Context   // cancelled by Close
	cancel context.CancelFunc

	rules  atomic.Pointer[[]*rule] // copied on write
	counts map[Kind]*atomic.Int64  // the map is read-only after newProxy
	kept   atomic.Int64            // see Kept
	work   sync.WaitGroup          // every goroutine of the proxy

	observer   atomic.Pointer[observer] // see Observe
	closesDead atomic.Bool              // see CloseDeadConnections

	serverCloses atomic.Int64 // see Connections.ClosedByServer

	mu       sync.Mutex
	open     bool                  // guarded by mu: clients can connect
	listener net.Listener          // guarded by mu; nil if not listening
	failed   error                 // guarded by mu: the error from listening, if any
	added    uint64                // guarded by mu: number of faults added
	accepted uint64                // guarded by mu: number of connections accepted
	sessions map[*session]struct{} // guarded by mu
	closed   bool                  // guarded by mu
}

// Start listens on a free port of 127.0.0.1 and forwards connections to upstream, which need not be
// running yet. The caller must call Close.
func Start(upstream string, seed uint64) (*Proxy, error) {
	dialer := &net.Dialer{Timeout: dialTimeout}
	return StartDialer(func(ctx context.Context) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", upstream)
	}, seed)
}

// StartDialer is like Start, but connects to the server with dial. The proxy calls dial once for
// each client connection, and for each late request that needs a new connection.
func StartDialer(dial func(context.Context) (net.Conn, error), seed uint64) (*Proxy, error) {
	return StartTLS(dial, nil, seed)
}

// StartTLS is like StartDialer, but serves TLS to clients with config, or plain text if config is
// nil. If the server also needs TLS, dial must return a TLS connection.
func StartTLS(dial func(context.Context) (net.Conn, error), config *tls.Config, seed uint64) (*Proxy, error) {
	reserved, err := port.Reserve(0)
	if err != nil {
		return nil, fmt.Errorf("proxy: %w", err)
	}
	p := newProxy(dial, seed)
	p.port, p.config = reserved, config
	p.mu.Lock()
	p.openLocked()
	err = p.failed
	p.mu.Unlock()
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// New is like StartDialer, but opens no port. Clients connect in memory with [Proxy.Dial]. A proxy
// that is created in a testing/synctest bubble must be used only in that bubble.
func New(dial func(context.Context) (net.Conn, error), seed uint64) *Proxy {
	p := newProxy(dial, seed)
	p.open, p.buffer = true, memorySize
	return p
}

func newProxy(dial func(context.Context) (net.Conn, error), seed uint64) *Proxy {
	p := &Proxy{
		seed:     seeded.Dice(seed),
		dial:     dial,
		buffer:   bufferSize,
		counts:   map[Kind]*atomic.Int64{Refuse: {}},
		sessions: map[*session]struct{}{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.rules.Store(&[]*rule{})
	for _, kinds := range [][]Kind{networkKinds, commandKinds} {
		for _, k := range kinds {
			p.counts[k] = &atomic.Int64{}
		}
	}
	return p
}

// Addr returns the proxy's host:port, which never changes, or "memory" if it has no port.
func (p *Proxy) Addr() string {
	if p.port == nil {
		return "memory"
	}
	return p.port.Addr()
}

// String returns Addr.
func (p *Proxy) String() string { return p.Addr() }

// Dial returns an in-memory client connection. It fails while a [Refuse] fault is active.
func (p *Proxy) Dial(ctx context.Context) (net.Conn, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.open {
		return nil, &net.OpError{Op: "dial", Net: "pipe", Err: syscall.ECONNREFUSED}
	}
	client, server := pipe.New(p.Addr())
	p.serveLocked(server)
	return client, nil
}

type observer = func(args []string) (done func(reply []byte, fault Kind))

// Observe makes the proxy call f for every command that a client sends from now on. If f returns a
// function, the proxy calls it at most once, with the server's reply in RESP and the fault that
// affected the command. The reply is nil if the fault kept the command from the server. Neither
// function may block or call the proxy.
func (p *Proxy) Observe(f func(args []string) (done func(reply []byte, fault Kind))) {
	p.observer.Store(&f)
}

// Counts returns the number of messages that each kind of fault has affected. For Refuse it counts
// how often the port was closed, and for Reset it includes the connections that Sever reset. A
// dropped reply is counted when the server sends it.
func (p *Proxy) Counts() map[Kind]int {
	counts := map[Kind]int{}
	for kind, n := range p.counts {
		if n := n.Load(); n > 0 {
			counts[kind] = int(n)
		}
	}
	return counts
}

func (p *Proxy) count(k Kind) { p.counts[k].Add(1) }

// Kept returns the number of requests that [LateDeliver] and [Duplicate] have yet to deliver.
func (p *Proxy) Kept() int { return int(p.kept.Load()) }

// Sever resets every open connection, to both the client and the server, as a server crash would.
// Requests that LateDeliver has delayed are still delivered.
func (p *Proxy) Sever() {
	for _, s := range p.snapshot() {
		if s.end(true) {
			p.count(Reset)
		}
	}
}

// Silence makes every open connection drop all further messages in both directions,
// as a NAT does after it has lost its state. Neither side is notified, except that
// the server still sees a client close its connection. New connections work.
func (p *Proxy) Silence() {
	for _, s := range p.snapshot() {
		s.mu.Lock()
		s.silenced, s.dropReplies = true, true
		s.mu.Unlock()
	}
}

// Connections counts the client connections of a [Proxy].
type Connections struct {
	Accepted       int // since the proxy started
	Open           int // not yet closed by the client or by the proxy
	ClosedByServer int // closed or reset by the server while the client was connected
}

// Connections returns the current connection counts.
func (p *Proxy) Connections() Connections {
	c := Connections{ClosedByServer: int(p.serverCloses.Load())}
	for _, s := range p.snapshot() {
		s.mu.Lock()
		if s.connectedLocked() {
			c.Open++
		}
		s.mu.Unlock()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c.Accepted = int(p.accepted)
	return c
}

// snapshot returns the current sessions.
func (p *Proxy) snapshot() []*session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.sessions))
}

// Close closes the proxy and its connections, and waits for its goroutines. Undelivered requests
// are dropped. It returns an error if the port could not be reopened after Refuse. Calling it again
// does nothing.
func (p *Proxy) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil
	}
	p.closed = true
	p.shutLocked()
	err := p.failed
	p.mu.Unlock()

	p.cancel()
	p.mu.Lock()
	sessions := p.sessions
	p.sessions = nil
	p.mu.Unlock()
	for s := range sessions {
		s.end(false)
	}
	p.work.Wait()
	if p.port != nil {
		p.port.Release()
	}
	return err
}

// openLocked lets clients connect.
func (p *Proxy) openLocked() {
	if p.open || p.closed {
		return
	}
	p.open = true
	if p.port == nil {
		return
	}
	// Go enables Multipath TCP for listeners by default, which changes how resets behave.
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	l, err := config.Listen(p.ctx, "tcp", p.port.Addr())
	if err != nil {
		p.open, p.failed = false, fmt.Errorf("proxy: %w", err)
		return
	}
	p.listener = l
	p.work.Go(func() { p.accept(l) })
}

// shutLocked makes new connections fail.
func (p *Proxy) shutLocked() {
	p.open = false
	if p.listener != nil {
		_ = port.CloseListener(p.listener)
		p.listener = nil
	}
}

func (p *Proxy) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil && p.config != nil:
			p.serve(tls.Server(conn, p.config))
		case err == nil:
			p.serve(conn)
		case errors.Is(err, net.ErrClosed):
			return
		default: // probably out of file descriptors, so retry
			sleepUntil(time.Now().Add(10*time.Millisecond), p.ctx.Done())
		}
	}
}

func (p *Proxy) serve(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = conn.Close()
		return
	}
	p.serveLocked(conn)
}

func (p *Proxy) serveLocked(conn net.Conn) {
	p.accepted++
	s := newSession(p, p.accepted, conn)
	p.sessions[s] = struct{}{}
	p.work.Go(s.run)
}

// forget removes the state of a session that has ended.
func (p *Proxy) forget(s *session) {
	p.mu.Lock()
	delete(p.sessions, s)
	p.mu.Unlock()
	for _, r := range *p.rules.Load() {
		r.forget(s.number)
	}
}
