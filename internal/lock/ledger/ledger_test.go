// Package ledger_test checks a ledger entry against an exhaustive model of one node.
package ledger_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/lock/ledger"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
)

// key is the state of the key on the node.
type key uint8

const (
	none key = iota
	ours
	foreign
)

// A command is a request that was sent and whose answer may still arrive. The client is either
// waiting for it or has timed out.
type command struct {
	op   node.Op
	seq  uint8
	mute bool // the connection has broken, so no answer will arrive
	done bool // the node has executed the command
	vote node.Vote
}

// limits bound the number of events of each kind on one path of the search.
var limits = struct{ sets, extensions, releases, events uint8 }{sets: 3, extensions: 2, releases: 2, events: 2}

// A world is the real state of a node together with the client's state. It is comparable, so that
// the search visits each world once.
type world struct {
	first node.Op // the operation with which the client acquires the key

	key    key
	queued bool // our value waits in the node's queue
	had    bool // the node has held our value
	lost   bool // the key disappeared without our delete

	entry    ledger.Entry
	current  command
	open     [4]command
	sent     uint8 // the number of commands sent
	reached  uint8 // the highest seq that the node has executed
	missing  bool  // the node has reported that it lacks our value, so the client may set it again
	released bool
	reaped   bool

	sets, extensions, releases, events uint8
}

// execute returns the world after the node has executed c, and c with its answer.
func (w world) execute(c command) (world, command) {
	mute := c.mute || c.seq < w.reached
	c.done, w.reached = true, max(w.reached, c.seq)
	switch {
	case c.op.Sets() && w.key == none:
		w.key, w.had, c.vote = ours, true, node.VoteYes
	case c.op == node.OpQueue && w.key == ours:
		c.vote = node.VoteYes
	case c.op == node.OpQueue:
		w.queued, c.vote = true, node.VoteQueued
	case c.op.Sets():
		c.vote = node.VoteForeign // SET NX fails even if the key has our value
	case w.key == ours:
		c.vote = node.VoteYes
		if c.op.Deletes() {
			w.key = none
		}
	case w.key == none:
		c.vote = node.VoteAbsent
	default:
		c.vote = node.VoteForeign
	}
	if c.op == node.OpQueue && w.key == ours || c.op.Deletes() {
		w.queued = false
	}
	if mute { // no answer after a broken connection or an out-of-order execution; see node.Node
		c = command{}
	}
	return w, c
}

// receive returns the world after the client has received the answer to c.
func (w world) receive(t *testing.T, c command, vote node.Vote, current bool) world {
	effect := w.entry.Record(c.op, vote, current)
	if current && (c.op == node.OpExtend && vote == node.VoteAbsent || vote == node.VoteQueued) {
		w.missing = true
	}
	pending := w.pendingSets()
	require.True(t, !effect.Settled || pending == 0, "a SET may still arrive: %+v", w)
	if c.op.Deletes() || effect.Reap {
		w.reaped = w.reaped || effect.Reap
		left := pending
		if w.key == ours || w.queued {
			left++
		}
		require.True(t, w.reaped || left == 0, "%d keys may be left, and nobody looks for them: %v %v, %+v", left, c.op, vote, w)
		if effect.Reap {
			open, keys := w.entry.Left()
			require.GreaterOrEqual(t, keys, left, "%+v", w)
			require.True(t, open || pending == 0, "a SET may still arrive: %+v", w)
		}
	}
	require.True(t, !w.entry.Deleted() || w.had, "the node is said to have held the key: %+v", w)
	return w
}

// pendingSets returns how many SETs the node may still execute.
func (w world) pendingSets() (n int) {
	for _, c := range w.open {
		if c.op.Sets() && !c.done {
			n++
		}
	}
	if w.current.op.Sets() && !w.current.done {
		n++
	}
	return n
}

