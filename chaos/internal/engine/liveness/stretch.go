// Package liveness finds the times in a history at which a lock failed its clients without being
// unsafe: nobody got the lock, or a holder lost it. The callers set the limits.
package liveness

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A Stretch is a span during which a lock is requested and has no holder.
type Stretch struct {
	history.Span
	After            *history.HoldInterval // the last hold interval that ended before the stretch, or nil
	FirstAfterHold   bool                  // this is the first stretch after that hold interval
	FirstAfterFaults bool                  // this is the first stretch after the faults ended
}

// Stretches returns the stretches of a lock in time order. Clients may poll, so the lock counts as
// requested between two calls that are at most gap apart.
func Stretches(v *history.Intervals, n *history.Lock, gap time.Duration) []Stretch {
	calls := make([]history.Span, len(n.Calls))
	for i, c := range n.Calls {
		calls[i] = v.Calls[c].Span
	}
	var all []Stretch
	var after *history.HoldInterval // the last hold so far to end; on a tie, one ended by a crash
	next := 0                       // index into n.HoldIntervals
	take := func() {
		b := &v.HoldIntervals[n.HoldIntervals[next]]
		if after == nil || b.To > after.To || b.To == after.To && (b.Ended == history.Crash || after.Ended != history.Crash) {
			after = b
		}
		next++
	}
	for _, asked := range history.Union(calls, gap) {
		from := asked.From
		for from <= asked.To {
			for next < len(n.HoldIntervals) && v.HoldIntervals[n.HoldIntervals[next]].From <= from {
				take()
			}
			if after != nil && after.To > from {
				from = after.To // the lock is held until then
				continue
			}
			to := asked.To
			if next < len(n.HoldIntervals) {
				to = min(to, v.HoldIntervals[n.HoldIntervals[next]].From)
			}
			if to > from {
				s := Stretch{Span: history.Span{From: from, To: to}, After: after}
				if last := len(all) - 1; last < 0 || all[last].After != after {
					s.FirstAfterHold = after != nil
				}
				if last := len(all) - 1; to > v.Healed && (last < 0 || all[last].To <= v.Healed) {
					s.FirstAfterFaults = true
				}
				all = append(all, s)
			}
			if to == asked.To {
				break
			}
			from = to // the next hold interval begins
		}
	}
	return all
}
