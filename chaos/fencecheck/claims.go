package main

import "strings"

// claims is a set of properties that the model checks at every grant.
type claims uint8

const (
	// order: the fencing token is greater than the token of every lock granted before the attempt
	// began. This is required only under assumption A5: enough nodes kept the earlier token
	// throughout the attempt, or the attempt's clock was ahead of that token.
	order claims = 1 << iota
	// distinct: no two locks have the same token, provided that some node issued both tokens and
	// did not lose its data in between.
	distinct
	// succession: the token is greater than the token of every lock that has ended.
	succession
	// exclusion: there is at most one holder at a time. The succession property depends on this.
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

// broken returns the properties that are violated if attempt a is granted with the given fencing
// token.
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

// shareIssuer reports whether some node issued the tokens of both attempts and did not lose its
// data in between.
func (s *state) shareIssuer(a, b int) bool {
	for n := range s.nodes {
		if age := &s.nodes[n].age; age[a] > 0 && age[a] == age[b] {
			return true
		}
	}
	return false
}

// recordEarlierTokens runs when attempt a begins. It records the earlier tokens that the order
// property requires the attempt's token to exceed.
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

// exemptLostTokens stops requiring attempt a to exceed an earlier token if too few nodes for
// assumption A5 have kept that token since the attempt began.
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
