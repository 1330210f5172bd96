package clock

import (
	"encoding/binary"
	"sync"
	"time"
)

// A sleepMeter measures system sleep on macOS, where Go's monotonic clock stops during sleep
// and the syscall package has no clock_gettime. It computes the uptime as Apple's libc computes
// CLOCK_MONOTONIC: the wall clock minus the boot time, which the kernel shifts whenever the wall
// clock is set. Whatever the uptime gains on the monotonic clock counts as sleep.
//
// The file has no build constraint, so that its tests run on every system.
type sleepMeter struct {
	bootTime  func() (time.Time, bool)
	wall      func() time.Time
	monotonic func() time.Duration

	mu    sync.Mutex
	known bool          // lead is set; guarded by mu
	lead  time.Duration // the uptime minus the monotonic clock; guarded by mu
	slept time.Duration // guarded by mu
}

// total returns the time slept since the first call. After a failed reading it returns the
// previous total, and the next reading catches up.
func (m *sleepMeter) total() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	least, most, ok := m.readLead()
	switch {
	case !ok:
	case !m.known || most < m.lead:
		// NTP can slow the wall clock. Follow it, or the deficit would hide a later sleep.
		m.known, m.lead = true, most
	case least > m.lead:
		m.slept += least - m.lead
		m.lead = least
	}
	return m.slept
}

// readLead returns bounds on the uptime minus the monotonic clock. A pause of the goroutine
// only widens them.
func (m *sleepMeter) readLead() (least, most time.Duration, ok bool) {
	for range 3 {
		boot, ok := m.bootTime()
		if !ok {
			break
		}
		before := m.monotonic()
		uptime := m.wall().Sub(boot)
		after := m.monotonic()
		// A different boot time means that the wall clock was set during the reading.
		if again, ok := m.bootTime(); ok && again.Equal(boot) {
			const resolution = time.Microsecond // precision of the wall clock and the boot time
			return uptime - after - resolution, uptime - before + resolution, true
		}
	}
	return 0, 0, false
}

// parseTimeval decodes a little-endian struct timeval with 64-bit seconds. It ignores the
// padding, because syscall.Sysctl drops a trailing zero byte.
func parseTimeval(b []byte) (time.Time, bool) {
	if len(b) < 12 {
		return time.Time{}, false
	}
	sec, usec := int64(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint32(b[8:]))
	return time.Unix(sec, usec*int64(time.Microsecond)), true
}
