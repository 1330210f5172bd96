package waitlist

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

const ms = time.Millisecond

func TestOnlyCallersThatAreLikelyToGiveUpAreSkipped(t *testing.T) {
	o := overload{patience: 800 * ms, until: time.Minute}
	for waited, want := range map[time.Duration]bool{200 * ms: false, 201 * ms: true, 900 * ms: true, 901 * ms: false} {
		assert.Equal(t, want, o.skips(0, waited), "after %v", waited)
		assert.False(t, o.skips(o.until-waited, o.until), "after %v, when the estimate has expired", waited)
	}
}

func TestArrivalOrderReturnsAlthoughTheListIsNeverEmpty(t *testing.T) {
	for since, wantSkip := range map[time.Duration]bool{5*time.Second - 1: true, 5 * time.Second: false} {
		f := newFixture()
		impatient := f.join(1)[0]
		f.time += time.Second
		holder := f.join(1)[0]
		impatient.GiveUp()
		impatient.Done()

		f.time += since - time.Second
		older := f.join(1)[0]
		f.time += time.Second
		newer := f.join(1)[0]
		holder.Done()

		assert.Equal(t, wantSkip, signaled(newer.Ready()), "after %v", since)
		assert.Equal(t, !wantSkip, signaled(older.Ready()), "after %v", since)
	}
}

func TestOnlyACallerThatMostlyWaitedReordersTheOthers(t *testing.T) {
	for wait, wantSkip := range map[time.Duration]bool{500 * ms: false, 501 * ms: true} {
		f := newFixture()
		e := f.join(2)
		f.time += wait
		e[0].Hold(true)
		f.time += time.Second - wait
		newest := f.join(1)[0]

		e[0].GiveUp()
		e[0].Done()
		assert.Equal(t, wantSkip, signaled(newest.Ready()), "a wait of %v", wait)
		assert.Equal(t, !wantSkip, signaled(e[1].Ready()), "a wait of %v", wait)
	}
}

func TestTheNewestCallerGoesFirstIfAllAreLikelyToGiveUp(t *testing.T) {
	f := newFixture()
	e := f.join(3)
	f.time += time.Second

	e[0].GiveUp()
	e[0].Done()
	assert.True(t, signaled(e[2].Ready()))
}
