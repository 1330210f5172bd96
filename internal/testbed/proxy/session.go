package proxy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A session is a client connection and its connection to the server. Four goroutines serve it: a
// reader and a writer for each direction.
type session struct {
	proxy      *Proxy
	number     uint64
	client     net.Conn
	toServer   *lane
	toClient   *lane
	done       chan struct{} // closed when the session has ended
	serverDone chan struct{} // closed when nothing more can be sent to the server
	ending     sync.WaitGroup
	isDead     atomic.Bool // lostTo has scheduled an EOF

	// Only the readRequests goroutine uses these fields.
	requests     uint64
	latest       time.Time  // time of the last request, or of the accept
	streams      bool       // replies cannot be matched to requests
	dropRequests bool       // all further requests are dropped
	setup        []*request // HELLO, AUTH and SELECT, to replay for late requests

	mu          sync.Mutex
	upstream    net.Conn // guarded by mu; nil until the server is connected
	slots       []slot   // guarded by mu: pending replies, in order
	dropReplies bool     // guarded by mu: all further replies are dropped
	silenced    bool     // guarded by mu: Proxy.Silence was called
	hungUp      bool     // guarded by mu: the proxy has sent EOF to the client
	draining    bool     // guarded by mu: the last pending reply closes upstream
	clientGone  bool     // guarded by mu
	serverGone  bool     // guarded by mu
	ended       bool     // guarded by mu
}

func newSession(p *Proxy, number uint64, client net.Conn) *session {
	return &session{
		proxy:      p,
		number:     number,
		client:     client,
		toServer:   newLane(),
		toClient:   newLane(),
		done:       make(chan struct{}),
		serverDone: make(chan struct{}),
		latest:     time.Now(),
	}
}

// run serves the connection until both sides have ended it.
func (s *session) run() {
	s.ending.Go(s.readRequests)
	s.ending.Go(s.writeRequests)
	s.ending.Go(s.writeReplies)
	s.ending.Wait()
	s.proxy.forget(s)
}

// end closes both connections immediately, with RST if reset is true. It returns false if the
// session had already ended.
func (s *session) end(reset bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return false
	}
	s.ended = true
	close(s.done)
	s.stopRequestsLocked()
	for _, conn := range []net.Conn{s.client, s.upstream} {
		if secure, ok := conn.(*tls.Conn); ok { // tls.Conn.Close may block sending close_notify
			conn = secure.NetConn()
		}
		if tcp, ok := conn.(interface{ SetLinger(sec int) error }); ok && reset {
			_ = tcp.SetLinger(0)
		}
		if conn != nil {
			_ = conn.Close()
		}
	}
	return true
}

// connectedLocked reports whether neither the client nor the proxy has closed the
// client's connection.
func (s *session) connectedLocked() bool { return !s.clientGone && !s.hungUp && !s.ended }

// stopRequestsLocked stops the writeRequests goroutine.
func (s *session) stopRequestsLocked() {
	if !s.serverGone {
		s.serverGone = true
		close(s.serverDone)
	}
}

// writeRequests connects to the server and writes the queued requests to it.
func (s *session) writeRequests() {
	// Late requests must be delivered however this connection ends, so send any that are still
	// queued over new connections.
	defer func() {
		for _, p := range s.toServer.close() {
			s.proxy.deliverLate(p)
		}
	}()
	var w *writer
	for {
		if w != nil && w.w.Buffered() > 0 && !s.toServer.ready() {
			_ = w.w.Flush() // readReplies detects a broken connection
		}
		p, ok := s.toServer.take(s.serverDone)
		if !ok {
			return
		}
		switch {
		case p.operation == connect:
			if w = s.connect(); w == nil {
				s.end(true)
				return
			}
		case w == nil: // the client closed before the server was dialed
			s.end(false)
			return
		case p.operation == finish:
			_ = w.w.Flush()
			s.finishRequests()
		default:
			s.write(w, p)
		}
	}
}

// finishRequests tells the server that no more requests follow. A connection that cannot be
// half-closed stays open for the pending replies, which an observer needs.
func (s *session) finishRequests() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.upstream.(halfCloser); !ok && len(s.slots) > 0 {
		s.draining = true
		return
	}
	closeWrite(s.upstream)
}

// write sends a request to the server.
func (s *session) write(w *writer, p parcel) {
	err := w.write(&p)
	if !p.late {
		return // readReplies detects a broken connection
	}
	if err = errors.Join(err, w.w.Flush()); err != nil {
		s.proxy.deliverLate(p)
		return
	}
	s.proxy.kept.Add(-1)
}

