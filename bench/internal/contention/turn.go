package contention

import (
	"cmp"
	"slices"
	"time"
)

// A Turn is one wait for the lock and what came of it. Its times are those of the wall
// clock, which all processes of a machine share, in nanoseconds.
type Turn struct {
	Waiter   int
	Asked    int64
	Ended    int64 // the wait was over: it has the lock, or an error
	Released int64 // the release began; zero: it never had the lock
	Failed   bool  // the wait or the release failed, not because the crowd was ended
}

// Stats are what happened within a time.
type Stats struct {
	Grants      int
	PerWaiter   []int           // grants of each waiter, sorted
	Handoffs    []time.Duration // from the beginning of a release until the next has the lock, sorted
	LongestWait time.Duration   // wait, those included that were not over
	Failed      int
}

// Measure returns what happened from one time to another.
func Measure(turns []Turn, from, to time.Time) Stats {
	turns = slices.SortedFunc(slices.Values(turns), func(a, b Turn) int { return cmp.Compare(a.Ended, b.Ended) })
	begin, end := from.UnixNano(), to.UnixNano()
	var f Stats
	grantsByWaiter := map[int]int{}
	var released int64 // when the last release began
	for _, t := range turns {
		grantsByWaiter[t.Waiter] += 0 // who got nothing counts
		if until := min(t.Ended, end); until >= begin {
			f.LongestWait = max(f.LongestWait, time.Duration(until-t.Asked))
		}
		within := t.Ended >= begin && t.Ended < end
		if within && t.Failed {
			f.Failed++
		}
		if t.Released == 0 {
			continue
		}
		if within {
			f.Grants++
			grantsByWaiter[t.Waiter]++
			if released != 0 {
				f.Handoffs = append(f.Handoffs, time.Duration(t.Ended-released))
			}
		}
		released = t.Released
	}
	for _, grants := range grantsByWaiter {
		f.PerWaiter = append(f.PerWaiter, grants)
	}
	slices.Sort(f.PerWaiter)
	slices.Sort(f.Handoffs)
	return f
}
