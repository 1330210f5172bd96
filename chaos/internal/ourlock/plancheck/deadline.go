package plancheck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// deadlineRounding allows for the rounding in conversions between clock rates.
const deadlineRounding = time.Microsecond

// Deadlines finds locks whose deadline, as reported by Lock.Remaining, is later than the expiry of
// their key on a quorum of nodes. Such a lock permits a second holder, whether or not another
// client acquires it during the run.
//
// The check runs on every grant and extension, and whenever a node shortens, replaces or deletes
// the key of a held lock. A node that loses its data still counts with the expiry that it had
// confirmed, because assumption A2 covers that loss and the client cannot detect it. With the loss
// guard, the same applies to a node whose clock is stepped.
//
// In real time, the history has Executed events instead of the keys. The check then assumes that every
// write set its key at the time of the reply, so a stall cannot cause a false finding.
func (x *Checker) Deadlines(margin *check.Margin) (wrong check.Findings) {
	if !x.has(history.Executed, "").met && x.lacks(x.exact(), x.watched()) {
		return check.Findings{}
	}
	keys := newExpiries(x.Nodes)
	latest := map[string]*history.Event{} // by token: the latest Holds event that passed the check
	for i := range x.Events {
		e := &x.Events[i]
		token := e.Token
		switch e.Kind {
		case history.Holds:
			latest[token] = e
		case history.Kept, history.Deleted:
			token = keys.apply(e, x.isStepping(e.Node, e.At))
		case history.Executed:
			keys.allow(e)
			continue
		default:
			continue
		}
		holds := latest[token]
		if holds == nil || !x.isHeld(holds, e) {
			continue
		}

		expiry := keys.onQuorum(token, x.Quorum)
		if e == holds {
			margin.Add(expiry - holds.Until)
		}
		if holds.Until > expiry+deadlineRounding {
			delete(latest, token) // report each deadline once
			wrong.Add(lateDeadline(holds, e.At, expiry))
		}
	}
	return wrong
}

// isHeld reports whether the client still relies on the deadline of the holds event at the time of
// the event e.
func (x *Checker) isHeld(holds, e *history.Event) bool {
	if e == holds {
		return holds.Until > e.At
	}
	b := x.HoldIntervalOf(holds)
	return b != nil && e.At < b.To
}

func lateDeadline(holds *history.Event, at, expiry time.Duration) check.Finding {
	expiry = max(expiry, at)
	return check.Finding{
		Check: CheckDeadline, Name: holds.Name, From: at, To: holds.Until, Clients: []int{holds.Client}, Tokens: []string{holds.Token},
		Text: fmt.Sprintf("at %v the lock %q of %s (token %s) is valid until %v, but a quorum of nodes keeps its key only until %v",
			at, holds.Name, history.Owner(holds.Client), check.ShortToken(holds.Token), holds.Until, expiry),
	}
}

// noExpiry is the expiry of a key without a TTL. Adding a duration to it does not overflow.
const noExpiry time.Duration = math.MaxInt64 / 2

// expiries tracks when each token's key expires on each node, measured on the history's clock.
type expiries struct {
	nodes   int
	stored  map[keySlot]string            // the token that each node stores now
	lost    map[tokenOnNode]time.Duration // the expiry of keys that a node lost
	expires map[tokenOnNode]time.Duration
}

type (
	keySlot struct {
		node int
		name string
	}
	tokenOnNode struct {
		node  int
		token string
	}
)

func newExpiries(nodes int) *expiries {
	return &expiries{
		nodes: nodes, stored: map[keySlot]string{},
		lost: map[tokenOnNode]time.Duration{}, expires: map[tokenOnNode]time.Duration{},
	}
}

// apply records a Kept or Deleted event and returns the token that the node stored before.
// stepped means that the node's clock is being stepped, which shortens its keys.
func (x *expiries) apply(e *history.Event, stepped bool) (previous string) {
	slot, key := keySlot{e.Node, e.Name}, tokenOnNode{e.Node, e.Token}
	previous = x.stored[slot]
	// The condition is true if the node lost the key.
	if e.Kind == history.Kept && (e.Until != 0 && e.Until <= e.At || stepped && previous == e.Token) {
		x.lost[key] = max(x.lost[key], x.expires[key])
	}
	delete(x.expires, tokenOnNode{e.Node, previous})
	delete(x.stored, slot)
	if e.Kind == history.Kept {
		x.stored[slot], x.expires[key] = e.Token, cmp.Or(e.Until, noExpiry)
	}
	return previous
}

// allow records an Executed event.
func (x *expiries) allow(e *history.Event) {
	key := tokenOnNode{e.Node, e.Token}
	x.expires[key] = max(x.expires[key], e.Until)
}

// onQuorum returns the time until which at least quorum nodes keep the token's key.
func (x *expiries) onQuorum(token string, quorum int) time.Duration {
	all := make([]time.Duration, x.nodes)
	for i := range all {
		key := tokenOnNode{i + 1, token}
		all[i] = max(x.expires[key], x.lost[key])
	}
	slices.Sort(all)
	return all[x.nodes-quorum]
}
