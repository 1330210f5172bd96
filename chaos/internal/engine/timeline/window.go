package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// crowded is the largest number of bars in a lane that a reader can still tell apart.
const crowded = 60

// chooseLock returns the name of the lock to draw, and the number of locks in the run. It prefers
// the lock of the first overlap, then the lock of another finding, and then the busiest lock.
func chooseLock(run *report.Run) (name string, of int) {
	grants := map[string]int{}
	for i := range run.History.Events {
		switch e := &run.History.Events[i]; e.Kind {
		case history.Begin:
			grants[e.Name]++
		case history.Holds:
			grants[e.Name] += 1000 // holds weigh more than calls, because they make a more useful picture
		}
	}
	for _, kind := range []report.MarkKind{report.Overlap, report.LostUpdate, report.StaleWrite, report.Note} {
		if m := run.First(kind, ""); m != nil && (m.Name != "" || kind == report.Overlap) {
			return m.Name, len(grants)
		}
	}
	names := slices.SortedFunc(maps.Keys(grants), func(a, b string) int {
		return cmp.Or(cmp.Compare(grants[b], grants[a]), cmp.Compare(a, b))
	})
	if len(names) == 0 {
		return "", 0
	}
	return names[0], len(names)
}

// A cut is the part of a run that is shown.
type cut struct {
	history.Span
	why        string // caption of a close-up; "" if the cut is the whole run
	unlabelled bool   // findings have no labels, because a close-up explains them
}

// window chooses the close-up: the time around the first finding of the most severe kind. If no
// close-up is needed, it returns the whole run, without a caption.
func (t *tracks) window(run *report.Run) cut {
	whole := history.Span{From: 0, To: max(t.end, 1)}
	for _, kind := range []report.MarkKind{report.Overlap, report.LostUpdate, report.StaleWrite} {
		if m := run.First(kind, t.name); m != nil {
			return t.around(whole, t.contextOf(m), m.From, "around the first "+string(kind))
		}
	}
	if m := run.First(report.Note, ""); m != nil && m.To > 0 { // a finding about the whole run has no time
		return t.around(whole, t.contextOf(m), m.From, "around the first finding")
	}
	return cut{Span: whole}
}

// rounded widens w to round numbers, without exceeding s.
func rounded(s, w history.Span) history.Span {
	unit := time.Duration(1)
	for unit*200 < w.Length() {
		unit *= 10
	}
	return history.Span{From: max(s.From, w.From/unit*unit), To: min(s.To, (w.To+unit-1)/unit*unit)}
}

// contextOf returns the span of the finding m, widened to include its clients' holds and critical
// sections at that time, and the preceding fault if that fault is recent.
func (t *tracks) contextOf(m *report.Mark) history.Span {
	s := m.Span()
	at := history.Span{From: m.From, To: m.From}
	for _, number := range m.Clients {
		c := t.clients[number]
		if c == nil {
			continue
		}
		for _, bars := range [][]bar{c.holdIntervals, c.works} {
			for i := range bars {
				if bars[i].Meets(at) {
					s = history.Span{From: min(s.From, bars[i].From), To: max(s.To, bars[i].To)}
				}
			}
		}
	}
	if f, _ := t.cause(m); f != nil && f.From < s.From && s.From-f.From < 2*s.Length() {
		s.From = f.From
	}
	return s
}

// around returns a close-up of s with a margin on both sides. If the close-up is crowded, it zooms
// in on the given instant. It returns the whole run if the run is at most twice as long and not
// crowded.
func (t *tracks) around(whole, s history.Span, point time.Duration, why string) cut {
	room := s.Length() / 4
	if room == 0 { // the finding is an instant with no preceding context
		room = whole.Length()/100 + 50
	}
	w := history.Span{From: max(0, s.From-room), To: min(whole.To, s.To+room)}
	if w.To <= w.From { // a finding after the last event
		w = history.Span{From: max(0, whole.To-100), To: whole.To}
	}
	if whole.Length() <= 2*w.Length() && !t.crowded(whole, crowded) {
		return cut{Span: whole}
	}
	for n := w.Length(); t.crowded(w, crowded) && n > 100; {
		n = n * 4 / 5
		w = history.Span{From: max(w.From, point-n/2), To: min(w.To, point+n/2)}
	}
	return cut{Span: rounded(whole, w), why: why}
}

// crowded reports whether a lane has more than limit bars in w.
func (t *tracks) crowded(w history.Span, limit int) bool {
	for _, all := range []map[int]*track{t.clients, t.nodes} {
		for _, l := range all {
			if l.in(w) > limit {
				return true
			}
		}
	}
	return false
}

// in returns the number of bars and faults of l that overlap w.
func (l *track) in(w history.Span) int {
	n := 0
	for _, bars := range [][]bar{l.waits, l.holdIntervals, l.stalls, l.keys} {
		for i := range bars {
			if bars[i].Meets(w) {
				n++
			}
		}
	}
	for i := range l.episodes {
		if l.episodes[i].Meets(w) {
			n++
		}
	}
	return n
}
