package worker

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A pausableClock is a client's clock whose timers do not fire while the client is paused, as in a
// stopped process. A timer that became due during the pause fires shortly after the workers resume.
type pausableClock struct {
	clock.Clock
	gate *Gate
	dice seeded.Dice
}

// wakeDelay is the range of delays between the end of a pause and an overdue timer firing.
var wakeDelay = plan.Span{Min: 10 * time.Microsecond, Max: time.Millisecond}

// Wall implements [clock.Wall].
func (c pausableClock) Wall() time.Time { return clock.WallOf(c.Clock) }

func (c pausableClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	late := c.dice.For(uint64(c.Now()), uint64(d)).In(wakeDelay.Ends())
	return c.Clock.AfterFunc(d, func() {
		if c.gate.pass() {
			time.Sleep(late)
		}
		f()
	})
}
