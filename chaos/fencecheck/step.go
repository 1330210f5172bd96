package main

import (
	"cmp"
	"slices"
)

// A step is one thing that happens.
type step struct {
	kind    kind
	attempt uint8
	node    uint8
	number  uint8
}

type kind uint8

const (
	sets     kind = iota // a node sets the attempt's key and gives it a number
	numbers              // a node gives it another number, in the second round
	raises               // a node raises its counter to the number of the second round
	settles              // the attempt begins its second round, for the number
	grants               // the client has its lock, with the number as its fence
	releases             // the hold is over
	givesUp              // the attempt has failed
	extends              // a node extends the held lock
	heals                // a node that lacks the held lock's key sets it
	restores             // a call of RaiseFence with the number begins
	restored             // and returns
	counts               // a node gives a number to another name of the stripe
	forgets              // a node loses its memory
)

// An edge is a step and the state that it leads to.
type edge struct {
	step
	broken claims // what the step refutes
	state  state
}

// An expansion collects the edges out of a state.
type expansion struct {
	*Run
	from    *state
	edges   []edge
	counted []votes // room for votes
}

// expand returns everything that may happen next. The edges are valid until the next call.
func (x *expansion) expand(s *state) []edge {
	x.from, x.edges = s, x.edges[:0]
	for a := range x.Attempts {
		if s.attempts[a].phase == idle {
			x.begin(a) // attempts are alike, so the next one to begin is always the next in order
			break
		}
		for n := range x.Nodes {
			x.deliver(a, n)
		}
		x.decide(a)
	}
	for n := range x.Nodes {
		x.count(n)
		x.forget(n)
	}
	for i := range x.edges {
		x.dropKeys(&x.edges[i].state)
	}
	return x.edges
}

// addEdge adds an edge to a copy of the state, which the caller changes. It is valid until the next call.
func (x *expansion) addEdge(kind kind, a, n int) *edge {
	x.edges = append(x.edges, edge{step: step{kind: kind, attempt: uint8(a), node: uint8(n)}, state: *x.from})
	return &x.edges[len(x.edges)-1]
}

// drop removes the last edge.
func (x *expansion) drop() { x.edges = x.edges[:len(x.edges)-1] }

// isFree reports whether the node may set a key: it has none, or one that may have vanished just before.
func (x *expansion) isFree(n int) bool {
	key := x.from.nodes[n].key
	return key == 0 || !x.Leased || x.from.attempts[key-1].phase == over
}

// begin carries out the attempt's first command, on any node and with any clock.
func (x *expansion) begin(a int) {
	if x.from.left.restoreDue {
		x.restore(a)
		return
	}
	if a > 0 && x.from.attempts[a-1].phase == restoring {
		return
	}
	for n := range x.Nodes {
		if !x.isFree(n) {
			continue
		}
		for _, floor := range x.floors() {
			e := x.addEdge(sets, a, n)
			e.state.attempts[a] = attempt{phase: asking, floor: floor}
			x.recordEarlierTokens(&e.state, a)
			x.execute(e, first)
		}
	}
}

// floors returns what a client's clock may show.
func (x *expansion) floors() []uint8 {
	switch x.Clocks {
	case apart:
		return []uint8{1, 4}
	case right:
		return []uint8{x.from.greatestFence() + 1}
	}
	return []uint8{1}
}

func (s *state) greatestFence() uint8 {
	return slices.MaxFunc(s.attempts[:], func(a, b attempt) int { return cmp.Compare(a.fence, b.fence) }).fence
}

// deliver carries out the attempt's commands on the node, which may come at any time after they were sent.
func (x *expansion) deliver(a, n int) {
	if x.from.attempts[a].isRestore() {
		x.command(raises, a, n, second)
		return
	}
	if x.isFree(n) {
		x.command(sets, a, n, first)
	}
	if x.from.attempts[a].above == 0 || x.from.nodes[n].key != uint8(a+1) && !x.AnyKey {
		return
	}
	if x.Fence == raised {
		x.command(raises, a, n, second)
	} else {
		x.command(numbers, a, n, second)
	}
}

// command carries out a command for the first time, or once more: then the client hears either reply.
func (x *expansion) command(kind kind, a, n, round int) {
	before := &x.from.nodes[n]
	doubled := before.given[round][a] > 0
	if doubled && x.from.left.doubled == 0 {
		return
	}
	e := x.addEdge(kind, a, n)
	if !doubled {
		x.execute(e, round)
		return
	}
	e.state.left.doubled--
	x.execute(e, round)
	if after := &e.state.nodes[n]; after.given[round][a] != before.given[round][a] {
		unheard := *e
		unheard.state.nodes[n].given[round][a] = before.given[round][a]
		unheard.state.nodes[n].age[a] = before.age[a]
		x.edges = append(x.edges, unheard)
	}
}

// execute has the edge's node carry out the attempt's command of the round.
func (x *expansion) execute(e *edge, round int) {
	at, node := &e.state.attempts[e.attempt], &e.state.nodes[e.node]
	switch e.kind {
	case sets:
		node.key, node.confirmed = e.attempt+1, false
		e.number = x.next(node.counter, at.floor)
	case numbers:
		e.number = x.next(node.counter, at.above)
	case raises:
		e.number = at.above
	}
	node.counter = max(node.counter, e.number)
	given := &node.given[round][e.attempt]
	if !x.matters(at.phase, round) {
		*given = obsoleteToken
		return
	}
	*given = e.number
	if x.isConditional(distinct) {
		node.age[e.attempt] = 1
	}
}

// next returns the number that a node gives.
func (r *Run) next(counter, floor uint8) uint8 {
	if r.Repeats {
		return max(counter, floor)
	}
	return max(counter+1, floor)
}

// matters reports whether a number of the round can still decide anything.
func (r *Run) matters(p phase, round int) bool {
	switch p {
	case asking:
		return true
	case settling:
		return round == second || r.Above
	case restoring:
		return round == second
	}
	return false
}

// markObsolete forgets numbers that no longer matter, so that states that differ in nothing else are one.
func (x *expansion) markObsolete(s *state, a int) {
	for n := range x.Nodes {
		for round := range rounds {
			if given := &s.nodes[n].given[round][a]; *given > 0 && !x.matters(s.attempts[a].phase, round) {
				*given = obsoleteToken
			}
		}
	}
}

// count gives a number to another name of the stripe.
func (x *expansion) count(n int) {
	if x.from.left.others == 0 {
		return
	}
	for _, floor := range x.floors() {
		e := x.addEdge(counts, 0, n)
		e.state.left.others--
		node := &e.state.nodes[n]
		node.counter = x.next(node.counter, floor)
		e.number = node.counter
	}
}
