package main

import (
	"cmp"
	"slices"
)

type step struct {
	kind    kind
	attempt uint8
	node    uint8
	number  uint8
}

type kind uint8

const (
	sets     kind = iota // a node sets the attempt's key and issues a number
	numbers              // a node issues another number in the second round
	raises               // a node raises its counter to the number of the second round
	settles              // the attempt begins its second round, with number as the lower bound
	grants               // the attempt is granted, with number as its fencing token
	releases             // the holder releases the lock
	givesUp              // the attempt fails
	extends              // a node extends the held lock
	heals                // a node that lacks the held lock's key sets it
	restores             // a call of RaiseFence(number) begins
	restored             // the call of RaiseFence returns
	counts               // a node issues a number to another lock that shares the counter
	forgets              // a node loses its data
)

type edge struct {
	step
	broken claims // the properties that the step violates
	state  state
}

// An expansion collects the edges out of a state.
type expansion struct {
	*Run
	from    *state
	edges   []edge
	counted []votes // a buffer that the votes method reuses
}

// expand returns all edges out of the state s. The edges are valid until the next call.
func (x *expansion) expand(s *state) []edge {
	x.from, x.edges = s, x.edges[:0]
	for a := range x.Attempts {
		if s.attempts[a].phase == idle {
			x.begin(a) // attempts are interchangeable, so they begin in index order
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

// addEdge adds an edge that leads to a copy of the current state, which the caller then modifies.
// The returned pointer is valid until the next call.
func (x *expansion) addEdge(kind kind, a, n int) *edge {
	x.edges = append(x.edges, edge{step: step{kind: kind, attempt: uint8(a), node: uint8(n)}, state: *x.from})
	return &x.edges[len(x.edges)-1]
}

func (x *expansion) drop() { x.edges = x.edges[:len(x.edges)-1] }

// isFree reports whether node n can set a new key, because it has no key or its key may expire now.
func (x *expansion) isFree(n int) bool {
	key := x.from.nodes[n].key
	return key == 0 || !x.Leased || x.from.attempts[key-1].phase == over
}

// begin adds an edge for each way in which attempt a can start: on any free node, and with any
// possible clock value.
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

// floors returns the possible values of a client's clock, which is the lower bound for its token.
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

// deliver adds the steps in which node n executes a command of attempt a. A command may arrive at
// any time after it was sent.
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

// command adds a step in which node n executes a command. If the command is a duplicate, the client
// may receive either the first or the second reply, so command adds an edge for each.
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

// execute applies the attempt's command for the given round to the edge's node.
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

// next returns the number that a node issues, given its counter and the requested lower bound.
func (r *Run) next(counter, floor uint8) uint8 {
	if r.Repeats {
		return max(counter, floor)
	}
	return max(counter+1, floor)
}

// matters reports whether a number issued in the round can still affect an attempt in phase p.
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

// markObsolete replaces the attempt's numbers that can no longer affect the result with
// obsoleteToken, so that states that differ only in those numbers become equal.
func (x *expansion) markObsolete(s *state, a int) {
	for n := range x.Nodes {
		for round := range rounds {
			if given := &s.nodes[n].given[round][a]; *given > 0 && !x.matters(s.attempts[a].phase, round) {
				*given = obsoleteToken
			}
		}
	}
}

// count adds the steps in which node n issues a number to another lock that shares the counter.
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
