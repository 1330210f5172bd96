package pipe

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// A stream is one direction of a connection.
type stream struct {
	mu      sync.Mutex
	changed sync.Cond // wakes the reader

	// guarded by mu
	data          []byte    // written but not yet read
	endErr        error     // io.EOF or a reset, returned after data; nil while open
	closed        bool      // the reader has closed its end
	readDeadline  time.Time // zero means no deadline
	writeDeadline time.Time // zero means no deadline
}

func newStream() *stream {
	s := &stream{}
	s.changed.L = &s.mu
	return s
}

func (s *stream) read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case isPast(s.readDeadline):
			return 0, os.ErrDeadlineExceeded
		case len(s.data) > 0:
			n := copy(b, s.data)
			s.data = s.data[n:]
			return n, nil
		case s.endErr != nil:
			return 0, s.endErr
		}
		s.waitLocked()
	}
}

// waitLocked waits for a change, or for the reader's deadline.
func (s *stream) waitLocked() {
	if !s.readDeadline.IsZero() {
		defer time.AfterFunc(time.Until(s.readDeadline), s.wake).Stop()
	}
	s.changed.Wait()
}

func (s *stream) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed.Broadcast()
}

// write reports false if the reader has closed its end and will never see b.
func (s *stream) write(b []byte) (delivered bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.endErr != nil: // the writing end has already closed
		return false, net.ErrClosed
	case isPast(s.writeDeadline):
		return false, os.ErrDeadlineExceeded
	case s.closed:
		return false, nil
	}
	s.data = append(s.data, b...)
	s.changed.Broadcast()
	return true, nil
}

// end ends the stream with err. With io.EOF the reader first gets the buffered data, and any other
// error discards that data.
func (s *stream) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endErr != nil {
		return
	}
	s.endErr = err
	if !errors.Is(err, io.EOF) {
		s.data = nil
	}
	s.changed.Broadcast()
}

// close closes the reading end, and reports whether there was unread data.
func (s *stream) close() (unread bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	unread = !s.closed && len(s.data) > 0
	s.closed, s.data = true, nil
	s.changed.Broadcast()
	return unread
}

// isQuiet reports whether a read would wait.
func (s *stream) isQuiet() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.closed && len(s.data) == 0 && s.endErr == nil
}

func (s *stream) setReadDeadline(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readDeadline = t
	s.changed.Broadcast()
}

func (s *stream) setWriteDeadline(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writeDeadline = t
}

func isPast(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