// isFirst reports whether the answer to c is the next to arrive. Answers arrive in the order of
// execution; see node.Node.
func (w world) isFirst(c command) bool {
	for _, other := range append([]command{w.current}, w.open[:]...) {
		if other.done && other.seq < c.seq {
			return false
		}
	}
	return true
}

// send returns the world after the client has sent a command.
func (w world) send(op node.Op) world {
	w.sent++
	w.current = command{op: op, seq: w.sent}
	switch {
	case op.Sets():
		w.sets++
		w.missing = false
	case op.Deletes():
		w.releases++
		w.released = true
	default:
		w.extensions++
	}
	return w
}

// giveUp returns the world after the client has stopped waiting for the current command.
func (w world) giveUp(t *testing.T) (world, bool) {
	for i := range w.open {
		if w.open[i].op == 0 {
			c := w.current
			w.open[i], w.current = c, command{}
			return w.receive(t, c, node.VoteUnknown, true), true
		}
	}
	return w, false
}

// grant returns the world after the node's queue has granted the key to our value. notified means
// that the node also answers the waiting request.
func (w world) grant(notified bool) world {
	w.key, w.queued, w.had = ours, false, true
	if notified && w.current.vote == node.VoteQueued {
		w.current.vote = node.VoteYes
	}
	return w
}

// next calls visit with every world that can follow w.
func (w world) next(t *testing.T, visit func(world)) {
	if w.current.op == 0 {
		if w.sets == 0 {
			visit(w.send(w.first))
		}
		if !w.released && w.sets > 0 && w.extensions < limits.extensions {
			visit(w.send(node.OpExtend))
		}
		if !w.released && w.missing && w.sets < limits.sets {
			visit(w.send(node.OpHeal))
			if w.first == node.OpQueue {
				visit(w.send(node.OpQueue))
			}
		}
		if w.sets > 0 && w.releases < limits.releases && !w.entry.Clean() {
			visit(w.send(node.OpRelease))
		}
	} else {
		if w.current.done && w.isFirst(w.current) {
			v := w
			c := v.current
			v.current = command{}
			visit(v.receive(t, c, c.vote, true))
		} else if !w.current.done {
			v, c := w.execute(w.current)
			v.current = c
			visit(v)
			v = w // withdrawn before it was sent
			c = v.current
			v.current = command{}
			visit(v.receive(t, c, node.VoteNotSent, true))
		}
		if v, ok := w.giveUp(t); ok {
			visit(v)
		}
	}
	for i, c := range w.open {
		switch {
		case c.op == 0:
		case !c.done:
			v, c := w.execute(c)
			v.open[i] = c
			visit(v)
			if !w.open[i].mute {
				v = w
				v.open[i].mute = true
				visit(v)
			}
		case w.isFirst(c):
			v := w
			v.open[i] = command{}
			visit(v.receive(t, c, c.vote, false))
			visit(v) // the answer is lost
		}
	}
	if w.queued && w.key == none {
		visit(w.grant(true))
		visit(w.grant(false))
	}
	if w.events < limits.events {
		v := w
		v.events++
		switch w.key {
		case ours: // the key is flushed, or replaced by another value
			v.lost = true
			v.key = none
			visit(v)
			v.key = foreign
			visit(v)
		case none:
			v.key = foreign
			visit(v)
		case foreign:
			v.key = none
			visit(v)
		}
	}
}

// check compares the ledger entry with the node's real state.
func (w world) check(t *testing.T) {
	setting := w.current.op.Sets()
	require.True(t, !w.had || w.lost || w.entry.MayHold(setting), "the node has held the key all the time: %+v", w)
	require.True(t, !w.had || w.entry.Touched() || setting, "a SET has reached the node: %+v", w)
}

