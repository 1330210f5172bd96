package main

import "strings"

// claims are what is checked whenever a lock is granted.
type claims uint8

const (
	// Theorem 1: the fence is greater than that of every lock that was granted before the attempt began, if
	// as many nodes as A5 asks for kept that fence all the time, or the attempt's clock was ahead of it.
	order claims = 1 << iota
	// Theorem 2: no two locks have the same fence, if a node that numbered both did not forget in between.
	distinct
	// Theorem 3: the fence is greater than that of every lock whose hold was over.
	succession
	// One holder at a time: not about fences, but what Theorem 3 rests on.
	exclusion
)

var claimNames = []struct {
	claim claims
	name  string
}{{order, "order"}, {distinct, "distinct"}, {succession, "succession"}, {exclusion, "exclusion"}}

func (c claims) String() string {
	var names []string
	for _, n := range claimNames {
		if c&n.claim != 0 {
			names = append(names, n.name)
		}
	}
	return strings.Join(names, ", ")
}

// broken returns which claims break if the attempt is granted the lock with the fence.
func (r *Run) broken(s *state, a int, fence uint8) (broken claims) {
	for b := range r.Attempts {
		if b == a || s.attempts[b].fence == 0 {
			continue
		}
		other := &s.attempts[b]
		if s.attempts[a].after.has(b) && fence <= other.fence {
			broken |= order
		}
		if fence == other.fence && (!r.isConditional(distinct) || s.shareIssuer(a, b)) {
			broken |= distinct
		}
		if other.phase == over && fence <= other.fence {
			broken |= succession
		}
		if other.phase == held {
			broken |= exclusion
		}
	}
	return broken & r.claims()
}

// shareIssuer reports whether a node gave both fences and did not forget in between.
func (s *state) shareIssuer(a, b int) bool {
	for n := range s.nodes {
		if age := &s.nodes[n].age; age[a] > 0 && age[a] == age[b] {
			return true
		}
	}
	return false
}

// recordEarlierTokens notes, as the attempt begins, which fences Theorem 1 says that it must exceed.
func (r *Run) recordEarlierTokens(s *state, a int) {
	for b := range r.Attempts {
		if s.attempts[b].fence > 0 {
			s.attempts[a].after.add(b)
		}
	}
	if !r.isConditional(order) {
		return
	}
	for n := range r.Nodes {
		for b := range r.Attempts {
			fence := s.attempts[b].fence
			if fence > 0 && fence >= s.attempts[a].floor && fence <= s.nodes[n].counter {
				s.nodes[n].kept[a].add(b)
			}
		}
	}
	r.exemptLostTokens(s, a)
}

// exemptLostTokens drops the fences that too few nodes have kept since the attempt began.
func (r *Run) exemptLostTokens(s *state, a int) {
	at := &s.attempts[a]
	for b := range r.Attempts {
		if !at.after.has(b) || at.floor > s.attempts[b].fence {
			continue
		}
		keepers := 0
		for n := range r.Nodes {
			if s.nodes[n].kept[a].has(b) {
				keepers++
			}
		}
		if keepers < r.keepers() {
			at.after.drop(b)
			for n := range r.Nodes {
				s.nodes[n].kept[a].drop(b)
			}
		}
	}
}
