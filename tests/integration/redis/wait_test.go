package redis_test

import (
	"runtime"
	"strings"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// eventually stops the test unless condition becomes true within limit.
func eventually(t require.TestingT, limit time.Duration, what string, condition func() bool) {
	require.True(t, poll(limit, condition), "not within %v: %s", limit, what)
}

// eventuallyClean stops the test unless database 0 of every node is empty within limit.
func eventuallyClean(t require.TestingT, masters []master, limit time.Duration) {
	eventuallyGone(t, masters, "*", limit)
}

// lockKeys matches every key except wait queues, whose names end in a parenthesis.
const lockKeys = "*[^)]"

// eventuallyGone stops the test unless all keys that match pattern are gone within limit.
func eventuallyGone(t require.TestingT, masters []master, pattern string, limit time.Duration) {
	deadline := time.Now().Add(limit)
	time.Sleep(time.Nanosecond) // in fake time, lets commands in flight arrive
	for _, m := range masters {
		var keys []any
		gone := poll(time.Until(deadline), func() bool {
			keys = m.Do("KEYS", pattern).([]any)
			return len(keys) == 0
		})
		require.True(t, gone, "%d keys are left on %v after %v: %v", len(keys), m, limit, keys[:min(len(keys), 3)])
	}
}

// goroutines counts goroutines. In fake time it counts only those in the bubble, because
// waiting there gives the others no time to end.
func (l layer) goroutines() int {
	if !l.fake {
		return runtime.NumGoroutine()
	}
	synctest.Wait()
	return strings.Count(stacks(""), "synctest bubble")
}

// goroutinesBack stops the test unless the number of goroutines falls to the given baseline within
// the layer's limit for d. Tests that use it must not run in parallel.
func (l layer) goroutinesBack(before int, d time.Duration) {
	if !poll(l.limit(d), func() bool { return l.goroutines() <= before }) {
		require.Failf(l.timing, "goroutines are left", "%d, had %d\n%s", l.goroutines(), before, stacks(""))
	}
}

// within checks that f returns within the layer's limit for d, and returns how long f took.
func (l layer) within(d time.Duration, what string, f func()) time.Duration {
	start := time.Now()
	f()
	took := time.Since(start)
	assert.LessOrEqual(l.timing, took, l.limit(d), "too slow: %s", what)
	return took
}
