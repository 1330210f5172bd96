package main

// forget adds a step in which node n loses its data, if the setting allows that now.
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

// recordDataLoss updates the bookkeeping for the order and distinct properties after node n has
// lost its data.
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

// isCalm reports whether no attempt is in progress and enough nodes for assumption A5 keep each
// token. The second condition is waived if a call of RaiseFence follows the data loss.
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

// hasSlack reports whether a quorum of nodes other than n has the holder's key, and node n has no
// key of an attempt that is still in progress.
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
