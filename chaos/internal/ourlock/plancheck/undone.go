package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// Undone finds orphaned keys that their client did not delete, although it is alive and its deletes
// can reach the node. The client has NodeTimeout for the attempt and Header.Clean for the rollback,
// counted from the last of these events:
//   - the key was set, which may be long after the request was sent;
//   - the release of the lock returned, if the attempt acquired it;
//   - the call returned, if the loss guard delayed the attempt;
//   - the call returned or its grace was over, if the attempt won after the outage of a majority, or
//     after that of a minority while a node had another key;
//   - the last fault ended that kept this client's deletes from this node;
//   - the last pause or clock fault of the client ended, which delays the timers of its cleanup.
//
// The check needs Header.Watched, Header.Reliable and Header.Prompt, because a SET that arrives
// after the rollback lives for its TTL. It skips the keys of locks that were never released. For
// the keys of tickets and lock sets, [Checker.Leaks] describes which client is responsible, and from when.
//
// A key is exempt if the responsible client crashed during its time for cleanup. That time starts
// when the client releases the lock or uses the ticket. For a failed attempt, it starts one TTL
// before the key was set, because the request may have been in flight during the crash.
func (x *Checker) Undone() (left check.Findings) {
	prompt := need{x.Prompt, "requests can be duplicated, or the TTL is too short for the run's delays"}
	if x.lacks(x.watched(), x.reliable(), prompt, need{x.Calm >= 0, unfinished}) {
		return check.Findings{}
	}

	rules := x.cleanupRules()
	for _, k := range x.Keys() {
		d, ok := rules.deletionOf(&k)
		// After Calm the clients shut down, and Hygiene checks what they leave.
		if ok && k.To > d.due && d.due < x.Calm {
			left.Add(check.Finding{
				Check: CheckHygiene, Name: k.Name, From: k.From, To: k.To, Clients: []int{d.client}, Tokens: []string{k.Token},
				Text: fmt.Sprintf("node %d kept the orphaned key of token %s of %s until %v, want it deleted by %v",
					k.Node, check.ShortToken(k.Token), history.Owner(d.client), k.To, d.due),
			})
		}
	}
	left.Sort()
	return left
}

// A deletion says which client must delete a key, and when.
type deletion struct {
	client   int
	from     time.Duration // when the key was last in use, or when it was set if it never was
	due      time.Duration // the deadline, which allows for faults and retries
	hindered bool          // a fault may have stopped the first delete, or let it overtake the SET
}

// A lockEnd says when a client stopped using a token.
type lockEnd struct {
	over time.Duration
	held bool // the lock was never released, so its keys may stay until they expire
}

// cleanupRules applies the rules of [Checker.Undone] to single keys.
type cleanupRules struct {
	*Checker
	lockEnds  map[string]lockEnd       // by token
	delayEnds map[string]time.Duration // by token; see delayedUntil
	graceEnd  func(*history.Key) time.Duration
	dutyFor   func(*history.Key) (duty, bool)
	obstacles map[link]history.Spans // the cache of obstaclesOn
}

func (x *Checker) cleanupRules() *cleanupRules {
	lockEnds := map[string]lockEnd{}
	for i := range x.HoldIntervals {
		b := &x.HoldIntervals[i]
		end := lockEnds[b.Token]
		lockEnds[b.Token] = lockEnd{over: max(end.over, b.To, b.Released), held: end.held || b.Released == 0}
	}
	return &cleanupRules{
		Checker: x, lockEnds: lockEnds, delayEnds: x.delayedUntil(), graceEnd: x.graceEnds(),
		dutyFor: x.duties(), obstacles: map[link]history.Spans{},
	}
}

