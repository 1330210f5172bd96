package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Upkeeps finds locks that were to be kept alive and were not extended in time: an automatic
// extension begins at most a third of the TTL after the last one, also if that has failed. It judges
// only simulated time, and skips intervals in which the client had a fault, and locks that are kept
// alive up to a limit.
func Upkeeps(h *history.History) Findings { return newIndex(h).upkeep() }

// An upkeep is a lock that is kept alive.
type upkeep struct {
	*history.Event                // Renews
	extensions     []history.Span // also the one that was under way when the lock ended
	ttl            time.Duration  // the longest that it was extended to by hand
	ended          time.Duration  // by Release or Lost; 0: by neither
}

func (x *index) upkeep() (wrong Findings) {
	if x.lacks(x.exact()) {
		return Findings{}
	}
	_, faultsOf := x.clientFaults()
	for _, u := range x.upkeeps() {
		if u.Count > 0 || u.Until > 0 {
			continue // it may be left to run out
		}
		ttl := x.MaxTTL
		if b := x.BeliefOf(u.Event); b != nil && b.TTL > 0 {
			ttl = max(b.TTL, u.ttl)
		}
		limit := x.withDrift(ttl/3) + time.Millisecond
		slices.SortFunc(u.extensions, func(a, b history.Span) int { return cmp.Compare(a.From, b.From) }) // some waited for others
		idle := history.Span{From: u.At}
		for _, next := range append(u.extensions, history.Span{From: u.ended}) {
			idle.To = min(next.From, u.ended)
			reported := history.Span{From: idle.From, To: idle.To + x.Timeout} // an extension, at its end, if the client lives
			if idle.Length() > limit && faultsOf[u.Client].Count(reported) == 0 {
				f := result(u.Event, fmt.Sprintf("kept %q (token %s) alive, but did not extend it for %v, want an extension every %v", u.Name, short(u.Token), idle.Length(), limit))
				f.Check, f.From, f.To = CheckUpkeep, idle.From, idle.To
				wrong.add(f)
			}
			idle.From = max(idle.From, next.To)
		}
	}
	wrong.sort()
	return wrong
}

// upkeeps returns the locks that were kept alive until their clients noticed or made their end.
func (x *index) upkeeps() (all []*upkeep) {
	of := map[history.Holding]*upkeep{}
	for i := range x.Events {
		e := &x.Events[i]
		key := history.Holding{Client: e.Client, Token: e.Token}
		u := of[key]
		switch {
		case e.Kind == history.Renews:
			of[key] = &upkeep{Event: e}
		case u == nil:
		case e.Kind == history.Extended:
			u.ttl = max(u.ttl, e.TTL)
			u.extensions = append(u.extensions, history.Span{From: e.Called, To: e.At})
		case (e.Kind == history.Release || e.Kind == history.Lost) && u.ended == 0:
			u.ended = e.At
			all = append(all, u)
		}
	}
	return all
}
