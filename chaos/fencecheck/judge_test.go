package main

// A walk is a path through the states of a run. Each edge has a step and the resulting state.
type walk []edge

// judge returns the properties that the last step of the walk violates. It evaluates them on the
// whole walk, without using the model's own bookkeeping.
func judge(r *Run, w walk) (broken claims) {
	now := len(w) - 1
	if w[now].kind != grants {
		return 0
	}
	always := r.Regardless || r.Forgets == 0
	b, fence := w[now].attempt, w[now].number
	began := w.find(0, func(e edge) bool { return e.kind == sets && e.attempt == b })
	for granted, e := range w[:now] {
		if e.kind != grants && e.kind != restored {
			continue
		}
		if granted < began && fence <= e.number && (always || w.isKept(r, e.number, began, b)) {
			broken |= order
		}
		if fence == e.number && (always || w.shareIssuer(r, e.attempt, b, fence)) {
			broken |= distinct
		}
		released := w.find(granted, func(f edge) bool { return f.kind == releases && f.attempt == e.attempt })
		switch {
		case released < 0:
			broken |= exclusion
		case fence <= e.number:
			broken |= succession
		}
	}
	return broken & r.claims()
}

// find returns the index of the first edge that satisfies the predicate, or -1. The search starts
// at the given index.
func (w walk) find(from int, is func(edge) bool) int {
	for i := from; i < len(w); i++ {
		if is(w[i]) {
			return i
		}
	}
	return -1
}

// isKept reports whether assumption A5 holds for the given earlier fencing token: the attempt's
// clock was ahead of that token, or enough nodes have kept it since just before the attempt began.
func (w walk) isKept(r *Run, fence uint8, began int, attempt uint8) bool {
	if w[began].state.attempts[attempt].floor > fence {
		return true
	}
	keepers := 0
	for n := range r.Nodes {
		if lost := w.find(began-1, func(e edge) bool { return e.state.nodes[n].counter < fence }); lost < 0 {
			keepers++
		}
	}
	return keepers >= r.Nodes-r.quorum()+1
}

// shareIssuer reports whether the distinct property applies: some node issued the token to both
// attempts and did not lose its data in between.
func (w walk) shareIssuer(r *Run, a, b, fence uint8) bool {
	for n := range r.Nodes {
		i, j := w.given(uint8(n), a, fence), w.given(uint8(n), b, fence)
		if i < 0 || j < 0 {
			continue
		}
		forgotten := w.find(min(i, j), func(e edge) bool { return e.kind == forgets && e.node == uint8(n) })
		if forgotten < 0 || forgotten > max(i, j) {
			return true
		}
	}
	return false
}

// given returns the index of the last step in which the node issued the number to the attempt, or
// -1.
func (w walk) given(node, attempt, number uint8) int {
	for i := len(w) - 1; i >= 0; i-- {
		if e := w[i]; (e.kind == sets || e.kind == numbers) && e.node == node && e.attempt == attempt && e.number == number {
			return i
		}
	}
	return -1
}
