package plancheck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// An upkeep records the extensions of a lock with keep-alive.
type upkeep struct {
	*history.Event                // the Renews event that started the keep-alive
	extensions     []history.Span // includes an extension in flight when the lock ended
	ttl            time.Duration  // the longest TTL of a manual extension
	ended          time.Duration  // the time of the Release or Lost event, or 0
}

// Upkeeps finds locks with keep-alive that were not extended in time. An automatic extension must
// begin at most a third of the TTL after the previous extension, even if that extension failed. The
// check applies only to simulated time. It skips periods in which the client had a fault, and locks
// whose keep-alive has a limit.
func (x *Checker) Upkeeps() (wrong check.Findings) {
	if x.lacks(x.exact()) {
		return check.Findings{}
	}
	_, faultsOf := x.clientFaults()
	crashesOf := x.crashTimes()
	for _, u := range x.upkeeps() {
		if u.Count > 0 || u.Until > 0 {
			continue // a limited keep-alive may let the lock expire
		}
		ttl := x.MaxTTL
		if b := x.HoldIntervalOf(u.Event); b != nil && b.TTL > 0 {
			ttl = max(b.TTL, u.ttl)
		}
		limit := x.withDrift(ttl/3) + time.Millisecond
		// Extensions are recorded when they return, which may differ from the order of their calls.
		slices.SortFunc(u.extensions, func(a, b history.Span) int { return cmp.Compare(a.From, b.From) })
		idle := history.Span{From: u.At}
		for _, next := range append(u.extensions, history.Span{From: u.ended}) {
			idle.To = min(next.From, u.ended)
			hadFault := faultsOf[u.Client].Count(history.Span{From: idle.From, To: idle.To + x.Timeout}) > 0
			// An extension is recorded only when it returns, so the history lacks an extension that was
			// in flight at a crash. On a slow node, the extension first waits for earlier commands.
			mayBeUnrecorded := crashesOf[u.Client].Count(history.Span{From: idle.To, To: idle.To + extendRounds*x.Timeout}) > 0
			if idle.Length() > limit && !hadFault && !mayBeUnrecorded {
				f := result(u.Event, fmt.Sprintf("kept %q (token %s) alive, but did not extend it for %v, want an extension every %v", u.Name, check.ShortToken(u.Token), idle.Length(), limit))
				f.Check, f.From, f.To = CheckUpkeep, idle.From, idle.To
				wrong.Add(f)
			}
			idle.From = max(idle.From, next.To)
		}
	}
	wrong.Sort()
	return wrong
}

// crashTimes returns the times of each client's crashes.
func (x *Checker) crashTimes() overlays[int] {
	of := overlays[int]{}
	for i := range x.Events {
		if e := &x.Events[i]; e.Kind == history.Crash {
			of.add(e.Client, history.Span{From: e.At, To: e.At})
		}
	}
	of.sort()
	return of
}

// upkeeps returns the locks with keep-alive that were released or reported lost.
func (x *Checker) upkeeps() (all []*upkeep) {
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
