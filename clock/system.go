package clock

import (
	"sync/atomic"
	"time"
)

// suspendStep is the shortest suspend that System counts. The threshold keeps the delay between
// reading two kernel clocks from being mistaken for a suspend.
const suspendStep = time.Millisecond

// System returns a clock that starts at zero and measures Go's monotonic time plus the time that
// the machine spends suspended. Setting the wall clock does not affect it.
//
// Suspended time comes from CLOCK_BOOTTIME on Linux and from kern.boottime on macOS. On other
// systems a suspend counts only if Go's monotonic clock includes it. System cannot detect a
// suspend shorter than a millisecond, or a virtual machine that is paused together with its
// clocks.
//
// Its timers are ordinary Go timers, which stop during a suspend. After a resume they fire late
// by the length of the suspend, whereas Now is correct immediately.
//
// A System clock created in a testing/synctest bubble follows the bubble's time exactly.
func System() Clock {
	start := time.Now()
	if start == start.Round(0) { //nolint:staticcheck // unlike Equal, == detects the missing monotonic reading of a synctest bubble
		return newSystem(func(time.Time) time.Duration { return 0 }) // fake time has no suspends
	}
	w := watch{start: start, ask: newSuspendCounter(start)}
	return newSystem(w.suspended)
}

type system struct {
	start     time.Time
	suspended func(now time.Time) time.Duration
	slept     time.Duration // result of suspended at start
	extra     atomic.Int64  // time suspended since start; never decreases
}

func newSystem(suspended func(now time.Time) time.Duration) *system {
	start := time.Now()
	s := &system{start: start, suspended: suspended, slept: suspended(start)}
	// A pause during a reading makes the reading too small. A low baseline would make later
	// readings look like a suspend, so take the maximum of several.
	for range 3 {
		s.slept = max(s.slept, suspended(time.Now()))
	}
	return s
}

func (s *system) Now() time.Duration {
	now := time.Now()
	extra := time.Duration(s.extra.Load())
	if slept := s.suspended(now) - s.slept; slept-extra > suspendStep {
		extra = s.advance(slept)
	}
	return now.Sub(s.start) + extra
}

// advance raises extra to at least slept and returns the new value, which is greater than slept
// if another goroutine raised it further.
func (s *system) advance(slept time.Duration) time.Duration {
	for {
		old := s.extra.Load()
		if old >= int64(slept) {
			return time.Duration(old)
		}
		if s.extra.CompareAndSwap(old, int64(slept)) {
			return slept
		}
	}
}

func (s *system) AfterFunc(d time.Duration, f func()) Timer {
	return systemTimer{time.AfterFunc(atOnce(d), f)}
}

type systemTimer struct{ *time.Timer }

func (t systemTimer) Reset(d time.Duration) bool { return t.Timer.Reset(atOnce(d)) }

// atOnce returns d, but at least 1ns. In a testing/synctest bubble, Go runs a timer of zero
// or less on the goroutine that sets it, and two such timers running concurrently crash the race
// detector.
func atOnce(d time.Duration) time.Duration { return max(d, 1) }
