package check

import (
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A counterHistory tells which nodes remembered how far they had counted.
type counterHistory struct {
	nodes, quorum int
	shared        int               // how many nodes any two quorums have in common at least
	losses        []history.Episode // of counters
	values        func() map[string][]counterValue
}

// A counterValue is a fence that a node had reached, as far as nodes were watched.
type counterValue struct {
	node  int
	at    time.Duration
	fence int64
}

func (x *index) counterHistory() *counterHistory {
	m := &counterHistory{nodes: x.Nodes, quorum: x.Quorum, shared: 2*x.Quorum - x.Nodes, values: sync.OnceValue(x.counterValues)}
	for i := range x.Faults {
		if e := x.Faults[i]; slices.Contains(x.Forget, e.Fault) {
			m.losses = append(m.losses, e)
		}
	}
	return m
}

// counterValues returns what nodes had reached, by name. A node that gives a number has reached it. One that
// extends a lock, or is given its key again, must know the lock's fence from then on.
func (x *index) counterValues() map[string][]counterValue {
	all := map[string][]counterValue{}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Kept {
			continue
		}
		fence := e.Fence
		if b := x.BeliefOf(e); b != nil && e.Text != "" {
			fence = max(fence, b.Fence)
		}
		if fence > 0 {
			all[e.Name] = append(all[e.Name], counterValue{e.Node, e.At, fence})
		}
	}
	return all
}

// wipedNodes returns how many nodes lost their counters during s.
func (m *counterHistory) wipedNodes(s history.Span) int {
	var nodes []int
	for i := range m.losses {
		if e := &m.losses[i]; e.Meets(s) && !slices.Contains(nodes, e.Node) {
			nodes = append(nodes, e.Node)
		}
	}
	return len(nodes)
}

// tokenSurvived reports whether so many nodes had reached the fence of a when they gave b its number that
// every quorum has one of them.
func (m *counterHistory) tokenSurvived(a, b *issuedToken, rule string) bool {
	if m.shared <= 0 {
		return false // A0 is broken
	}
	// A quorum had reached it when a was granted. These nodes may be those that forgot.
	if m.wipedNodes(history.Span{From: min(a.From, b.From), To: b.To}) < m.shared {
		return true
	}
	by := b.From
	switch rule {
	case isDistinct:
		return false // either may have been numbered first
	case isSuccession:
		by = b.To // a node that had the key of a had none of b yet
	}
	var nodes []int
	issued := m.issuedAt(b)
	for _, l := range m.values()[a.name] {
		if l.fence != a.fence && l.at > issued {
			continue // a third client raised the counter while b, already numbered, was delayed
		}
		if l.fence >= a.fence && l.at < by && !slices.Contains(nodes, l.node) && !m.lost(l.node, history.Span{From: l.at, To: b.To}) {
			nodes = append(nodes, l.node)
		}
	}
	return len(nodes) > m.nodes-m.quorum
}

// issuedAt returns when a quorum had issued b's fencing token, or else when b's call returned.
func (m *counterHistory) issuedAt(b *issuedToken) time.Duration {
	nodes := map[int]bool{}
	for _, l := range m.values()[b.name] {
		if l.fence != b.fence || l.at < b.From {
			continue
		}
		if nodes[l.node] = true; len(nodes) == m.quorum {
			return l.at
		}
	}
	return b.To
}

// lost reports whether the node lost its counters during s.
func (m *counterHistory) lost(node int, s history.Span) bool {
	return slices.ContainsFunc(m.losses, func(e history.Episode) bool { return e.Node == node && e.Meets(s) })
}
