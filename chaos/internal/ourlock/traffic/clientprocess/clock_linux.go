package clientprocess

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"
)

// A clockOrigin is a reading of CLOCK_MONOTONIC in nanoseconds. All processes of a machine share
// this clock, so their readings are comparable. Package time uses the same clock but does not
// expose raw readings. The wall clock is no alternative, because it may be stepped during a run.
type clockOrigin int64

func monotonic() (clockOrigin, error) {
	const clockMonotonic = 1
	var ts syscall.Timespec
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return 0, os.NewSyscallError("clock_gettime", errno)
	}
	return clockOrigin(ts.Nano()), nil
}

// originOf returns the CLOCK_MONOTONIC reading at which now() was zero. That function must advance
// with CLOCK_MONOTONIC, as time.Since does.
//
// The process may be preempted between readings, so originOf calls now() before and after the
// system call and keeps the fastest sample. The error is below that sample's duration, which is
// less than the time to send an event to another process.
func originOf(now func() time.Duration) (clockOrigin, error) {
	best, origin := time.Duration(1<<62), clockOrigin(0)
	for range 1000 {
		before := now()
		m, err := monotonic()
		after := now()
		if err != nil {
			return 0, err
		}
		if after-before < best {
			best, origin = after-before, m-clockOrigin(before)-clockOrigin(after-before)/2
		}
		if best < time.Microsecond {
			break
		}
	}
	if best > 100*time.Microsecond {
		return 0, fmt.Errorf("apart: %w: the fastest attempt took %v", errClockReadTooSlow, best)
	}
	return origin, nil
}

var errClockReadTooSlow = errors.New("could not read two clocks at the same time")

// clockSince returns a clock that measures the time since origin.
func clockSince(origin clockOrigin) (func() time.Duration, error) {
	start := time.Now()
	own, err := originOf(func() time.Duration { return time.Since(start) })
	if err != nil {
		return nil, err
	}
	ahead := time.Duration(own - origin)
	return func() time.Duration { return time.Since(start) + ahead }, nil
}
