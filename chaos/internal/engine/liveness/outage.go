package liveness

import (
	"slices"
	"sort"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// An Outage is a fault of a node that a highly available lock must survive. Its span is the fault,
// or a part of it, during which a quorum of the nodes and all clients had no fault.
type Outage struct {
	history.Episode
	Whole bool // the span is the whole fault

	// Wait is the longest part of the outage in which the lock was requested and had no holder.
	Wait history.Span

	// Granted says that the lock was granted during the outage. Grants in its first and last tenth do
	// not count, because the recorded fault begins before the node fails and ends after it recovers.
	Granted bool
}

// Outages returns the outages of the nodes that the lock used, in the order in which their faults
// began. The history must have only one lock name. See [Stretches] for the meaning of gap.
func Outages(v *history.Intervals, gap time.Duration) (outages []Outage) {
	if len(v.Locks) == 0 {
		return nil
	}
	waits := waitsFor(v, v.Locks[0], gap)
	excused := history.Union(append(withoutQuorum(v), clientFaults(v)...), 0)
	for _, e := range v.Faults {
		if fault, _ := plan.Find(e.Fault); fault.Instant || e.OfClient() || slices.Contains(v.UnusedNodes, e.Node) {
			continue
		}
		for _, part := range subtract(e.Span, excused) {
			o := Outage{Episode: e, Whole: part == e.Span}
			o.Span = part
			o.Wait = longestWithin(waits, part)
			o.Granted = isGrantedWithin(v, withoutEdges(part))
			outages = append(outages, o)
		}
	}
	return outages
}

// waitsFor returns the spans in which the lock was requested and had no holder.
func waitsFor(v *history.Intervals, lock *history.Lock, gap time.Duration) (waits history.Spans) {
	for _, s := range Stretches(v, lock, gap) {
		// A holder that checks its lock after the expiry records a hold interval of no length. That
		// interval splits a stretch, but it is not a grant and does not end the wait.
		if last := len(waits) - 1; last >= 0 && waits[last].To == s.From && !s.After.Grant {
			waits[last].To = s.To
			continue
		}
		waits = append(waits, s.Span)
	}
	return waits
}

// withoutQuorum returns the spans in which fewer than a quorum of the nodes had no fault.
func withoutQuorum(v *history.Intervals) (spans []history.Span) {
	faulty := map[int]history.Spans{} // by node
	for _, e := range v.Faults {
		if !e.OfClient() {
			faulty[e.Node] = append(faulty[e.Node], e.Span)
		}
	}
	for node, faults := range faulty {
		faulty[node] = history.Union(faults, 0)
	}
	// The quorum can be lost only when a fault begins.
	for _, e := range v.Faults {
		var recoveries []time.Duration // when each node that is faulty at e.From recovers
		for _, faults := range faulty {
			if s, ok := faults.Last(history.Span{From: e.From, To: e.From}); ok {
				recoveries = append(recoveries, s.To)
			}
		}
		healthy := v.Nodes - len(recoveries)
		if missing := v.Quorum - healthy; missing > 0 {
			slices.Sort(recoveries)
			spans = append(spans, history.Span{From: e.From, To: recoveries[missing-1]})
		}
	}
	return spans
}

func clientFaults(v *history.Intervals) (spans []history.Span) {
	for _, e := range v.Faults {
		if e.OfClient() {
			spans = append(spans, e.Span)
		}
	}
	return spans
}

// subtract returns the parts of s that lie outside the holes. A hole of no length splits s.
func subtract(s history.Span, holes history.Spans) (parts []history.Span) {
	for _, hole := range meeting(holes, s) {
		if hole.From > s.From {
			parts = append(parts, history.Span{From: s.From, To: hole.From})
		}
		s.From = hole.To
	}
	if s.From < s.To {
		parts = append(parts, s)
	}
	return parts
}

// longestWithin returns the longest overlap of s with one of the spans.
func longestWithin(spans history.Spans, s history.Span) (longest history.Span) {
	for _, other := range meeting(spans, s) {
		overlap := history.Span{From: max(s.From, other.From), To: min(s.To, other.To)}
		if overlap.Length() > longest.Length() {
			longest = overlap
		}
	}
	return longest
}

// meeting returns the spans that have an instant in common with s.
func meeting(spans history.Spans, s history.Span) history.Spans {
	first := sort.Search(len(spans), func(i int) bool { return spans[i].To >= s.From })
	end := sort.Search(len(spans), func(i int) bool { return spans[i].From > s.To })
	return spans[first:end]
}

func withoutEdges(s history.Span) history.Span {
	edge := s.Length() / 10
	return history.Span{From: s.From + edge, To: s.To - edge}
}

func isGrantedWithin(v *history.Intervals, s history.Span) bool {
	first := sort.Search(len(v.HoldIntervals), func(i int) bool { return v.HoldIntervals[i].From >= s.From })
	end := sort.Search(len(v.HoldIntervals), func(i int) bool { return v.HoldIntervals[i].From > s.To })
	return slices.ContainsFunc(v.HoldIntervals[first:end], func(b history.HoldInterval) bool { return b.Grant })
}
