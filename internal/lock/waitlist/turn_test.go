package waitlist

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestConsecutiveHandoffsAreLimited(t *testing.T) {
	for hold, want := range map[time.Duration]int{MaxTurn / 2: 2, MaxTurn + 1: 0} {
		f := newFixture()
		e := f.join(5)
		n := 0
		for ; ; n++ {
			e[n].Hold(false)
			f.time += hold
			waiter, wake := e[n].Handoff()
			if waiter == nil {
				break
			}
			assert.Equal(t, n+1, *waiter)
			assert.True(t, e[n].HandingOff())
			assert.False(t, signaled(e[n+1].Ready()))
			wake()
			assert.True(t, signaled(e[n+1].Ready()))
			again, _ := e[n].Handoff()
			assert.Nil(t, again)
		}
		require.Equal(t, want, n, "hold %v", hold)

		e[n].Done()
		assert.False(t, e[n].HandingOff())
		e[n+1].Hold(false)
		waiter, _ := e[n+1].Handoff()
		assert.NotNil(t, waiter, "an ordinary release resets the limits")
	}
}

func TestATurnHasOneHandoffForEachCallerAtItsFirstRelease(t *testing.T) {
	for _, c := range []struct {
		waiting      int
		hold         time.Duration
		wantHandoffs int
	}{
		{waiting: 1, hold: ms, wantHandoffs: 1},
		{waiting: 40, hold: ms, wantHandoffs: 40},
		{waiting: 60, hold: 10 * ms, wantHandoffs: 50},
		{waiting: 40, hold: 100 * ms, wantHandoffs: 5},
	} {
		f := newFixture()
		entries := f.join(c.waiting) // the last waiting caller joins during the first hold

		handoffs := 0
		for ; handoffs < 100; handoffs++ {
			entries[handoffs].Hold(false)
			f.time += c.hold
			entries = append(entries, f.join(1)...)
			if next, _ := entries[handoffs].Handoff(); next == nil {
				break
			}
		}
		assert.Equal(t, c.wantHandoffs, handoffs, "%+v", c)
	}
}

func TestAGrantAfterAFailedHandoffBeginsANewTurn(t *testing.T) {
	f := newFixture()
	e := f.join(3)
	e[0].Hold(false)
	e[0].Handoff()

	f.time += 2 * MaxTurn
	e[1].Hold(true)
	next, _ := e[1].Handoff()
	assert.NotNil(t, next)
}
