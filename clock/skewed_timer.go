package clock

import (
	"container/list"
	"time"
)

// A skewedTimer is a timer on a [Skewed] clock. It waits on a timer of the base clock and
// rechecks its deadline on each wakeup, so early or spurious wakeups are harmless.
type skewedTimer struct {
	clock *Skewed
	f     func()

	// Guarded by clock.mu.
	due     time.Duration // deadline on the skewed clock
	element *list.Element // in clock.pending; nil once stopped or fired
	alarm   Timer         // on the base clock; nil until first needed
}

func (t *skewedTimer) Stop() bool {
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	return t.removeLocked()
}

func (t *skewedTimer) Reset(d time.Duration) bool {
	s := t.clock
	s.mu.Lock()
	defer s.mu.Unlock()
	pending := t.element != nil
	if !pending {
		t.element = s.pending.PushBack(t)
	}
	base := s.base.Now()
	t.due = add(s.readLocked(base), d)
	if t.dueLocked(base) {
		go t.f()
	}
	return pending
}

// wake runs in a goroutine of the base clock's timer.
func (t *skewedTimer) wake() {
	s := t.clock
	s.mu.Lock()
	run := t.element != nil && t.dueLocked(s.base.Now())
	s.mu.Unlock()
	if run {
		t.f()
	}
}

// dueLocked reports whether the pending timer t is due at the given base reading. If so, it
// removes t from the pending list; otherwise it sets t.alarm.
func (t *skewedTimer) dueLocked(base time.Duration) bool {
	wait := t.clock.waitLocked(base, t.due)
	switch {
	case wait == 0:
		t.removeLocked()
		return true
	case t.alarm == nil:
		t.alarm = t.clock.base.AfterFunc(wait, t.wake)
	default:
		t.alarm.Reset(wait)
	}
	return false
}

// removeLocked cancels t and reports whether it was pending.
func (t *skewedTimer) removeLocked() bool {
	if t.element == nil {
		return false
	}
	t.clock.pending.Remove(t.element)
	t.element = nil
	if t.alarm != nil {
		t.alarm.Stop()
	}
	return true
}
