package clock

import (
	"testing"
	"time"
)

// countingWatch returns a watch with a fake kernel, the suspended time that the kernel reports, and
// the number of kernel reads.
func countingWatch() (w *watch, slept *time.Duration, times *int) {
	slept, times = new(time.Duration), new(int)
	w = &watch{start: time.Now(), ask: func() time.Duration { *times++; return *slept }}
	return w, slept, times
}

func TestKernelReadingIsCachedForAnInterval(t *testing.T) {
	w, slept, times := countingWatch()
	now := w.start.Add(time.Minute) // in the future, so that no reading counts as slow
	for range 1000 {
		now = now.Add(askEvery/100 + 1)
		w.suspended(now)
	}
	if *times < 10 || *times > 11 {
		t.Errorf("asked %d times in ten times %v, want 10 or 11", *times, askEvery)
	}
	*slept = time.Hour
	equal(t, time.Hour, w.suspended(now.Add(askEvery)))
}

// A suspend advances the wall clock, but not the monotonic clock.
func TestTheKernelIsAskedAtOnceWhenTheWallClockMoves(t *testing.T) {
	for _, d := range []time.Duration{time.Second, time.Hour, -time.Second} {
		w, slept, times := countingWatch()
		now := w.start.Add(time.Minute)
		w.suspended(now)
		equal(t, 1, *times)
		*slept = 3 * time.Second
		now = now.Add(time.Microsecond)
		equal(t, 0, w.suspended(now)) // the wall clock has not moved, so the cache is used
		equal(t, 1, *times)

		now = moveWall(now.Add(time.Microsecond), d)
		equal(t, 3*time.Second, w.suspended(now))
		equal(t, 2, *times)
		equal(t, 3*time.Second, w.suspended(now.Add(time.Microsecond)))
		equal(t, 2, *times)
	}
}

// If the process is descheduled between two clock reads, the result is too small. Caching that
// result would hide a suspend from later readings.
func TestSlowKernelReadingIsNotCached(t *testing.T) {
	w, slept, _ := countingWatch()
	now := w.start.Add(-time.Second) // makes the reading appear to take a second
	equal(t, 0, w.suspended(now))
	*slept = time.Hour
	equal(t, time.Hour, w.suspended(now))
}

func BenchmarkSystemNow(b *testing.B) {
	c := System()
	for b.Loop() {
		c.Now()
	}
}
