package waitlist

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type fixture struct {
	*Table[int, string]
	time time.Duration
}

func newFixture() *fixture {
	f := &fixture{time: 1}
	f.Table = NewTable[int, string](func() time.Duration { return f.time })
	return f
}

// join adds n waiters, numbered from 0.
func (f *fixture) join(n int) (entries []*Entry[int, string]) {
	for i := range n {
		entries = append(entries, f.Join("job", &i))
	}
	return entries
}

func signaled(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestWaitersProceedInArrivalOrder(t *testing.T) {
	f := newFixture()
	e := f.join(4)
	assert.Nil(t, e[0].Ready())
	assert.False(t, e[0].Contended())
	assert.True(t, e[1].Contended())
	for i := range e {
		for j := 1; j < len(e); j++ {
			assert.Equal(t, j <= i, signaled(e[j].Ready()), "entry %d while %d is first", j, i)
		}
		e[i].Done()
		e[i].Done() // does nothing
	}
	assert.Empty(t, f.lists)
	assert.Nil(t, f.Join("other", nil).Ready())
}

func TestCancelRemovesOnlyAWaitingEntry(t *testing.T) {
	e := newFixture().join(3)
	assert.True(t, e[1].Cancel())
	e[1].Done()
	assert.False(t, signaled(e[2].Ready()))
	e[0].Done()
	assert.False(t, signaled(e[1].Ready()))
	assert.True(t, signaled(e[2].Ready()))
	assert.False(t, e[2].Cancel())
}

func TestJoinSignalsOnlyTheCurrentFirstEntry(t *testing.T) {
	f := newFixture()
	e := f.join(2)
	assert.True(t, signaled(e[0].Joined()))
	f.join(1)
	e[0].Done()
	assert.False(t, signaled(e[1].Joined()))
}

func TestObstacleMarksEarlierFailuresAsStale(t *testing.T) {
	f, failure := newFixture(), "held"
	e := f.join(2)
	e[0].Fail(&failure, f.time)
	f.time++
	for entry, want := range map[*Entry[int, string]]bool{e[1]: false, f.join(1)[0]: true} {
		obstacle := entry.Obstacle()
		assert.False(t, obstacle.Held)
		assert.Same(t, &failure, obstacle.Failure)
		assert.Equal(t, want, obstacle.Stale)
	}
	e[0].Hold(false)
	assert.True(t, e[1].Obstacle().Held)
}

func TestAPassedLockStaysContendedForAWhile(t *testing.T) {
	for _, c := range []struct {
		waited, after time.Duration
		want          bool
	}{
		{0, contendedFor - 1, true},
		{0, contendedFor, false},
		{time.Minute, 2*time.Minute - 1, true},
		{time.Minute, 2 * time.Minute, false},
	} {
		f := newFixture()
		e := f.join(1)[0]
		f.time += c.waited
		e.Hold(false)
		f.Passed("job")
		e.Done()
		f.time += c.after
		assert.Equal(t, c.want, f.join(1)[0].Contended(), "%+v", c)
	}
}

// The release that finds other waiters is answered after the list has become empty.
func TestAQueuedHoldIsRememberedOnlyAfterAnOrdinaryRelease(t *testing.T) {
	const hold = 3 * time.Millisecond
	for _, c := range []struct {
		queued, released bool
		want             time.Duration
	}{{true, true, hold}, {false, true, 0}, {true, false, 0}} {
		f := newFixture()
		e := f.join(1)[0]
		e.Hold(c.queued)
		f.time += hold
		if c.released {
			e.Handoff()
		}
		e.Done()
		f.Passed("job")
		assert.Equal(t, c.want, f.join(1)[0].LastHold(), "%+v", c)
	}
}

func TestSweepForgetsOnlyUnusedLists(t *testing.T) {
	f, most := newFixture(), 0
	f.join(1)
	for i := range 100_000 {
		f.time += time.Millisecond
		f.Passed(fmt.Sprint("job ", i))
		most = max(most, len(f.lists))
		if i >= 900 {
			if _, ok := f.PassedAt(fmt.Sprint("job ", i-900)); !ok {
				t.Fatalf("contended list %d was swept", i-900)
			}
		}
	}
	assert.LessOrEqual(t, most, 4*int(contendedFor/time.Millisecond))
	assert.NotNil(t, f.join(1)[0].Ready(), "a list in use was swept")
}

func TestARouteOutlivesTheLastEntryBriefly(t *testing.T) {
	for idle, want := range map[time.Duration]string{0: "A", contendedFor - 1: "A", contendedFor: ""} {
		f := newFixture()
		e := f.Join("job", nil)
		e.Route().Abandoned = "A"
		e.Done()
		f.time += idle
		assert.Equal(t, want, f.Join("job", nil).Route().Abandoned, "after %v", idle)
	}
}
