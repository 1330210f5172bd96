package redisnode

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCallQueueBehavesLikeASlice(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		newCall := func() call { return call{timeout: time.Duration(1 + random.IntN(1e9))} }
		var q callQueue
		var want []call
		for step := range 1000 {
			switch op := random.IntN(20); {
			case op < 8:
				c := newCall()
				q.push(c)
				want = append(want, c)
			case op < 10:
				calls := []call{newCall(), newCall(), newCall()}[:random.IntN(4)]
				q.pushFront(calls...)
				want = slices.Concat(calls, want)
			case op == 10:
				divisor := time.Duration(1 + random.IntN(8))
				del := func(c call) bool { return c.timeout%divisor == 0 }
				q.deleteFunc(del)
				want = slices.DeleteFunc(want, del)
			case len(want) > 0:
				require.Equal(t, want[0], q.pop(), "seed %d, step %d", seed, step)
				want = want[1:]
			}
			require.True(t, q.len() == len(want) && slices.Equal(want, q.all()), "seed %d, step %d", seed, step)
			unused := slices.Concat(q.calls[:q.head], q.calls[len(q.calls):cap(q.calls)])
			retained := slices.ContainsFunc(unused, func(c call) bool { return c != call{} })
			require.False(t, retained, "seed %d, step %d: a removed call is still reachable", seed, step)
		}
	}
}

func TestCallQueueMemoryIsBounded(t *testing.T) {
	var q callQueue
	q.push(call{})
	for range 1000 {
		q.push(call{})
		q.pop()
	}
	require.Less(t, cap(q.calls), 16, "a queue that is never empty reuses its memory")
	q.pushFront(make([]call, maxQueue)...)
	for q.len() > 0 {
		q.pop()
	}
	require.Zero(t, cap(q.calls), "the memory of a burst is freed")
}
