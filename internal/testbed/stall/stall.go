// Package stall measures how long this process goes without being scheduled. A real-time run uses
// the measurement to report that it is inconclusive, never to extend a time limit.
package stall

import (
	"slices"
	"sync"
	"time"
)

const (
	poll     = 5 * time.Millisecond
	minStall = 20 * time.Millisecond // shorter delays are ordinary scheduling
)

// A Meter records the longest stall and the total of all stalls. A nil Meter measures nothing.
type Meter struct {
	stop chan struct{}
	done sync.WaitGroup

	mu      sync.Mutex
	last    time.Time     // the time of the latest sample; guarded by mu
	longest time.Duration // guarded by mu
	total   time.Duration // guarded by mu
	recent  []Stall       // guarded by mu
}

// A Stall is a time in which the process was not scheduled.
type Stall struct {
	End    time.Time
	Length time.Duration
}

// Start starts measuring. The caller must call Stop.
func Start() *Meter {
	m := &Meter{stop: make(chan struct{}), last: time.Now()}
	m.done.Go(func() {
		for tick := time.Tick(poll); ; m.sample() {
			select {
			case <-tick:
			case <-m.stop:
				return
			}
		}
	})
	return m
}

func (m *Meter) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	late := now.Sub(m.last) - poll
	m.longest, m.last = max(m.longest, late), now
	if late >= minStall {
		m.total += late
		m.recent = append(m.recent, Stall{End: now, Length: late})
	}
}

// Total returns the sum of all stalls of at least 20 ms since Start. Call it before Stop.
func (m *Meter) Total() time.Duration {
	if m == nil {
		return 0
	}
	m.sample() // after a stall, the caller may run before the poller
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// Recent returns the stalls of at least 20 ms since Start or the previous Take. Call it before Stop.
func (m *Meter) Recent() []Stall {
	if m == nil {
		return nil
	}
	m.sample() // after a stall, the caller may run before the poller
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.recent)
}

// Take returns the longest stall since Start or the previous Take. Call it before Stop.
func (m *Meter) Take() time.Duration {
	if m == nil {
		return 0
	}
	m.sample() // after a stall, the caller may run before the poller
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := m.longest
	m.longest, m.recent = 0, nil
	return longest
}

// Stop stops measuring and waits for the Meter's goroutine to exit.
func (m *Meter) Stop() {
	if m != nil {
		close(m.stop)
		m.done.Wait()
	}
}
