package history

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// A Span is an interval of true time since the run began, both ends included.
type Span struct{ From, To time.Duration }

// Meets reports whether s and o have an instant in common.
func (s Span) Meets(o Span) bool { return s.From <= o.To && o.From <= s.To }

// Length returns how long s is.
func (s Span) Length() time.Duration { return s.To - s.From }

// Spans is a sorted list of disjoint spans. See [Union].
type Spans []Span

// Union merges the spans that overlap or are at most gap apart. It may reorder and overwrite the
// input slice.
func Union(all []Span, gap time.Duration) Spans {
	slices.SortFunc(all, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	merged := all[:0]
	for _, s := range all {
		if last := len(merged) - 1; last >= 0 && s.From <= merged[last].To+gap {
			merged[last].To = max(merged[last].To, s.To)
			continue
		}
		merged = append(merged, s)
	}
	return Spans(merged)
}

// Last returns the last span that overlaps o.
func (s Spans) Last(o Span) (last Span, ok bool) {
	i := sort.Search(len(s), func(i int) bool { return s[i].From > o.To })
	if i == 0 || s[i-1].To < o.From {
		return Span{}, false
	}
	return s[i-1], true
}

// Meet reports whether any of the spans overlaps o.
func (s Spans) Meet(o Span) bool {
	_, ok := s.Last(o)
	return ok
}

// An Overlay is a set of possibly overlapping spans that can count how many of them overlap a given
// span.
type Overlay struct{ starts, ends []time.Duration }

// Add adds a span.
func (o *Overlay) Add(s Span) {
	o.starts, o.ends = append(o.starts, s.From), append(o.ends, s.To)
}

// Sort has to be called after the last Add and before the first Count.
func (o *Overlay) Sort() {
	slices.Sort(o.starts)
	slices.Sort(o.ends)
}

// Count returns the number of spans that overlap s. It returns 0 if o is nil.
func (o *Overlay) Count(s Span) int {
	if o == nil {
		return 0
	}
	begun, _ := slices.BinarySearch(o.starts, s.To+1)
	over, _ := slices.BinarySearch(o.ends, s.From)
	return begun - over
}
