package check

import (
	"container/heap"
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
)

// Overlaps finds every pair of overlapping hold intervals ([history.HoldInterval]) of the same lock,
// including two intervals of the same client. An interval that ends at the instant at which another
// begins does not overlap it.
//
// In simulated time the check is exact. In real time a recorded interval begins after the grant and
// ends before the release, so the check may miss an overlap as short as scheduling noise, but it
// has no false positives.
func (x *Index) Overlaps() Findings {
	var all Findings
	for _, n := range x.Locks {
		var found Findings
		live := &byEnd{x: x}
		for _, i := range n.HoldIntervals {
			b := &x.HoldIntervals[i]
			if b.From == b.To {
				continue // an empty interval cannot overlap another
			}
			for len(live.of) > 0 && x.HoldIntervals[live.of[0]].To <= b.From {
				heap.Pop(live)
			}
			for at, other := range live.of {
				if len(found.List) == MaxFindings {
					found.Count += len(live.of) - at // count the other pairs without listing them
					break
				}
				found.Add(overlap(&x.HoldIntervals[other], b))
			}
			heap.Push(live, i)
		}
		all.merge(found)
	}
	return all
}

func overlap(a, b *history.HoldInterval) Finding {
	from, to := max(a.From, b.From), min(a.To, b.To)
	return Finding{
		Check: CheckOverlap, Name: a.Name, From: from, To: to,
		Clients: []int{a.Client, b.Client}, Tokens: []string{a.Token, b.Token},
		Text: fmt.Sprintf("%s (token %s) and %s (token %s) overlapped for %v as holders of %q",
			history.Owner(a.Client), ShortToken(a.Token), history.Owner(b.Client), ShortToken(b.Token), to-from, a.Name),
	}
}

// byEnd is a min-heap of hold intervals, ordered by their end.
type byEnd struct {
	x  *Index
	of []int
}

func (h *byEnd) Len() int { return len(h.of) }
func (h *byEnd) Less(i, j int) bool {
	return h.x.HoldIntervals[h.of[i]].To < h.x.HoldIntervals[h.of[j]].To
}
func (h *byEnd) Swap(i, j int) { h.of[i], h.of[j] = h.of[j], h.of[i] }
func (h *byEnd) Push(v any)    { h.of = append(h.of, v.(int)) }

func (h *byEnd) Pop() any {
	last := len(h.of) - 1
	v := h.of[last]
	h.of = h.of[:last]
	return v
}
