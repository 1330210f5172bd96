package main

import "slices"

// decide adds an edge for each step that the client of attempt a can take next.
func (x *expansion) decide(a int) {
	switch x.from.attempts[a].phase {
	case asking:
		x.endFirstRound(a)
		x.giveUp(a)
	case settling:
		x.endSecondRound(a)
		x.giveUp(a)
	case held:
		x.hold(a)
	case restoring:
		x.restored(a)
	}
}

// endFirstRound adds the possible results of the first round. The client may have received the
// replies of any quorum of the nodes that set its key.
func (x *expansion) endFirstRound(a int) {
	for _, v := range x.votes(a, first) {
		switch enough := v.atMost >= x.quorum(); {
		case x.Fence == greatest && enough:
			x.grant(a, v.number, first)
		case x.Fence == raised && enough:
			x.settle(a, v.number)
		case x.Fence == agreed:
			if v.same >= x.agree() {
				x.grant(a, v.number, first)
			}
			if enough && v.atMost > v.same {
				for _, clock := range x.floors() {
					x.settle(a, max(v.number, clock)+1)
				}
			}
		}
	}
}

func (x *expansion) endSecondRound(a int) {
	for _, v := range x.votes(a, second) {
		if x.Fence == agreed && v.same >= x.agree() {
			x.grant(a, v.number, second)
		}
	}
	if above := x.from.attempts[a].above; x.Fence == raised && x.raised(a) >= x.quorum() {
		x.grant(a, above, second)
	}
}

// votes holds the counts for one number: how many nodes issued exactly that number to an attempt
// (same), and how many issued that number or a lower one (atMost).
type votes struct {
	number       uint8
	same, atMost int
}

// votes returns the counts for each distinct number that nodes issued to attempt a in the round.
func (x *expansion) votes(a, round int) []votes {
	x.counted = x.counted[:0]
	for n := range x.Nodes {
		number := x.from.nodes[n].given[round][a]
		if number == 0 || slices.ContainsFunc(x.counted, func(v votes) bool { return v.number == number }) {
			continue
		}
		v := votes{number: number}
		for m := range x.Nodes {
			switch other := x.from.nodes[m].given[round][a]; {
			case other == number:
				v.same++
				v.atMost++
			case other > 0 && other < number:
				v.atMost++
			}
		}
		x.counted = append(x.counted, v)
	}
	return x.counted
}

// raised counts the nodes that have raised their counter for the attempt.
func (x *expansion) raised(a int) (count int) {
	for n := range x.Nodes {
		given := &x.from.nodes[n].given
		isAbove := given[first][a] > x.from.attempts[a].above
		if given[second][a] > 0 && (!x.Above || !isAbove) {
			count++
		}
	}
	return count
}

// settle begins the second round.
func (x *expansion) settle(a int, above uint8) {
	e := x.addEdge(settles, a, 0)
	e.number = above
	e.state.attempts[a].phase, e.state.attempts[a].above = settling, above
	x.markObsolete(&e.state, a)
}

// grant grants the lock to attempt a with the given fencing token, and checks the properties.
func (x *expansion) grant(a int, fence uint8, round int) {
	e := x.addEdge(grants, a, 0)
	e.number = fence
	for n := range x.Nodes {
		if node := &e.state.nodes[n]; node.given[round][a] != fence {
			node.age[a] = 0
		}
	}
	e.broken = x.broken(&e.state, a, fence)
	at := &e.state.attempts[a]
	at.phase, at.fence = held, fence
	if x.Spread && fence > at.floor {
		for n := range x.Nodes {
			e.state.nodes[n].counter = max(e.state.nodes[n].counter, fence)
		}
	}
	x.close(e)
}

// close clears the state that is needed only while the edge's attempt can still be granted. It
// drops the edge if it violates no property and no attempt remains open, because properties are
// checked only at grants.
func (x *expansion) close(e *edge) {
	e.state.attempts[e.attempt].after = 0
	for n := range x.Nodes {
		e.state.nodes[n].kept[e.attempt] = 0
	}
	x.markObsolete(&e.state, int(e.attempt))
	if e.broken == 0 && !slices.ContainsFunc(e.state.attempts[:x.Attempts], attempt.isOpen) {
		x.drop()
	}
}

// giveUp ends an attempt without a grant. If the end of an attempt has no effect in this run, the
// attempt stays open instead, which saves states.
func (x *expansion) giveUp(a int) {
	if !x.endMatters() {
		return
	}
	e := x.addEdge(givesUp, a, 0)
	e.state.attempts[a].phase = over
	for n := range x.Nodes {
		e.state.nodes[n].age[a] = 0
	}
	x.close(e)
}

// hold adds the steps in which a holder releases, extends or repairs its lock.
func (x *expansion) hold(a int) {
	if x.endMatters() {
		x.addEdge(releases, a, 0).state.attempts[a].phase = over
	}
	if !x.Renewed {
		return
	}
	for n := range x.Nodes {
		if x.from.nodes[n].key == uint8(a+1) {
			x.extend(a, n)
		} else if x.isFree(n) {
			x.heal(a, n)
		}
	}
}

func (x *expansion) extend(a, n int) {
	if x.from.nodes[n].confirmed {
		return
	}
	e := x.addEdge(extends, a, n)
	node := &e.state.nodes[n]
	node.confirmed = true
	if !x.ExtendOnly {
		node.counter = max(node.counter, x.from.attempts[a].fence)
	}
	e.number = node.counter
}

// heal repairs the lock by setting its key on a node that lacks it.
func (x *expansion) heal(a, n int) {
	e := x.addEdge(heals, a, n)
	node := &e.state.nodes[n]
	node.key, node.confirmed = uint8(a+1), true
	if !x.HealOnly {
		node.counter = x.next(node.counter, x.from.attempts[a].fence)
	}
	e.number = node.counter
}

// dropKeys reduces the number of states by removing keys that have no further effect: they block no
// other attempt, and no pending command checks for them.
func (x *expansion) dropKeys(s *state) {
	for n := range x.Nodes {
		node := &s.nodes[n]
		if node.key == 0 {
			continue
		}
		owner := &s.attempts[node.key-1]
		waitedFor := x.Leased && owner.phase != over
		willBeAsked := owner.phase == asking || owner.above > 0 && (node.given[second][node.key-1] == 0 || s.left.doubled > 0)
		if !waitedFor && (!willBeAsked || x.AnyKey) {
			node.key, node.confirmed = 0, false
		}
	}
}
