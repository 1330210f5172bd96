package alarm_test

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/alarm"
)

// A bell records when its alarm has rung.
type bell struct {
	alarm  alarm.Alarm
	rungAt atomic.Int64 // 0 if it has not rung
}

// A fixture is a queue whose machine can be suspended.
type fixture struct {
	*alarm.Queue
	clock clock.Clock
	slept atomic.Int64 // counts in now, but not for the timers
}

func newFixture(c clock.Clock) *fixture {
	f := &fixture{clock: c}
	f.Queue = alarm.NewQueue(f.clock, f.now)
	return f
}

func (f *fixture) now() time.Duration { return f.clock.Now() + time.Duration(f.slept.Load()) }

func (f *fixture) set(b *bell, now, at time.Duration) {
	b.rungAt.Store(0)
	f.Set(&b.alarm, now, at, func() { b.rungAt.Store(int64(f.now())) })
}

func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestEachAlarmRingsOnTimeUnlessItIsStoppedOrSetAgain(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			f, random := newFixture(clock.System()), rand.New(rand.NewPCG(seed, 0))
			var bells [5]bell
			var want [len(bells)]time.Duration // 0 if the bell must not ring

			for range 200 {
				i := random.IntN(len(bells))
				if random.IntN(3) > 0 {
					want[i] = f.now() + time.Duration(1+random.IntN(20))*time.Second
					f.set(&bells[i], f.now(), want[i])
				} else if f.Stop(&bells[i].alarm); want[i] > f.now() {
					want[i] = 0
				}
				sleep(time.Duration(random.IntN(5)) * time.Second)

				for i, at := range want {
					if at > f.now() {
						at = 0
					}
					require.Equal(t, at, time.Duration(bells[i].rungAt.Load()), "seed %d", seed)
				}
			}
		})
	}
}

func TestAnAlarmThatIsSetAfterASuspendIsOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(clock.System())
		var before, after bell
		f.set(&before, 0, time.Minute)
		f.slept.Store(int64(59 * time.Second))

		f.set(&after, f.now(), 61*time.Second)
		sleep(2 * time.Second)
		assert.Equal(t, 61*time.Second, time.Duration(after.rungAt.Load()))
	})
}

func TestAnAlarmThatIsSetAfterABackwardStepIsOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		skewed := clock.NewSkewed(nil)
		f := newFixture(skewed)
		var before, after bell
		f.set(&before, f.now(), f.now()+time.Second)
		skewed.Step(-time.Minute)

		at := f.now() + 2*time.Second
		f.set(&after, f.now(), at)
		sleep(2 * time.Second)
		assert.Equal(t, at, time.Duration(after.rungAt.Load()))
	})
}

func TestACallerThatWasPausedDoesNotDelayOtherAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(clock.System())
		var other, paused bell
		f.set(&other, 0, 10*time.Second)
		sleep(5 * time.Second)
		now := f.now()
		sleep(4 * time.Second)

		f.set(&paused, now, now+8*time.Second)
		sleep(time.Second)
		assert.Equal(t, 10*time.Second, time.Duration(other.rungAt.Load()))
	})
}

func TestAFunctionThatBlocksDoesNotDelayOtherAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(clock.System())
		var blocking alarm.Alarm
		var other bell
		f.Set(&blocking, 0, time.Second, func() { <-t.Context().Done() })
		f.set(&other, 0, 2*time.Second)

		sleep(2 * time.Second)
		assert.Equal(t, 2*time.Second, time.Duration(other.rungAt.Load()))
	})
}
