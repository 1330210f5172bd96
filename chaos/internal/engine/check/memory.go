package check

import (
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// A counterHistory tracks the nodes' fencing counters, to decide whether assumption A5 held.
type counterHistory struct {
	nodes, quorum int
	shared        int               // the minimum number of nodes that two quorums share
	losses        []history.Episode // the faults that erased a node's counters
	values        func() map[string][]counterValue
}

// A counterValue records a fencing token that a node's counter had reached at a given time.
type counterValue struct {
	node  int
	at    time.Duration
	fence int64
}

func (x *Index) counterHistory() *counterHistory {
	m := &counterHistory{nodes: x.Nodes, quorum: x.Quorum, shared: 2*x.Quorum - x.Nodes, values: sync.OnceValue(x.counterValues)}
	for i := range x.Faults {
		if e := x.Faults[i]; slices.Contains(x.Forget, e.Fault) {
			m.losses = append(m.losses, e)
		}
	}
	return m
}

// counterValues returns the recorded counter values, by lock name. A node's counter reaches a
// fencing token when the node issues that token, and when it extends or repairs the key of a lock
// that has that token.
func (x *Index) counterValues() map[string][]counterValue {
	all := map[string][]counterValue{}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Kept {
			continue
		}
		fence := e.Fence
		if b := x.HoldIntervalOf(e); b != nil && e.Text != "" {
			fence = max(fence, b.Fence)
		}
		if fence > 0 {
			all[e.Name] = append(all[e.Name], counterValue{e.Node, e.At, fence})
		}
	}
	return all
}

func (m *counterHistory) wipedNodes(s history.Span) int {
	var nodes []int
	for i := range m.losses {
		if e := &m.losses[i]; e.Meets(s) && !slices.Contains(nodes, e.Node) {
			nodes = append(nodes, e.Node)
		}
	}
	return len(nodes)
}

// tokenSurvived reports whether, when b's fencing token was issued, every quorum included a node
// whose counter had reached a's token.
func (m *counterHistory) tokenSurvived(a, b *issuedToken, rule string) bool {
	if m.shared <= 0 {
		return false // quorums need not intersect, so assumption A0 is broken
	}
	// A quorum had reached a's token when a was granted. That quorum shares at least m.shared nodes
	// with b's quorum, so the token survives if fewer nodes lost their counters.
	if m.wipedNodes(history.Span{From: min(a.From, b.From), To: b.To}) < m.shared {
		return true
	}
	by := b.From
	switch rule {
	case isDistinct:
		return false // either token may have been issued first
	case isSuccession:
		by = b.To // a node stores b's key only after a's key is gone
	}
	var nodes []int
	issued := m.issuedAt(b)
	for _, l := range m.values()[a.name] {
		if l.fence != a.fence && l.at > issued {
			continue // a third client raised the counter after b's token had been issued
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

func (m *counterHistory) lost(node int, s history.Span) bool {
	return slices.ContainsFunc(m.losses, func(e history.Episode) bool { return e.Node == node && e.Meets(s) })
}
