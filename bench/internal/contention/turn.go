package contention

import (
	"cmp"
	"slices"
	"time"
)

// A Turn records one wait for the lock and its outcome. Times are Unix nanoseconds, because the
// wall clock is shared by all processes of a machine.
type Turn struct {
	Waiter   int
	Asked    int64
	Ended    int64 // when the wait returned the lock or an error
	Released int64 // when the release began; zero if the lock was not acquired
	Failed   bool  // the release failed, or the wait failed before the end of the run
}

// Stats summarizes the turns of one period.
type Stats struct {
	Grants      int
	PerWaiter   []int           // number of grants for each waiter, sorted
	Handoffs    []time.Duration // times from the start of a release to the next grant, sorted
	LongestWait time.Duration   // includes waits that were unfinished at the end of the period
	Failed      int
}

// Measure summarizes the turns in the period [from, to).
func Measure(turns []Turn, from, to time.Time) Stats {
	turns = slices.SortedFunc(slices.Values(turns), func(a, b Turn) int { return cmp.Compare(a.Ended, b.Ended) })
	begin, end := from.UnixNano(), to.UnixNano()
	var f Stats
	grantsByWaiter := map[int]int{}
	var released int64 // when the previous release began
	for _, t := range turns {
		grantsByWaiter[t.Waiter] += 0 // include waiters that never got the lock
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