func TestTheEntryMatchesTheNodeInEveryReachableState(t *testing.T) {
	const minWorlds = 100_000
	limit := math.MaxInt
	if sampling.Enabled() {
		limit = minWorlds
	}

	for _, start := range []world{
		{first: node.OpAcquire},
		{first: node.OpQueue, key: foreign, extensions: 1}, // some limits start used up, to keep the search small
		{first: node.OpQueue, key: foreign, releases: 1},
	} {
		seen := map[world]bool{}
		todo := []world{start}
		for len(todo) > 0 && len(seen) <= limit {
			w := todo[len(todo)-1]
			todo = todo[:len(todo)-1]
			w.check(t)
			w.next(t, func(v world) {
				if !seen[v] {
					seen[v] = true
					todo = append(todo, v)
				}
			})
		}
		t.Logf("%v: %d worlds", start.first, len(seen))
		require.Greater(t, len(seen), minWorlds)
	}
}

// The ledger must not overestimate either. If it counted a key twice, the cleanup would keep
// looking for the second key until the TTL has passed.
func TestNoKeyIsCountedTwice(t *testing.T) {
	type answer struct {
		op   node.Op
		vote node.Vote
		late bool
	}
	for name, c := range map[string]struct {
		answers []answer
		keys    int
		open    bool
	}{
		"a SET given up":                      {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}}, 1, true},
		"and extended: it had arrived":        {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpExtend, vote: node.VoteYes}}, 1, true},
		"and denied":                          {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpExtend, vote: node.VoteAbsent}}, 1, true},
		"and extended, then denied":           {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpExtend, vote: node.VoteYes}, {op: node.OpExtend, vote: node.VoteAbsent}}, 0, false},
		"and extended, then answered":         {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpExtend, vote: node.VoteYes}, {op: node.OpAcquire, vote: node.VoteYes, late: true}}, 1, false},
		"and answered":                        {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpAcquire, vote: node.VoteYes, late: true}}, 1, false},
		"and answered with another's":         {[]answer{{op: node.OpAcquire, vote: node.VoteUnknown}, {op: node.OpAcquire, vote: node.VoteForeign, late: true}}, 0, false},
		"lost, and a repair given up":         {[]answer{{op: node.OpAcquire, vote: node.VoteYes}, {op: node.OpExtend, vote: node.VoteAbsent}, {op: node.OpHeal, vote: node.VoteUnknown}}, 1, true},
		"an old denial after the repair":      {[]answer{{op: node.OpAcquire, vote: node.VoteYes}, {op: node.OpHeal, vote: node.VoteYes}, {op: node.OpExtend, vote: node.VoteAbsent, late: true}}, 1, false},
		"queued":                              {[]answer{{op: node.OpQueue, vote: node.VoteQueued}}, 1, false},
		"queued twice":                        {[]answer{{op: node.OpQueue, vote: node.VoteQueued}, {op: node.OpQueue, vote: node.VoteQueued}}, 1, false},
		"queued, then granted":                {[]answer{{op: node.OpQueue, vote: node.VoteQueued}, {op: node.OpQueue, vote: node.VoteYes}}, 1, false},
		"given up, and queued after all":      {[]answer{{op: node.OpQueue, vote: node.VoteUnknown}, {op: node.OpQueue, vote: node.VoteQueued, late: true}}, 1, false},
		"queued, and the release given up":    {[]answer{{op: node.OpQueue, vote: node.VoteQueued}, {op: node.OpRelease, vote: node.VoteUnknown}}, 1, false},
		"queued, and taken back":              {[]answer{{op: node.OpQueue, vote: node.VoteQueued}, {op: node.OpRelease, vote: node.VoteForeign}}, 0, false},
		"a SET that was answered and deleted": {[]answer{{op: node.OpAcquire, vote: node.VoteYes}, {op: node.OpRelease, vote: node.VoteYes}}, 0, false},
	} {
		var e ledger.Entry
		for _, a := range c.answers {
			e.Record(a.op, a.vote, !a.late)
		}
		open, keys := e.Left()
		assert.Equal(t, c.keys, keys, name)
		assert.Equal(t, c.open, open, name)
	}
}
