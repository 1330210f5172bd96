package waitlist

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

func TestAHandoffGoesToTheOldestCallerThatHasTime(t *testing.T) {
	for _, c := range []struct {
		name      string
		holder    time.Duration   // its limit; it releases after 1 s, of which 100 ms are the hold
		followers []time.Duration // their limits
		want      int
	}{
		{name: "no limits", followers: []time.Duration{0, 0}, want: 0},
		{name: "time for an attempt", followers: []time.Duration{1030 * ms, 0}, want: 0},
		{name: "no time for an attempt", followers: []time.Duration{1029 * ms, time.Minute, 0}, want: 1},
		{name: "nobody has time", followers: []time.Duration{1001 * ms, 1020 * ms, 1010 * ms}, want: 1},
		{name: "time for the hold", holder: time.Second, followers: []time.Duration{1180 * ms, 0}, want: 0},
		{name: "no time for the hold", holder: time.Second, followers: []time.Duration{1179 * ms, 0}, want: 1},
		{name: "the hold outlasted its limit", holder: 950 * ms, followers: []time.Duration{1030 * ms, 0}, want: 0},
		{name: "the hold ended before its limit", holder: time.Minute, followers: []time.Duration{1030 * ms, 0}, want: 0},
	} {
		f := newFixture()
		holder := f.Join("job", nil, c.holder)
		for i, limit := range c.followers {
			f.Join("job", &i, limit)
		}
		f.time += 900 * ms
		holder.Hold(true)
		f.time += 100 * ms

		next, _ := holder.Handoff()
		require.NotNil(t, next, c.name)
		assert.Equal(t, c.want, *next, c.name)
	}
}

func TestACallerStepsAsideOnlyInTheSecondHalfOfItsLimit(t *testing.T) {
	f := newFixture()
	hurried := f.Join("job", nil, 20*ms)
	patient := f.join(2)
	pass := func(*int) {}

	f.time += 10 * ms
	assert.False(t, hurried.StepAside(pass))

	f.time++
	assert.True(t, hurried.StepAside(pass))
	assert.True(t, signaled(patient[0].Ready()))
	assert.False(t, signaled(hurried.Ready()))

	patient[0].Done()
	patient[1].Done()
	assert.True(t, signaled(hurried.Ready()), "a caller that steps aside stays in the list")
	assert.False(t, hurried.StepAside(pass), "no other caller is left")
}

func TestACancelledLongHoldDoesNotReorderTheCallers(t *testing.T) {
	f := newFixture()
	e := f.join(2)
	e[0].Hold(false)
	f.time += time.Second
	f.join(1)

	f.time += time.Minute
	e[0].InterruptedInTurn()
	e[0].Handoff()
	e[0].Done()
	assert.True(t, signaled(e[1].Ready()))
}

func TestALoneCancellationOnlyDelaysTheCallersOfTheSameAge(t *testing.T) {
	f := newFixture()
	oldest := f.join(2)
	f.time += 100 * ms
	younger := f.join(2)
	f.time += 100 * ms
	f.join(1)

	f.time += time.Second
	oldest[0].InterruptedInTurn()
	oldest[0].Done()
	require.True(t, signaled(younger[0].Ready()))

	f.time += 50 * ms
	younger[0].Done()
	require.True(t, signaled(oldest[1].Ready()), "this caller has outlived the assumed limit")

	oldest[1].Hold(true)
	f.time += 50 * ms // the next caller is now as old as the cancelled caller was
	_, wake := oldest[1].Handoff()
	wake()
	assert.True(t, signaled(younger[1].Ready()))
}
