package doctor

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// delayedReadings samples a clock as readClock does. A quarter of the requests and replies
// are delayed by up to 300 ms.
func delayedReadings(seed uint64, offset func(at time.Duration) time.Duration) []reading {
	random := rand.New(rand.NewPCG(seed, 0))
	delay := func() time.Duration {
		if random.IntN(4) == 0 {
			return time.Duration(random.Int64N(int64(300 * time.Millisecond)))
		}
		return 100 * time.Microsecond
	}
	var all []reading
	var now time.Duration
	for i := range readings {
		sent := max(now, 2*time.Second*time.Duration(i)/(readings-1))
		served := sent + delay()
		now = served + delay()
		theirs := served + offset(served)
		all = append(all, reading{at: now, least: theirs - now, most: theirs - sent + time.Microsecond})
	}
	return all
}

func TestAWrongRateIsNotAJumpWhenRepliesAreDelayed(t *testing.T) {
	for _, rate := range []float64{-0.9, -0.1, -0.02, 0, 0.02, 0.1, 2} {
		jumps := 0
		for seed := range uint64(1000) {
			if step(delayedReadings(seed, func(at time.Duration) time.Duration { return time.Duration(rate * float64(at)) })) != 0 {
				jumps++
			}
		}
		assert.Zero(t, jumps, "rate %v", rate)
	}
}

func TestAJumpIsFoundWhenRepliesAreDelayed(t *testing.T) {
	for _, jump := range []time.Duration{-2 * time.Second, 2 * time.Second} {
		missed := 0
		for seed := range uint64(1000) {
			offset := func(at time.Duration) time.Duration {
				if at > time.Second {
					return jump
				}
				return 0
			}
			if step(delayedReadings(seed, offset)) == 0 {
				missed++
			}
		}
		assert.Zero(t, missed, "jump %v", jump)
	}
}
