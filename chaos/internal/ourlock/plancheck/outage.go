package plancheck

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Outages finds calls that failed with "no quorum" although a quorum of nodes was healthy. It
// applies only to simulated time, since a busy machine may exceed any timeout, and only if
// Header.Quick is set and the client had no fault. A node is healthy if it had no fault during the
// call, nor for as long before it as a request can stay in flight.
//
// Not every healthy node can help a call:
//   - With the restart guard, a node must be old enough to count for an acquisition or an extension.
//   - An attempt that the loss guard delays, or whose validity runs out, depends on its own voters.
//   - An extension needs nodes that have the key, also while a set waits for its other locks.
//   - A node without the key cannot confirm a release while a SET to that node is unanswered.
//
// The use of a ticket, RaiseFence and a call that could not confirm a holder are checked only if all
// nodes are healthy, because they may depend on any node.
//
// A call that ran out of time is checked too, unless it lasted for less than six NodeTimeouts and its
// client either had no evidence or had not yet heard that an outage was over. A call that ends
// during a delay of the loss guard reports "no quorum" as documented.
func (x *Checker) Outages() (wrong check.Findings) {
	if x.lacks(x.exact(), x.quick()) {
		return check.Findings{}
	}
	o := outageCheck{
		Checker: x,
		healthy: x.healthyNodes(x.inFlight()),
	}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Class != history.NoQuorum {
			continue
		}
		called, what := history.Span{From: e.Called, To: e.At}, string(e.Kind)
		var nodes []int
		switch c := x.CallOf(e); {
		case c != nil:
			called.From, what = c.From, "requested"
			nodes = o.acquiring(e, c)
		case e.Kind == history.Extended:
			nodes = o.extending(e)
		case e.Kind == history.Released && x.HoldIntervalOf(e) != nil:
			nodes = o.releasing(e, x.HoldIntervalOf(e))
		default:
			nodes = o.ifAll(o.healthy(e.Client, called))
		}
		if len(nodes) < x.Quorum || x.endedBeforeReplies(e, called) {
			continue
		}
		f := result(e, fmt.Sprintf("%s %q and got ErrNoQuorum, from %v to %v, although %d of %d nodes were healthy", what, e.Name, called.From, e.At, len(nodes), x.Nodes))
		f.From = called.From
		wrong.Add(f)
	}
	return wrong
}

// inFlight returns for how long after a fault a request may still fail because of it.
func (x *Checker) inFlight() time.Duration {
	connecting := x.Clean - x.Timeout - time.Second // the time to reconnect, if any
	return max(2*x.Timeout, connecting) + time.Millisecond
}

// endedBeforeReplies reports whether the call that ended with e was interrupted too early to learn
// that the nodes are healthy. A wait limit then returns ErrNoQuorum without evidence. Such a call may
// also report an outage that is over, because a client checks a failed node only while in use.
func (x *Checker) endedBeforeReplies(e *history.Event, called history.Span) bool {
	return (e.Text == history.NoEvidence || e.Text == history.KnownOutage) && !x.hadTimeForEvidence(called)
}

// An outageCheck finds the nodes that should have been enough for a call that has failed.
type outageCheck struct {
	*Checker
	healthy func(client int, s history.Span) []int
}

// ifAll returns nil unless nodes has every node.
func (o outageCheck) ifAll(nodes []int) []int {
	if len(nodes) < o.Nodes {
		return nil
	}
	return nodes
}

// acquiring returns the nodes on which the call c, which ended with e, could rely.
func (o outageCheck) acquiring(e *history.Event, c *history.Call) []int {
	called := history.Span{From: c.From, To: e.At}
	mayHaveBeenDelayed := o.wasInterrupted(c) && o.LossWindow > 0 && o.hadQuorum(c, c.From-o.inFlight(), o.keysByToken())
	if mayHaveBeenDelayed && e.Text == history.Delayed {
		return nil // a quorum is not enough for the loss guard; see QuorumError.Need
	}

	nodes := o.oldEnough(o.healthy(e.Client, called), called, o.MinUptime)
	if len(nodes) == o.Nodes || c.Ticket != "" || e.Holder != "" {
		return o.ifAll(nodes)
	}
	if mayHaveBeenDelayed || o.lapsed(c) {
		return nil // a delay or a set's lock ends if one of its voters fails, and there was a faulty node
	}

	last := o.lastAttempt(c.Client, c.Name, called)
	voters := filter(nodes, func(node int) bool { return last.writes[node] > 0 })
	extended := filter(nodes, func(node int) bool { return last.writes[node] > 1 })
	const leastValidity = 0.75 // at least this share of the TTL remains after the drift and StopMargin
	wasDelayed := o.LossWindow > 0 && len(extended) > 0
	wasLate := len(last.writes) >= o.Quorum && float64(e.At-last.began) > leastValidity*float64(c.TTL)
	switch {
	case wasDelayed: // a delay extends the key on the voters, and must not replace any of them
		return extended
	case wasLate: // see QuorumError.Late
		return voters
	default:
		return nodes
	}
}

