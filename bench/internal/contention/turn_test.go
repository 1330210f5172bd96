package contention_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/bench/internal/contention"
)

func TestMeasureCountsOnlyTheGivenPeriod(t *testing.T) {
	turns := []contention.Turn{
		{Waiter: 1, Asked: 0, Ended: 12, Released: 15},
		{Waiter: 0, Asked: 0, Ended: 5, Released: 9}, // granted before the period
		{Waiter: 0, Asked: 9, Ended: 18, Released: 20, Failed: true},
		{Waiter: 1, Asked: 15, Ended: 31, Released: 33},   // granted after the period
		{Waiter: 2, Asked: 4, Ended: 40},                  // never granted
		{Waiter: 0, Asked: 20, Ended: 22, Failed: true},   // the wait failed
		{Waiter: 0, Asked: 22, Ended: 35, Released: 1000}, // granted after the period
	}
	f := contention.Measure(turns, time.Unix(0, 10), time.Unix(0, 30))
	assert.Equal(t, contention.Stats{
		Grants: 2, PerWaiter: []int{0, 1, 1}, Failed: 2,
		Handoffs: []time.Duration{12 - 9, 18 - 15}, LongestWait: 30 - 4,
	}, f)
}
