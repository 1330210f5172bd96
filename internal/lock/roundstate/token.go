package roundstate

import (
	"slices"

	"github.com/quorumlock/redlock/internal/lock/ledger"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

// A Token orders one token's requests on each node, and records what they may have left there.
// A node gets a request only after the previous request has ended. Otherwise a delete could
// overtake the SET and leave a key that nobody holds.
type Token struct {
	slots   []slot       // by node
	raced   nodeset.Mask // the nodes that have granted a late SET while a delete is in flight
	closed  bool         // only deletes are sent from now on
	wasHeld bool         // see Retire

	proof proof

	deferred bool         // see DeferCleanup
	owed     nodeset.Mask // the nodes whose cleanup was deferred
}

// A slot is a token's state on one node.
type slot struct {
	ledger.Entry
	current *Round // the round whose request was dispatched and has not ended, or nil
	next    *Round // the round whose request waits until the current request ends, or nil
}

func (s *slot) isSetting() bool { return s.current != nil && s.current.Op.Sets() }

// NewToken returns a token that no node has received.
func NewToken(nodes int) Token { return Token{slots: make([]slot, nodes)} }

// Adopt records that another process may have set the key on any node. Call it before any round.
func (t *Token) Adopt() {
	for i := range t.slots {
		t.slots[i].Entry = ledger.Adopted()
	}
}

// Close stops all setting and extending. It returns false if the token was already closed.
func (t *Token) Close() bool {
	was := t.closed
	t.closed = true
	return !was
}

// Retire closes the token before its release, and withdraws unsent writes, which could otherwise
// leave before the deletes do. wasHeld means that this client has seen a quorum hold the key.
func (t *Token) Retire(out []Action, wasHeld bool) []Action {
	t.closed, t.wasHeld = true, wasHeld
	for i := range t.slots {
		if r := t.slots[i].current; r != nil && !r.Op.Deletes() {
			out = append(out, r.action(Withdraw, i))
		}
	}
	return out
}

// Idle reports whether no node has a request.
func (t *Token) Idle() bool {
	return !slices.ContainsFunc(t.slots, func(s slot) bool { return s.current != nil })
}

// MayBeSet reports whether a request that has ended may have left the key on some node.
func (t *Token) MayBeSet() bool {
	return slices.ContainsFunc(t.slots, func(s slot) bool { return s.MayBeSet() })
}

// MayBeSetOn is like MayBeSet, for node i.
func (t *Token) MayBeSetOn(i int) bool { return t.slots[i].MayBeSet() }

// MayHold returns the nodes that have the key or may be about to get it.
func (t *Token) MayHold() (nodes nodeset.Mask) {
	for i := range t.slots {
		if s := &t.slots[i]; s.MayHold(s.isSetting()) {
			nodes |= nodeset.Bit(i)
		}
	}
	return nodes
}

// NeedsKey reports whether node i has a request that expects to find the key, such as an extension.
func (t *Token) NeedsKey(i int) bool {
	r := t.slots[i].current
	return r != nil && !r.Op.Sets()
}

// KeptUntil is [ledger.Entry.KeptUntil] for node i. It affects only Receipt.Restored.
func (t *Token) KeptUntil(i int, until ledger.Time) { t.slots[i].KeptUntil(until) }

// DeniedAt is [ledger.Entry.DeniedAt] for node i. It affects only Receipt.Restored.
func (t *Token) DeniedAt(i int, now ledger.Time) { t.slots[i].DeniedAt(now) }

// priority decides which of two requests waits for a busy node. A repair outranks an
// extension, because the extension fails until the node has the key. Without that rule,
// frequent extensions would keep replacing the repair of a slow node.
func priority(op node.Op) int {
	switch {
	case op.Deletes():
		return 2
	case op == node.OpHeal:
		return 1
	default:
		return 0
	}
}

// submit dispatches r's request to node i, or holds it until the current request has ended. Only
// one request can wait: the one with the higher priority or, among equals, the newer one.
func (t *Token) submit(out []Action, r *Round, i int, delayed bool) []Action {
	s := &t.slots[i]
	if s.current == nil {
		return append(out, t.dispatch(r, i, delayed))
	}
	if s.next != nil {
		if r.Yields || priority(s.next.Op) > priority(r.Op) {
			return append(out, r.giveWayTo(s.next, i))
		}
		out = append(out, s.next.giveWayTo(r, i))
	}
	s.next = r
	if r.Op.Deletes() { // if the current request is unsent, r need not wait for it
		out = append(out, s.current.action(Withdraw, i))
	}
	return out
}

// giveWayTo withdraws r's request to node i, because only the request of other can wait there.
func (r *Round) giveWayTo(other *Round, i int) Action {
	if other.Op == node.OpHeal {
		r.awaitingRepair |= nodeset.Bit(i)
	}
	return r.action(Withdraw, i)
}

// dispatch makes r's request current on node i.
func (t *Token) dispatch(r *Round, i int, delayed bool) Action {
	s := &t.slots[i]
	s.current = r
	switch {
	case t.closed && !r.Op.Deletes() && !r.ChangesNothing:
		return r.action(Withdraw, i)
	case r.Goal == Discard && !s.Touched():
		return r.action(WithdrawUnneeded, i)
	}
	// A node that may have the key gets its delete even if it is suspect. The node may be too slow
	// only for this client, and the key would then block other clients.
	required := r.Required.Has(i) || r.Op.Deletes() && s.Touched()
	return Action{Round: r, Kind: Send, Node: i, Optional: !required, Delayed: delayed, MayHold: s.MayHold(false)}
}

// record enters an answer in the ledger, and dispatches the request that has waited for it.
func (t *Token) record(out []Action, r *Round, a Answer) ([]Action, ledger.Effect) {
	i, s := a.Node, &t.slots[a.Node]
	if a.KeyExpired {
		s.Expired()
	}
	overtaken := t.wasOvertaken(r, a)
	e := s.Record(r.Op, a.Vote, s.current == r)
	if e.Settled {
		out = append(out, r.action(Settle, i))
	}
	switch {
	case e.Reap && t.deferred:
		t.owed |= nodeset.Bit(i)
	case e.Reap, overtaken:
		out = append(out, t.cleanUp(r, i))
	}
	switch next := s.next; r {
	case next:
		s.next = nil
	case s.current:
		s.current, s.next = nil, nil
		if next != nil {
			out = next.resume(out, i, a.TimedOut)
		}
	}
	return out, e
}

// wasOvertaken reports whether the answer denies a delete that may have overtaken a successful SET.
// If the two commands have used different connections, the order of their replies does not tell which
// ran first. wasOvertaken updates t.raced, so it must be called for every answer.
func (t *Token) wasOvertaken(r *Round, a Answer) bool {
	current := t.slots[a.Node].current
	switch {
	case r == current:
		raced := t.raced.Has(a.Node)
		t.raced &^= nodeset.Bit(a.Node)
		return raced && a.Vote.Denies()
	case current != nil && current.Op.Deletes() && r.Op.Sets() && a.Vote == node.VoteYes:
		t.raced |= nodeset.Bit(a.Node)
	}
	return false
}

// cleanUp returns the action that passes node i to background cleanup.
func (t *Token) cleanUp(r *Round, i int) Action {
	s := &t.slots[i]
	s.Reaped()
	open, keys := s.Left()
	return Action{Round: r, Kind: CleanUp, Node: i, SetInFlight: open, Copies: int32(keys)}
}

// DeferCleanup holds back the CleanUp actions until StartCleanup.
func (t *Token) DeferCleanup() { t.deferred = true }

// DefersCleanup reports whether DeferCleanup is in effect.
func (t *Token) DefersCleanup() bool { return t.deferred }

// StartCleanup returns the deferred actions that are still needed. They belong to no round.
func (t *Token) StartCleanup() (out []Action) {
	for i := range t.owed.Indexes {
		if s := &t.slots[i]; !s.Clean() || s.MayBeSet() {
			out = append(out, t.cleanUp(nil, i))
		}
	}
	t.deferred, t.owed = false, 0
	return out
}

// census counts the nodes that confirm the release of a closed token, and the nodes that may
// have held the token until its delete.
//
// If the lock is known to have been held, every node on which nothing is left confirms. For an
// adopted token, a node confirms only if it still had the key.
func (t *Token) census() (confirmed, possible int) {
	for i := range t.slots {
		s := &t.slots[i]
		clean := s.Clean() || s.current == nil && !s.Touched()
		if s.Deleted() || clean && t.wasHeld {
			confirmed++
		}
		if !s.Missed() && !t.Unproven().Has(i) && s.MayHold(s.isSetting()) {
			possible++
		}
	}
	return confirmed, possible
}
