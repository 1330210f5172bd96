package plancheck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// checkContenders finds groups of clients that raced for a free lock and all failed.
func (x *Checker) checkContenders(n *history.Lock, m *claims, nodeFaults history.Spans, s *Skips) {
	if !x.Reliable {
		return
	}
	_, faultsOf := x.clientFaults()
	slices.SortFunc(m.all, func(a, b history.Span) int { return cmp.Compare(a.From, b.From) })
	busy, next := time.Duration(-1), 0
	for at := 0; at < len(n.Calls); {
		first := &x.Calls[n.Calls[at]]
		group := at
		var end time.Duration
		for ; group < len(n.Calls) && x.Calls[n.Calls[group]].From <= first.From+x.Timeout; group++ {
			end = max(end, x.Calls[n.Calls[group]].To)
		}
		for ; next < len(m.all) && m.all[next].From < first.From; next++ {
			busy = max(busy, m.all[next].To)
		}
		alone := group == len(n.Calls) || x.Calls[n.Calls[group]].From > end
		during := history.Span{From: first.From, To: end}
		isFaulty := nodeFaults.Meet(during) || len(x.oldEnough(x.allNodes(), during, x.MinUptime)) < x.Nodes
		if contenders := n.Calls[at:group]; busy < first.From && alone && !isFaulty && x.comparable(contenders, faultsOf) {
			s.Groups++
			x.requireOneGrant(n, contenders, end, s)
		}
		at = group
	}
}

// comparable reports whether there are at least two calls, none of them waits, and contention is
// the only possible reason for any of them to fail.
func (x *Checker) comparable(calls []int, faultsOf overlays[int]) bool {
	if len(calls) < 2 {
		return false
	}
	for _, i := range calls {
		c := &x.Calls[i]
		switch {
		case !c.Try || !c.IsPlain() || c.Outcome == history.Pending || c.Outcome == history.Crashed:
			return false
		case x.wasInterrupted(c): // it may have given up an attempt that was about to win
			return false
		case c.Outcome == history.Refused && c.Class != history.IsHeld && c.Class != history.IsSplit && (c.Class != history.NoQuorum || !x.Exact):
			return false
		}
		if faultsOf[c.Client].Count(c.Span) > 0 {
			return false
		}
	}
	return true
}

// requireOneGrant adds a finding unless one of the calls was granted, or reached a quorum too late.
// Several calls may be granted in turn. Overlaps checks that they do not hold the lock at the same
// time.
func (x *Checker) requireOneGrant(n *history.Lock, calls []int, end time.Duration, s *Skips) {
	var clients []int
	for _, i := range calls {
		if x.Calls[i].Outcome == history.Granted || x.wasTooSlow(&x.Calls[i]) {
			return
		}
		clients = append(clients, x.Calls[i].Client)
	}
	from := x.Calls[calls[0]].From
	s.Wrong.Add(check.Finding{
		Check: CheckSkip, Name: n.Name, From: from, To: end, Clients: clients,
		Text: fmt.Sprintf("%d clients tried concurrently to acquire %q, which was free, and all failed", len(clients), n.Name),
	})
}

// wasTooSlow reports whether the call failed although a quorum of nodes had set its key, because
// the replies arrived after the TTL or NodeTimeout had passed. The other clients correctly see its
// client as the holder, so nobody acquires the lock. This cannot happen if Header.Quick is set.
func (x *Checker) wasTooSlow(c *history.Call) bool {
	if x.Quick || !x.Watched || c.Class != history.NoQuorum {
		return false
	}
	first, _ := slices.BinarySearchFunc(x.Events, c.From, func(e history.Event, at time.Duration) int { return cmp.Compare(e.At, at) })
	set, nodes := map[place]bool{}, map[string]int{} // nodes counts the nodes that set each token
	for i := first; i < len(x.Events) && x.Events[i].At <= c.To; i++ {
		e := &x.Events[i]
		at := place{e.Node, e.Token}
		if e.Kind != history.Kept || e.Client != c.Client || e.Name != c.Name || set[at] {
			continue
		}
		set[at] = true
		if nodes[e.Token]++; nodes[e.Token] == x.Quorum {
			return true
		}
	}
	return false
}
