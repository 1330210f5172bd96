package clock

import (
	"syscall"
	"time"
	"unsafe"
)

// clockBoottime is CLOCK_BOOTTIME of clock_gettime(2): CLOCK_MONOTONIC plus the time suspended.
const clockBoottime = 7

// newSuspendCounter returns a function that reports how long the machine has been suspended,
// plus a constant.
func newSuspendCounter(start time.Time) func() time.Duration {
	return func() time.Duration { return suspendedSince(start) }
}

// suspendedSince returns how long the machine has been suspended, plus a constant that
// depends on start. Boottime is read first, so a pause between the two readings can only
// make the result too small; correcting an overestimate would move the clock backwards.
// The result is meaningless in a testing/synctest bubble.
func suspendedSince(start time.Time) time.Duration {
	boot := gettime(clockBoottime)
	return boot - time.Since(start)
}

// gettime reads a kernel clock, or returns zero if the kernel lacks it. Without CLOCK_BOOTTIME,
// suspendedSince only decreases, which System treats as no suspend.
func gettime(id uintptr) time.Duration {
	var ts syscall.Timespec
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return 0
	}
	return time.Duration(ts.Nano())
}
