package clock

import (
	"sync/atomic"
	"time"
)

// A watch caches how long the machine has been suspended, because asking the kernel costs a
// system call. A suspend shifts the wall clock relative to the monotonic clock, and Go reads
// both without a system call, so the watch refreshes when it sees such a shift. It also
// refreshes after askEvery, in case the wall clock was set back by the same amount.
type watch struct {
	start time.Time
	ask   func() time.Duration
	last  atomic.Pointer[look]
}

// A look is a cached kernel reading.
type look struct {
	slept time.Duration
	at    time.Duration // when the reading was taken, in monotonic time since the start
	ahead time.Duration // shift of the wall clock against the monotonic clock since the start
}

const (
	askEvery = 10 * time.Millisecond
	wallStep = suspendStep / 10
)

// suspended returns the suspended time as of now, from the cache if that is still valid.
func (w *watch) suspended(now time.Time) time.Duration {
	at := now.Sub(w.start)
	ahead := time.Duration(now.UnixNano()-w.start.UnixNano()) - at
	if last := w.last.Load(); last != nil && (at-last.at).Abs() < askEvery && (ahead-last.ahead).Abs() < wallStep {
		return last.slept
	}
	slept := w.ask()
	// A pause during the reading may have made it too small, so cache only fast readings.
	if time.Since(w.start)-at < wallStep {
		w.last.Store(&look{slept, at, ahead})
	}
	return slept
}
