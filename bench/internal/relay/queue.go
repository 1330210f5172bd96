package relay

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// queueLimit is the queue's capacity in chunks. It is far more than the relay's single thread can
// read during one round trip, so the queue does not fill up.
const queueLimit = 1 << 16

// A queue delays the data of all connections. The delay is constant, so arrival order is
// also deadline order and one timer is enough.
type queue struct {
	delay  time.Duration
	chunks chan chunk

	mu     sync.Mutex
	maxLag time.Duration // guarded by mu
}

type chunk struct {
	dst  io.WriteCloser
	data []byte // nil closes dst
	due  time.Time
}

func newQueue(delay time.Duration) *queue {
	return &queue{delay: delay, chunks: make(chan chunk, queueLimit)}
}

// forward queues the data from src for dst. When src ends, it queues a chunk that closes dst.
func (q *queue) forward(dst io.WriteCloser, src io.Reader) {
	buf := make([]byte, 32<<10)
	for {
		n, err := src.Read(buf)
		due := time.Now().Add(q.delay)
		if n > 0 {
			q.chunks <- chunk{dst, bytes.Clone(buf[:n]), due}
		}
		if err != nil {
			q.chunks <- chunk{dst, nil, due}
			return
		}
	}
}

// deliver writes each chunk when it is due, until q.chunks is closed or sleep fails.
func (q *queue) deliver(sleep func(time.Duration) error) error {
	for c := range q.chunks {
		if d := time.Until(c.due); d > 0 {
			if err := sleep(d); err != nil {
				return err
			}
		}
		if c.data == nil {
			_ = c.dst.Close()
			continue
		}
		q.mu.Lock()
		q.maxLag = max(q.maxLag, time.Since(c.due))
		q.mu.Unlock()
		if _, err := c.dst.Write(c.data); err != nil {
			_ = c.dst.Close()
		}
	}
	return nil
}

// takeMaxLag returns the longest time by which a chunk was late, and resets that maximum.
func (q *queue) takeMaxLag() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	lag := q.maxLag
	q.maxLag = 0
	return lag
}
