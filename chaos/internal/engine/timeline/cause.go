package timeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/assumptions"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// cause returns the last fault that started before m and may have contributed to it, and the
// fault's target. It returns nil if there is no such fault.
func (t *tracks) cause(m *report.Mark) (last *episode, place string) {
	recent := history.Span{From: t.horizon(m), To: m.From}
	consider := func(l *track, target string) {
		for i := range l.episodes {
			e := &l.episodes[i]
			if e.From <= m.From && (last == nil || e.From > last.From) && e.mayAffect(m.Clients, recent) {
				last, place = e, "on "+target
			}
		}
	}
	for _, n := range sorted(t.nodes) {
		if !slices.Contains(t.v.UnusedNodes, n.number) {
			consider(n, fmt.Sprintf("node %d", n.number))
		}
	}
	for _, c := range sorted(t.clients) {
		if slices.Contains(m.Clients, c.number) {
			consider(c, history.Owner(c.number))
		}
	}
	return last, place
}

// horizon returns the time one TTL before the first of m's clients began to acquire its lock.
func (t *tracks) horizon(m *report.Mark) time.Duration {
	first := m.From - t.v.MaxTTL // fallback if none of the clients holds the lock during m
	for i := range t.v.HoldIntervals {
		b := &t.v.HoldIntervals[i]
		call := t.v.CallOf(&history.Event{Call: b.Call, Client: b.Client})
		if call != nil && b.Name == m.Name && slices.Contains(m.Clients, b.Client) && b.Meets(m.Span()) {
			first = min(first, call.From-call.TTL)
		}
	}
	return first
}

// mayAffect reports whether the fault can have an effect on the clients during span. Lost data,
// a changed clock and a delayed request outlast their fault, and affect every client of a node.
func (s *episode) mayAffect(clients []int, span history.Span) bool {
	f, known := plan.Find(s.fault)
	if !known || assumptions.CanLoseKeys(s.fault) || f.On == plan.ClientClocks || f.Late == plan.LateBy || f.Late == plan.Twice {
		return true
	}
	involved := len(s.with) == 0 || slices.ContainsFunc(s.with, func(c int) bool { return slices.Contains(clients, c) })
	return s.Meets(span) && (involved || f.Late == plan.LateFor)
}
