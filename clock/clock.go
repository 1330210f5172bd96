// Package clock measures elapsed time for code whose safety depends on it.
//
// A lease is safe only as long as its holder's idea of elapsed time is right,
// so the clock that measures it must not follow the wall clock (which an
// operator or NTP may set) and must count the time that the machine spent
// suspended (during which other machines went on). [System] is that clock on
// Linux and macOS; on other systems it may miss a suspend.
// [Skewed] is a clock that is wrong in a chosen way, for tests and simulations.
//
// A clock may tell the time of day as well, see [Wall]. Nothing that decides whether
// a lease is valid reads that.
package clock

import "time"

// A Clock measures elapsed time and runs functions after some of it.
// Implementations are safe for concurrent use.
type Clock interface {
	// Now returns the time elapsed since some fixed origin. It never goes
	// back, and it should go on while the machine is suspended; see [System]
	// for the systems on which it does. Only differences of two readings of
	// one Clock mean anything.
	Now() time.Duration

	// AfterFunc runs f in its own goroutine once d has passed on this clock;
	// a d of zero or less means at once. Like every timer it may be late, on
	// a busy process or after a suspend: where being late would be unsafe,
	// read Now.
	AfterFunc(d time.Duration, f func()) Timer
}

// A Timer is a pending call of [Clock.AfterFunc], with the semantics of a
// [time.Timer] made by [time.AfterFunc].
type Timer interface {
	// Stop prevents the call and reports whether it did: false means that
	// the function has been started or was stopped before.
	Stop() bool

	// Reset makes the function run d from now, whether it has run or not,
	// and reports whether a call was pending.
	Reset(d time.Duration) bool
}

// A Wall is a [Clock] that also tells the time of day, as the machine believes it: it may
// be wrong, and be set forward and back.
type Wall interface {
	Wall() time.Time
}

// WallOf returns the time of day of c, or the system's if c is no [Wall].
func WallOf(c Clock) time.Time {
	if w, ok := c.(Wall); ok {
		return w.Wall()
	}
	return time.Now()
}
