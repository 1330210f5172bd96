package sim

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// bubble is the clock of a testing/synctest bubble. clock.System would also work, but it makes a
// system call on every reading to detect a machine suspend.
type bubble struct{}

var bubbleStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func (bubble) Now() time.Duration { return time.Since(bubbleStart) }

func (bubble) AfterFunc(d time.Duration, f func()) clock.Timer { return time.AfterFunc(d, f) }

// milliseconds is the clock for a server's key expiry. It truncates to whole milliseconds, so a key
// can expire up to 1 ms before its TTL has passed.
type milliseconds struct{ clock.Clock }

func (c milliseconds) Now() time.Duration { return c.Clock.Now().Truncate(time.Millisecond) }

// A clientClock is a client's clock. It delays each timer by a few microseconds, because timers
// that expire at the same instant would run in any order. The delay is derived from the timer's
// start time and duration, not from a global counter, because goroutines can set their timers in
// any order. Only timers with the same start time and duration are told apart by a counter.
type clientClock struct {
	clock.Clock
	dice seeded.Dice

	mu     sync.Mutex
	at     time.Duration            // when the latest timer was set; guarded by mu
	timers map[time.Duration]uint64 // number of timers set at that time, by duration; guarded by mu
}

func (c *clientClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return clientTimer{c.Clock.AfterFunc(c.later(d), f), c}
}

func (c *clientClock) later(d time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.Now(); now != c.at || c.timers == nil {
		c.at, c.timers = now, map[time.Duration]uint64{}
	}
	dice := c.dice.For(uint64(c.at), uint64(d))
	if equal := c.timers[d]; equal > 0 {
		dice = dice.For(equal)
	}
	c.timers[d]++
	return d + dice.In(jitter.Ends())
}

// jitter separates events that would otherwise happen at the same instant.
var jitter = plan.Span{Min: 1, Max: 10 * time.Microsecond}

type clientTimer struct {
	clock.Timer
	clock *clientClock
}

// Wall implements [clock.Wall].
func (c *clientClock) Wall() time.Time { return clock.WallOf(c.Clock) }

func (t clientTimer) Reset(d time.Duration) bool { return t.Timer.Reset(t.clock.later(d)) }
