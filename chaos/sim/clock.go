package sim

import (
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
	"github.com/quorumlock/redlock/clock"
)

// bubble is the clock of a testing/synctest bubble. clock.System would do as
// well, but asks the kernel each time whether the machine was suspended.
type bubble struct{}

var bubbleStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func (bubble) Now() time.Duration { return time.Since(bubbleStart) }

func (bubble) AfterFunc(d time.Duration, f func()) clock.Timer { return time.AfterFunc(d, f) }

// milliseconds is the clock that a server's keys expire by. It shows whole milliseconds,
// so a key is gone up to one earlier than its TTL says.
type milliseconds struct{ clock.Clock }

func (c milliseconds) Now() time.Duration { return c.Clock.Now().Truncate(time.Millisecond) }

// A clientClock is a client's clock. Its timers are some microseconds late,
// depending on when and for how long they were set: two timers of a client that
// expire at the same instant would run in any order. (The delay cannot depend on
// how many timers were set before, since that order is not fixed either.)
type clientClock struct {
	clock.Clock
	dice chance.Dice

	// timers is nil unless the plan has lock sets. The locks of a set start equal timers at
	// the same instant, and only a count can separate those.
	timers *atomic.Uint64
}

func (c clientClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return clientTimer{c.Clock.AfterFunc(c.later(d), f), c}
}

func (c clientClock) later(d time.Duration) time.Duration {
	dice := c.dice.For(uint64(c.Now()), uint64(d))
	if c.timers != nil {
		dice = dice.For(c.timers.Add(1))
	}
	return d + dice.In(jitter.Ends())
}

// jitter separates events that would otherwise happen at the same instant.
var jitter = plan.Span{Min: 1, Max: 10 * time.Microsecond}

type clientTimer struct {
	clock.Timer
	clock clientClock
}

// Wall implements [clock.Wall].
func (c clientClock) Wall() time.Time { return clock.WallOf(c.Clock) }

func (t clientTimer) Reset(d time.Duration) bool { return t.Timer.Reset(t.clock.later(d)) }
