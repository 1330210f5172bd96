// Package clock measures elapsed time for code whose safety depends on it.
//
// A lease is safe only if its holder measures elapsed time correctly. The clock must therefore
// ignore changes to the wall clock, by an operator or NTP, and must include time during which
// the machine was suspended, because other machines kept running. [System] does both on Linux
// and macOS; on other systems it may miss a suspend. [Skewed] injects clock faults for tests and
// simulations.
//
// A clock may also report wall time; see [Wall]. Lease validity never depends on it.
package clock

import "time"

// A Clock measures elapsed time and schedules timers. Implementations must be safe for
// concurrent use.
type Clock interface {
	// Now returns the time elapsed since an arbitrary fixed origin, so only the difference
	// between two readings of the same Clock is meaningful. It never decreases, and it should
	// keep advancing while the machine is suspended; see [System] for platform support.
	Now() time.Duration

	// AfterFunc calls f in its own goroutine after d has elapsed on this clock, or immediately
	// if d is zero or negative. Like any timer, it may fire late under load or after a suspend.
	// Code whose safety depends on a deadline must check Now.
	AfterFunc(d time.Duration, f func()) Timer
}

// A Timer is a call scheduled by [Clock.AfterFunc]. It behaves like a [time.Timer] created by
// [time.AfterFunc].
type Timer interface {
	// Stop cancels the call. It returns false if the function has already started or the timer
	// was already stopped.
	Stop() bool

	// Reset schedules the function to run after d, even if it has already run, and reports
	// whether a call was pending.
	Reset(d time.Duration) bool
}

// Wall is an optional interface for a [Clock] that also reports wall time. Wall time may be
// wrong, and may jump forward or backward.
type Wall interface {
	Wall() time.Time
}

// WallOf returns the wall time of c, or [time.Now] if c does not implement [Wall].
func WallOf(c Clock) time.Time {
	if w, ok := c.(Wall); ok {
		return w.Wall()
	}
	return time.Now()
}