// deletionOf returns false if k may stay until it expires.
func (r *cleanupRules) deletionOf(k *history.Key) (deletion, bool) {
	client := k.Client
	end, known := r.lockEnds[k.Token] // if known, the responsible process was running at end.over
	if d, ok := r.dutyFor(k); ok {
		client = d.client
		end = lockEnd{over: d.from, held: d.client == 0}
		known = d.detached > 0
	}
	if end.held {
		return deletion{}, false
	}

	obstacles := r.obstaclesOn(link{k.Node, client})
	limit := r.Timeout + r.Clean
	from := max(k.From, end.over, r.delayEnds[k.Token], r.graceEnd(k))
	due := from + limit
	for {
		last, ok := obstacles.Last(history.Span{From: due - limit, To: due})
		if !ok {
			break
		}
		due = last.To + limit + 1
	}

	cleanup := history.Span{From: k.From - r.lease(), To: due}
	if known {
		cleanup.From = end.over
	}
	if r.disrupted.crash[client].Meet(cleanup) { // a new process does not know the old tokens
		return deletion{}, false
	}

	firstDelete := history.Span{From: from - r.LateBy - r.inFlight(), To: from + leakTimeouts*r.Timeout}
	return deletion{client: client, from: from, due: due, hindered: obstacles.Meet(firstDelete)}, true
}

// obstaclesOn returns the times at which the client could not delete keys on the node.
func (r *cleanupRules) obstaclesOn(l link) history.Spans {
	if spans, ok := r.obstacles[l]; ok {
		return spans
	}

	spans := slices.Clone(r.disrupted.timers[l.client])
	for i := range r.Faults {
		f := &r.Faults[i]
		onLink := (f.Node == 0 || f.Node == l.node) && (f.Client == 0 || f.Client == l.client)
		if onLink && !f.OfClient() && r.stopsDeletes(f.Fault) {
			spans = append(spans, f.Span)
		}
	}
	r.obstacles[l] = history.Union(spans, 0)
	return r.obstacles[l]
}

// stopsDeletes reports whether a fault of a node or its network can keep a delete from being executed.
func (x *Checker) stopsDeletes(fault string) bool {
	switch fault {
	case plan.Slow, plan.DropReply:
		// Requests still arrive. A real connection, however, must be replaced after a timeout, and
		// needs replies to complete its handshake and to load a script.
		return x.Backend != "sim"
	case plan.ClockJump, plan.ClockRate, plan.ClockStrobe, plan.Flush, plan.Evict, plan.LoseFences, plan.NoScript:
		return false // the node keeps executing commands
	default:
		return true // the node is down or rejects writes, or requests are lost or delayed
	}
}

// delayedUntil returns, for each token that the loss guard delayed and that was never granted, when its
// call returned. Until then the key is in use, although the client does not hold the lock. A token counts
// as delayed if a quorum of nodes has stored it, or if the client has extended it.
func (x *Checker) delayedUntil() map[string]time.Duration {
	if x.LossWindow == 0 {
		return nil
	}

	until, granted := map[string]time.Duration{}, map[string]bool{}
	nodes := map[string][]int{} // by token: the nodes that have stored it
	for i := range x.Events {
		e, isDelayed := &x.Events[i], false
		switch {
		case e.Kind == history.Holds:
			granted[e.Token] = true
			delete(until, e.Token) // the open call may have been another worker's, and may last longer
		case e.Kind == history.Kept && !slices.Contains(nodes[e.Token], e.Node):
			nodes[e.Token] = append(nodes[e.Token], e.Node)
			isDelayed = len(nodes[e.Token]) == x.Quorum
		case e.Kind == history.Prolongs:
			isDelayed = e.Text == history.AnExtension
		}
		if !isDelayed || granted[e.Token] {
			continue
		}

		isOpen := func(c history.Call) bool {
			return c.Client == e.Client && c.Name == e.Name && c.From <= e.At && e.At <= c.To
		}
		if oldest := slices.IndexFunc(x.Calls, isOpen); oldest >= 0 {
			until[e.Token] = x.Calls[oldest].To
		}
	}
	return until
}
