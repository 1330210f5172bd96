// Package skew changes the wall clock of a running server process: it can step the clock, change
// its rate, or make it jump back and forth. A Redis server's keys expire by that clock.
//
//	c, err := skew.New(dir)
//	server, err := process.Start(ctx, process.Config{Env: c.Env()})
//	c.Jump(20 * time.Second)
//
// The package uses an LD_PRELOAD library, which it compiles once per machine. It needs 64-bit
// Linux, a C compiler and a dynamically linked server. It affects only times that the server reads
// through libc, and never CLOCK_MONOTONIC. Use [Offset] to verify that a server's clock has moved.
package skew

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// ErrUnavailable means that clocks cannot be changed here. The error that wraps it says why.
var ErrUnavailable = errors.New("skew: clocks cannot be moved here")

// controlEnv is the environment variable that passes the control file's path to the library.
const controlEnv = "REDLOCK_SKEW"

// maxOffset keeps clocks after 1970 and within the range of a Duration.
const maxOffset = 20 * 365 * 24 * time.Hour

// A setting defines a clock by its offset from real time at one moment (the anchor), and by its
// rate in seconds per real second. The offset is in nanoseconds, and the anchor in Unix
// nanoseconds.
type setting struct {
	offset, anchor int64
	rate           uint64 // the bits of a float64
}

// A page is the layout of the control file. It must match struct control in shim/shim.c.
type page struct {
	current  uint64 // settings[current%2] is active
	_        [7]uint64
	settings [2]setting
}

// A Control sets the clock of the processes that run with its Env, across their restarts. Offset 0
// and rate 1 match this machine's clock. Changes take effect immediately and atomically. The
// methods are safe for concurrent use, and have no effect after Close. Create a Control with [New].
type Control struct {
	library string
	file    string
	unmap   func() error

	strobes sync.Mutex // held while a strobe is started or ended
	strobe  *strobe    // guarded by strobes

	mu   sync.Mutex
	page *page // guarded by mu; nil when closed
	// The current setting. As in the library, anchor is a wall clock time, not a monotonic time.
	offset       time.Duration // guarded by mu: the offset at anchor
	anchor       time.Time     // guarded by mu
	rate         float64       // guarded by mu
	strobeOffset time.Duration // guarded by mu: extra offset from the running strobe
}

// New returns a control whose file is in the folder. The caller must call Close.
// On a machine that cannot move clocks the error is [ErrUnavailable].
func New(dir string) (*Control, error) {
	library, err := library()
	if err != nil {
		return nil, err
	}
	c := &Control{library: library, rate: 1, anchor: wall()}
	if err := c.create(dir); err != nil {
		return nil, fmt.Errorf("skew: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.storeLocked()
	return c, nil
}

// create creates the control file and maps it into memory.
func (c *Control) create(dir string) error {
	f, err := os.CreateTemp(dir, "skew-")
	if err != nil {
		return err
	}
	defer f.Close()
	c.file = f.Name()
	// The file must be world-readable, because servers in containers run as another user.
	err = errors.Join(f.Chmod(0o644), f.Truncate(int64(os.Getpagesize())))
	if err == nil {
		c.page, c.unmap, err = mapPage(f)
	}
	if err != nil {
		return errors.Join(err, os.Remove(c.file))
	}
	return nil
}

// Env returns the environment variables that make a process use this clock.
func (c *Control) Env() []string {
	preload := c.library
	if others := os.Getenv("LD_PRELOAD"); others != "" {
		preload += ":" + others
	}
	return []string{"LD_PRELOAD=" + preload, controlEnv + "=" + c.file}
}

// Files returns the paths of the library and the control file. To use them in a container, mount
// both (read-only is enough) and set LD_PRELOAD and REDLOCK_SKEW to the mounted paths.
func (c *Control) Files() (library, control string) { return c.library, c.file }

// Jump moves the clock by d, backward if d is negative.
func (c *Control) Jump(d time.Duration) {
	c.change(func(offset time.Duration) time.Duration { return offset + d }, nil)
}

// Rate makes the clock advance r seconds per real second, without a jump. Zero stops the clock.
func (c *Control) Rate(r float64) { c.change(nil, &r) }

// Set sets how far the clock is ahead of this machine's clock, and the clock's rate.
func (c *Control) Set(offset time.Duration, rate float64) {
	c.change(func(time.Duration) time.Duration { return offset }, &rate)
}

// Reset ends any strobe and makes the clock match this machine's clock again.
func (c *Control) Reset() {
	c.Strobe(0, time.Hour)()
	c.Set(0, 1)
}

// Offset returns the clock's current offset, computed from the settings instead of measured.
func (c *Control) Offset() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.offsetLocked(wall()) + c.strobeOffset
}

func (c *Control) offsetLocked(now time.Time) time.Duration {
	return c.offset + time.Duration((c.rate-1)*float64(now.Sub(c.anchor)))
}

// change updates the offset and the rate, skipping a nil argument. It panics if the rate is
// negative, NaN or huge, or if the offset exceeds 20 years.
func (c *Control) change(offset func(time.Duration) time.Duration, rate *float64) {
	if rate != nil && !(*rate >= 0 && *rate <= math.MaxInt32) {
		panic(fmt.Sprintf("skew: rate %v, want 0 or more", *rate))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := wall()
	next := c.offsetLocked(now)
	if offset != nil {
		next = offset(next)
	}
	if next < -maxOffset || next > maxOffset {
		panic(fmt.Sprintf("skew: offset %v, want %v at most", next, maxOffset))
	}
	c.offset, c.anchor = next, now
	if rate != nil {
		c.rate = *rate
	}
	c.storeLocked()
}

// storeLocked publishes the setting. It writes the inactive slot and then switches slots with one
// atomic store, so that readers never see a partial update.
func (c *Control) storeLocked() {
	if c.page == nil {
		return
	}
	n := atomic.LoadUint64(&c.page.current) + 1
	s := &c.page.settings[n%2]
	atomic.StoreInt64(&s.offset, int64(c.offset+c.strobeOffset))
	atomic.StoreInt64(&s.anchor, c.anchor.UnixNano())
	atomic.StoreUint64(&s.rate, math.Float64bits(c.rate))
	atomic.StoreUint64(&c.page.current, n)
}

// Close ends a strobe and removes the file. The clocks of running processes keep
// the offset and rate that they have. Calling it again does nothing.
func (c *Control) Close() error {
	c.Strobe(0, time.Hour)()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.page == nil {
		return nil
	}
	c.page = nil
	if err := errors.Join(c.unmap(), os.Remove(c.file)); err != nil {
		return fmt.Errorf("skew: %w", err)
	}
	return nil
}

// String describes the clock's offset, rate and strobe offset.
func (c *Control) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var b strings.Builder
	b.WriteString(c.offsetLocked(wall()).String())
	if c.rate != 1 {
		fmt.Fprintf(&b, " at %vx", c.rate)
	}
	if c.strobeOffset != 0 {
		fmt.Fprintf(&b, " and %v", c.strobeOffset)
	}
	return b.String()
}
