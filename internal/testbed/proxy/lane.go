package proxy

import (
	"bufio"
	"errors"
	"io"
	"sync"
	"time"
)

// Sizes in bytes.
const (
	bufferSize = 64 << 10 // I/O buffer for TCP connections
	memorySize = 1 << 10  // I/O buffer for in-memory connections
	laneSize   = 16 << 20 // queued bytes above which a lane's reader pauses
	maxPiece   = 16 << 10 // largest single write under Bandwidth or Slice
	overhead   = 256      // added to each parcel's length when counting toward laneSize
)

// errEnded means that the connection ended before an operation could finish.
var errEnded = errors.New("proxy: the connection has ended")

type operation int

const (
	deliver    operation = iota // write the parcel's bytes
	connect                     // dial the server
	finish                      // half-close the connection
	abort                       // reset the connection
	endReplies                  // send EOF to the client, but keep reading its requests
)

// A parcel is an operation that is queued in a lane, with the network faults that apply to it.
type parcel struct {
	operation
	raw []byte
	effect

	late  bool       // must be delivered even if its connection ends
	setup []*request // setup commands to send first on a new connection
}

// wait blocks until the parcel may be delivered. It returns false if done is closed first.
func (p *parcel) wait(done <-chan struct{}) bool {
	for _, gate := range p.gates {
		select {
		case <-gate:
		case <-done:
			return false
		}
	}
	return sleepUntil(p.due, done)
}

// sleepUntil blocks until t. It returns false if done is closed first.
func sleepUntil(t time.Time, done <-chan struct{}) bool {
	if !t.After(time.Now()) { // in a synctest bubble, a timer that is already due can crash the race detector
		return true
	}
	timer := time.NewTimer(time.Until(t))
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-done:
		return false
	}
}

// A lane is the FIFO queue for one direction of a connection. Reader goroutines add parcels, and
// one writer goroutine removes them.
type lane struct {
	filled chan struct{} // wakes the writer after parcels were added
	freed  chan struct{} // wakes the reader after parcels were removed

	mu       sync.Mutex
	parcels  []parcel // guarded by mu
	size     int      // guarded by mu
	notified bool     // guarded by mu: filled was signaled after the last put
	closed   bool     // guarded by mu
}

func newLane() *lane {
	return &lane{filled: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // a signal is already pending
	}
}

// waitForRoom blocks until the lane is within its size limit, and returns false if done is closed
// first. Readers call it before each read, so that put never has to block.
func (l *lane) waitForRoom(done <-chan struct{}) bool {
	for {
		if l.hasRoom() {
			return true
		}
		l.wake()
		select {
		case <-l.freed:
		case <-done:
			return false
		}
	}
}

func (l *lane) hasRoom() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size <= laneSize
}

// put queues the parcel, or returns false if the lane is closed. It does not wake the writer.
func (l *lane) put(p parcel) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.parcels = append(l.parcels, p)
	l.size += len(p.raw) + overhead
	l.notified = false
	return true
}

// wake signals the writer if parcels were added since the last call.
func (l *lane) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.notified {
		l.notified = true
		signal(l.filled)
	}
}

// take waits until the next parcel is due and removes it. If done is closed first, take returns
// false and leaves the parcel in the lane.
func (l *lane) take(done <-chan struct{}) (parcel, bool) {
	for {
		if p, ok := l.first(); ok {
			if !p.wait(done) {
				return parcel{}, false
			}
			l.drop()
			return p, true
		}
		select {
		case <-l.filled:
		case <-done:
			return parcel{}, false
		}
	}
}

func (l *lane) first() (parcel, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.parcels) == 0 {
		return parcel{}, false
	}
	return l.parcels[0], true
}

func (l *lane) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size -= len(l.parcels[0].raw) + overhead
	l.parcels[0] = parcel{} // let the garbage collector free its bytes
	l.parcels = l.parcels[1:]
	signal(l.freed)
}

// ready reports whether take would not wait.
func (l *lane) ready() bool {
	p, ok := l.first()
	return ok && len(p.gates) == 0 && p.due.IsZero()
}

// close makes the lane reject further parcels, and returns the parcels that are still queued.
func (l *lane) close() []parcel {
	l.mu.Lock()
	defer l.mu.Unlock()
	left := l.parcels
	l.parcels, l.size, l.closed = nil, 0, true
	signal(l.freed)
	return left
}

// A writer writes parcels to a connection, applying Bandwidth and Slice faults.
type writer struct {
	w    *bufio.Writer
	done <-chan struct{}
	free time.Time // under Bandwidth, when the bytes so far finish transmitting
}

func (s *session) newWriter(w io.Writer, done <-chan struct{}) *writer {
	return &writer{w: bufio.NewWriterSize(w, s.proxy.buffer), done: done}
}

// write writes the parcel's bytes, paced by its Bandwidth and Slice faults. Without such faults the
// bytes may stay buffered until the caller flushes.
func (w *writer) write(p *parcel) error {
	if p.rate == 0 && p.size == 0 {
		_, err := w.w.Write(p.raw)
		return err
	}
	if err := w.w.Flush(); err != nil {
		return err
	}
	for i, rest := uint64(0), p.raw; len(rest) > 0; i++ {
		n := min(len(rest), p.piece())
		if !w.pace(p, i, n) {
			return errEnded
		}
		_, err := w.w.Write(rest[:n])
		if err := errors.Join(err, w.w.Flush()); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// piece returns how many bytes are sent at a time.
func (p *parcel) piece() int {
	n := maxPiece
	if p.rate > 0 {
		n = min(n, max(1, p.rate/100))
	}
	if p.size > 0 {
		n = min(n, p.size)
	}
	return n
}

// pace waits until piece i of the parcel, which has n bytes, may be sent. It returns false if
// w.done is closed first.
func (w *writer) pace(p *parcel, i uint64, n int) bool {
	if p.size > 0 && i > 0 {
		if !sleepUntil(time.Now().Add(p.pause.For(i).In(p.min, p.max)), w.done) {
			return false
		}
	}
	if p.rate > 0 {
		// The piece starts transmitting when the previous piece has finished, or now if that is
		// later.
		if now := time.Now(); w.free.Before(now) {
			w.free = now
		}
		w.free = w.free.Add(time.Duration(float64(n) / float64(p.rate) * float64(time.Second)))
		return sleepUntil(w.free, w.done)
	}
	return true
}
