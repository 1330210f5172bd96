package main

// forget has the node lose its memory, if it may.
func (x *expansion) forget(n int) {
	if x.from.left.forgets == 0 || x.When >= withinSlack && !x.hasSlack(n) {
		return
	}
	e := x.addEdge(forgets, 0, n)
	e.state.left.forgets--
	e.state.left.restoreDue = x.Restored
	node := &e.state.nodes[n]
	node.counter = 0
	if !x.Expires {
		node.key, node.confirmed = 0, false
	}
	x.recordDataLoss(&e.state, n)
	if x.When == betweenAttempts && !x.isCalm(&e.state) {
		x.drop()
	}
}

// recordDataLoss notes what can no longer be claimed now that the node has forgotten.
func (x *expansion) recordDataLoss(s *state, n int) {
	node := &s.nodes[n]
	node.kept = [maxAttempts]set{}
	for a := range x.Attempts {
		if node.age[a] > 0 {
			node.age[a]++
		}
		if x.isConditional(order) {
			x.exemptLostTokens(s, a)
		}
	}
}

// isCalm reports whether no attempt is under way and, unless RaiseFence comes next, enough nodes for A5 keep
// each fence.
func (x *expansion) isCalm(s *state) bool {
	for a := range x.Attempts {
		at := &s.attempts[a]
		if at.phase == asking || at.phase == settling || at.phase == restoring {
			return false
		}
		keepers := 0
		for n := range x.Nodes {
			if s.nodes[n].counter >= at.fence {
				keepers++
			}
		}
		if keepers < x.keepers() && !x.Restored {
			return false
		}
	}
	return true
}

// hasSlack reports whether enough other nodes have the holder's key, and the node has none of an attempt
// that is under way.
func (x *expansion) hasSlack(n int) bool {
	key := x.from.nodes[n].key
	if key > 0 && x.from.attempts[key-1].isOpen() {
		return false
	}
	others := 0
	for m := range x.Nodes {
		node := &x.from.nodes[m]
		isHeld := node.key > 0 && x.from.attempts[node.key-1].phase == held
		if m != n && isHeld && (node.confirmed || x.When == withinKeys) {
			others++
		}
	}
	return others >= x.quorum()
}
