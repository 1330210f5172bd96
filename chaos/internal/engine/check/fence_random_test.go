package check_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
)

// A plainLock is a lock with a fencing token. Its times are in milliseconds.
type plainLock struct {
	asked, granted, over int
	fence, wall          int64
}

// countByPairs compares every pair of locks. It counts the locks whose fencing token is wrong, and
// the locks whose token is too small because a node lost its counters. With five nodes, a single
// such loss can break assumption A5.
func countByPairs(locks []plainLock, losses []int, inModel bool) (wrong, small int) {
	for _, b := range locks {
		isWrong, isSmall := false, false
		for _, a := range locks {
			if a.granted >= b.granted || a.fence < b.fence {
				continue
			}
			if a.granted > b.asked && a.fence != b.fence && (!inModel || a.over > b.granted) {
				continue
			}
			lost := false
			for _, at := range losses {
				lost = lost || at >= min(a.asked, b.asked) && at <= b.granted
			}
			if lost && b.wall <= a.fence {
				isSmall = true
			} else {
				isWrong = true
			}
		}
		switch {
		case isWrong:
			wrong++
		case isSmall:
			small++
		}
	}
	return wrong, small
}

func TestFencesAgreesWithAComparisonOfEveryPair(t *testing.T) {
	good, bad, excused := 0, 0, 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		times := r.Perm(60) // all events have distinct times
		next := func() (at int) { at, times = times[0], times[1:]; return at }
		s, inModel := story.New().With(story.LosesCounters), r.IntN(2) == 0
		if !inModel {
			s.With(story.OutOfModel)
		}
		var locks []plainLock
		for i := range 2 + r.IntN(8) {
			at := []int{next(), next(), next()}
			slices.Sort(at)
			l := plainLock{asked: at[0], granted: at[1], over: at[2], wall: r.Int64N(60)}
			l.fence = int64(l.granted) + 1 + r.Int64N(8) // most tokens increase with the grant time
			locks = append(locks, l)
			token := fmt.Sprint(i)
			s.Asks(l.asked, 1).Holds(l.granted, 1, token, 100).Fence(l.fence).Wall(l.wall).Releases(l.over, 1, token)
		}
		var losses []int
		for range r.IntN(3) {
			losses = append(losses, next())
			s.Forgets(losses[len(losses)-1], 1+r.IntN(5))
		}
		wrong, small := countByPairs(locks, losses, inModel)
		n := check.NewIndex(&s.InOrder().History).Fences()
		require.Equal(t, wrong, n.Wrong.Count, "seed %d\n%v\n%v", seed, s, n.Wrong.List)
		require.Equal(t, small, n.Small.Count, "seed %d\n%v\n%v", seed, s, n.Small.List)
		switch {
		case wrong > 0:
			bad++
		case small > 0:
			excused++
		default:
			good++
		}
	}
	require.Greater(t, min(good, bad, excused), 100, "%d good, %d bad, %d excused", good, bad, excused)
}
