package work

import (
	"time"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
	"github.com/quorumlock/redlock/clock"
)

// A pausableClock is a client's clock whose timers stand still while the client is paused, as
// those of a process that is stopped do: what is due then runs a moment after its workers go on.
type pausableClock struct {
	clock.Clock
	gate *Gate
	dice chance.Dice
}

// moment is how much later.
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
