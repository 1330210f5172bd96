package clock

import (
	"syscall"
	"time"
)

// newSuspendCounter returns a function that reports how long the machine has been suspended,
// plus a constant.
func newSuspendCounter(start time.Time) func() time.Duration {
	m := &sleepMeter{bootTime: bootTime, wall: time.Now, monotonic: func() time.Duration { return time.Since(start) }}
	return m.total
}

func bootTime() (time.Time, bool) {
	value, err := syscall.Sysctl("kern.boottime")
	if err != nil {
		return time.Time{}, false
	}
	return parseTimeval([]byte(value))
}