// connect dials the server and returns a writer for the connection, or nil on failure.
func (s *session) connect() *writer {
	conn, err := s.proxy.dial(s.proxy.ctx)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		_ = conn.Close()
		return nil
	}
	s.upstream = conn
	s.ending.Go(func() { s.readReplies(conn) })
	return s.newWriter(conn, s.serverDone)
}

// writeReplies writes the queued replies to the client.
func (s *session) writeReplies() {
	w := s.newWriter(s.client, s.done)
	for {
		if w.w.Buffered() > 0 && !s.toClient.ready() {
			_ = w.w.Flush() // readRequests detects a broken connection
		}
		p, ok := s.toClient.take(s.done)
		if !ok {
			return
		}
		switch p.operation {
		case abort:
			_ = w.w.Flush()
			s.end(true)
		case finish:
			_ = w.w.Flush()
			s.hangUp()
		case endReplies:
			_ = w.w.Flush()
			closeWrite(s.client)
		default:
			_ = w.write(&p)
		}
	}
}

// hangUp sends EOF to the client. The connection is fully closed only when the client closes it or
// sends more, because closing a socket with incoming data would make the kernel send a reset.
func (s *session) hangUp() {
	s.mu.Lock()
	s.hungUp = true
	closeWrite(s.client)
	if s.upstream != nil {
		_ = s.upstream.Close()
	}
	gone := s.clientGone
	s.mu.Unlock()
	if gone {
		s.end(false)
	}
}

// A halfCloser is a connection that can send EOF and still receive.
type halfCloser interface{ CloseWrite() error }

// closeWrite half-closes conn, or closes it fully if it does not support half-closing.
func closeWrite(conn net.Conn) {
	if half, ok := conn.(halfCloser); ok {
		_ = half.CloseWrite()
		return
	}
	_ = conn.Close()
}

// A source is a connection that wakes the session's writers before each read. The writers thus get
// all messages of the previous read together, so a pipeline is forwarded in one write.
type source struct {
	net.Conn
	session *session
}

func (s source) Read(b []byte) (int, error) {
	s.session.toServer.wake()
	s.session.toClient.wake()
	return s.Conn.Read(b)
}

// readReplies reads the server's replies until the server closes the connection.
func (s *session) readReplies(conn net.Conn) {
	r := bufio.NewReaderSize(source{conn, s}, s.proxy.buffer)
	switch encrypted, err := startsWithTLS(r); {
	case err != nil:
		s.serverEnded(err)
		return
	case encrypted:
		s.serverEnded(pass(r, s.toClient, s.done, s.forwardUnsolicited))
		return
	}
	for s.toClient.waitForRoom(s.done) {
		raw, err := readReply(r, nil, 0)
		if err == nil {
			s.reply(raw)
			continue
		}
		if errors.Is(err, errMalformed) {
			s.forwardUnsolicited(raw)
			err = pass(r, s.toClient, s.done, s.forwardUnsolicited)
		}
		s.serverEnded(err)
		return
	}
}

// startsWithTLS waits for the first byte of a connection and reports whether it begins
// a TLS alert or handshake record. Neither byte starts a RESP message.
func startsWithTLS(r *bufio.Reader) (bool, error) {
	const alert, handshake = 21, 22
	first, err := r.Peek(1)
	return err == nil && (first[0] == alert || first[0] == handshake), err
}

// pass calls take with each chunk that it reads from r, until reading fails or done is closed.
func pass(r *bufio.Reader, l *lane, done <-chan struct{}, take func([]byte)) error {
	raw := make([]byte, bufferSize)
	for l.waitForRoom(done) {
		n, err := r.Read(raw)
		if n > 0 {
			take(bytes.Clone(raw[:n]))
		}
		if err != nil {
			return err
		}
	}
	return errEnded
}

// serverEnded forwards the server's close or reset to the client.
func (s *session) serverEnded(err error) {
	s.mu.Lock()
	if s.connectedLocked() {
		s.proxy.serverCloses.Add(1)
	}
	s.stopRequestsLocked()
	op := finish
	if errors.Is(err, syscall.ECONNRESET) {
		op = abort
	}
	s.toClientLocked(&message{conn: s.number, event: true}, parcel{operation: op})
	over := s.dropReplies && s.clientGone
	s.mu.Unlock()
	s.toClient.wake()
	if over {
		s.end(false)
	}
}
