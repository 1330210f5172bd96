package process

import "sync"

// A Tail is a writer that keeps only the most recent bytes, such as the end of a process's log. It
// is safe for concurrent use.
type Tail struct {
	Size int // bytes kept; 0 means 64 KiB

	mu  sync.Mutex
	end []byte // guarded by mu
}

// Write appends p and discards the oldest bytes beyond Size. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	size := t.Size
	if size == 0 {
		size = 64 << 10
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = append(t.end, p...)
	if extra := len(t.end) - size; extra > 0 {
		t.end = append(t.end[:0], t.end[extra:]...)
	}
	return len(p), nil
}

// String returns the retained bytes.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.end)
}