// lapsed reports whether c is a call for a set, and lost its lock before the set was complete.
func (o outageCheck) lapsed(c *history.Call) bool {
	return c.Set != 0 && slices.ContainsFunc(o.Events, func(e history.Event) bool {
		return e.Kind == history.Lapsed && e.Set == c.Set && e.Name == c.Name
	})
}

// An attempt is the use of one token by an acquire call.
type attempt struct {
	began  time.Duration // when the first node set the key
	writes map[int]int   // how often each node set or extended the key
}

// lastAttempt returns the attempt with which a call has failed, or the zero attempt if no node had
// set its key.
func (o outageCheck) lastAttempt(client int, name string, called history.Span) attempt {
	var last attempt
	var token string
	recent := called.To - 2*o.Timeout // a failed round and its rollback take no longer
	end := sort.Search(len(o.Events), func(i int) bool { return o.Events[i].At > called.To })
	for i := end - 1; i >= 0 && o.Events[i].At >= called.From; i-- {
		e := &o.Events[i]
		isOwnWrite := e.Kind == history.Kept && e.Client == client && e.Name == name
		if !isOwnWrite || o.HoldIntervalOf(e) != nil { // a key that is held belongs to another call
			continue
		}
		if token == "" && e.At >= recent {
			token = e.Token
			last.writes = map[int]int{}
		}
		if token != "" && e.Token == token {
			last.began = e.At
			last.writes[e.Node]++
		}
	}
	return last
}

// extending returns the nodes that could have confirmed the extension that ended with e.
func (o outageCheck) extending(e *history.Event) []int {
	called := history.Span{From: e.Called, To: e.At}
	nodes := o.oldEnough(o.healthy(e.Client, called), called, o.minUptimeToExtend())
	if len(nodes) == o.Nodes {
		return nodes
	}
	return filter(nodes, func(node int) bool {
		return o.kept(node, e.Token, e.Called, e.Called) && o.kept(node, e.Token, e.At, e.At)
	})
}

// releasing returns the nodes that could have confirmed the release of b that ended with e: those
// that had the key when the delete arrived, and those that had answered every SET. The client sends a
// SET while it acquires the lock, and to repair a node that lacks the key.
func (o outageCheck) releasing(e *history.Event, b *history.HoldInterval) []int {
	alwaysHealthy := o.healthy(e.Client, history.Span{From: b.Asked, To: e.At})
	healthyAtGrant := o.healthy(e.Client, history.Span{From: b.Asked, To: b.From + o.Timeout})
	neverRepaired := filter(healthyAtGrant, func(node int) bool { return o.kept(node, e.Token, b.From, b.To) })
	answered := slices.Concat(alwaysHealthy, neverRepaired)
	return filter(o.healthy(e.Client, history.Span{From: e.Called, To: e.At}), func(node int) bool {
		return o.keptUntilReleased(node, e) || slices.Contains(answered, node)
	})
}

// keptUntilReleased reports whether the node had the key at the start of the release that ended with
// e, and the key did not expire during that call.
func (o outageCheck) keptUntilReleased(node int, e *history.Event) bool {
	return slices.ContainsFunc(o.keysByToken()[e.Token], func(k history.Key) bool {
		expired := k.Ended == "" && k.To < e.At
		return k.Node == node && k.From <= e.Called && k.To >= e.Called && !expired
	})
}

// kept reports whether the node had the token's key without interruption between two times.
func (o outageCheck) kept(node int, token string, from, to time.Duration) bool {
	return slices.ContainsFunc(o.keysByToken()[token], func(k history.Key) bool {
		return k.Node == node && k.From <= from && k.To >= to
	})
}

// filter returns the nodes that match, in a new slice.
func filter(nodes []int, matches func(node int) bool) []int {
	return slices.DeleteFunc(slices.Clone(nodes), func(node int) bool { return !matches(node) })
}
