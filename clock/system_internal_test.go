package clock

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
)

// equal stops the test unless got equals want.
func equal[T comparable](t *testing.T, want, got T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// moveWall returns t with its wall time moved by d and its monotonic reading unchanged. Package
// time has no such function, so moveWall modifies the first word of the Time, which holds
// nanoseconds in bits 0 to 29 and seconds in bits 30 to 62.
func moveWall(t time.Time, d time.Duration) time.Time {
	word := (*uint64)(unsafe.Pointer(&t))
	*word += uint64(d/time.Second) << 30
	return t
}

// A test cannot set the machine's clock, so this test moves the wall time of the clock's start
// instead. It cannot use synctest, whose times have no monotonic reading.
func TestSettingTheWallClockChangesNothing(t *testing.T) {
	for _, moved := range []time.Duration{5 * time.Hour, -5 * time.Hour} {
		s := System().(*system)
		start, before := s.start, s.Now()
		s.start = moveWall(start, moved)
		equal(t, moved, s.start.Round(0).Sub(start.Round(0)))

		now := s.Now()
		if now < before || now-before >= time.Hour {
			t.Errorf("the wall clock moved by %v, and the clock from %v to %v", moved, before, now)
		}
	}
}

func TestASuspendMovesSystemByItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slept := time.Minute // a suspend before the clock was created must not count
		s := newSystem(func(time.Time) time.Duration { return slept })
		time.Sleep(time.Second)
		equal(t, time.Second, s.Now())

		slept += 3 * time.Second
		equal(t, 4*time.Second, s.Now()) // 1 s of running time plus 3 s of suspend
		equal(t, 4*time.Second, s.Now()) // the suspend is counted only once

		time.Sleep(time.Second)
		slept += time.Hour
		equal(t, time.Hour+5*time.Second, s.Now())
	})
}

func TestSystemDoesNotSeeJitterBelowAMillisecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slept := time.Duration(0)
		s := newSystem(func(time.Time) time.Duration { return slept })
		for _, slept = range []time.Duration{time.Microsecond, -time.Second, time.Millisecond - 1, time.Millisecond} {
			equal(t, 0, s.Now())
		}
		slept = time.Millisecond + 1
		equal(t, slept, s.Now())
		slept += time.Millisecond
		equal(t, time.Millisecond+1, s.Now()) // the threshold also applies after a suspend
	})
}

func TestSuspendsTooShortToSeeAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slept := time.Duration(0)
		s := newSystem(func(time.Time) time.Duration { return slept })
		for range 1000 {
			slept += 600 * time.Microsecond
			if off := slept - s.Now(); off.Abs() > time.Millisecond {
				t.Fatalf("off by %v after suspends of %v", off, slept)
			}
		}
	})
}

func TestASmallerSuspendReadingDoesNotTakeSystemBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slept := time.Duration(0)
		s := newSystem(func(time.Time) time.Duration { return slept })
		slept = 3 * time.Second
		equal(t, 3*time.Second, s.Now())
		for _, slept = range []time.Duration{3*time.Second - 1, time.Second, 0, -time.Hour} {
			equal(t, 3*time.Second, s.Now())
		}
	})
}

// If the process is descheduled during the first measurement, that measurement is too small by the
// length of the pause.
func TestAPoorFirstReadingDoesNotLookLikeASuspendLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readings := 0
		s := newSystem(func(time.Time) time.Duration {
			readings++
			if readings == 1 {
				return time.Minute - 20*time.Millisecond
			}
			return time.Minute
		})
		equal(t, 0, s.Now())
	})
}

func TestConcurrentReadersNeverSeeSystemGoBackOverSuspends(t *testing.T) {
	var slept atomic.Int64
	s := newSystem(func(time.Time) time.Duration {
		// Simulate a suspend before every reading, and readings that are too small by varying
		// amounts.
		now := time.Duration(slept.Add(int64(300 * time.Microsecond)))
		return now - now%7*time.Millisecond
	})
	neverGoesBack(t, s)
	if now := s.Now(); now <= 5*time.Second {
		t.Errorf("%v after 20,000 readings with 0.3 ms of suspend each", now)
	}
}

func TestConcurrentReadersNeverSeeSystemGoBack(t *testing.T) {
	neverGoesBack(t, System())
}

// neverGoesBack reads c from several goroutines. It checks that no reading is less than a reading
// that any goroutine completed earlier.
func neverGoesBack(t *testing.T, c Clock) {
	var latest atomic.Int64
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 5000 {
				limit := latest.Load()
				now := int64(c.Now())
				if now < limit {
					t.Errorf("read %v after %v", time.Duration(now), time.Duration(limit))
					return
				}
				for now > limit && !latest.CompareAndSwap(limit, now) {
					limit = latest.Load()
				}
			}
		})
	}
	readers.Wait()
}
