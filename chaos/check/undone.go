package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Undone finds orphaned keys that their client did not delete, although it is alive and the node is
// healthy. The client has NodeTimeout for the attempt and Header.Clean for the rollback, counted
// from the last of these events:
//   - the key was set, which may be long after the request was sent;
//   - the release of the lock returned, if the attempt acquired it;
//   - the call returned, if the loss guard delayed the attempt and extended its key;
//   - the last node or network fault ended, or the last pause or clock fault of the client.
//
// The check needs Header.Watched, Header.Reliable and Header.Prompt, because a SET that arrives
// after the rollback lives for its TTL. It skips the keys of locks that were never released. For
// the keys of tickets and lock sets, [Leaks] describes which client is responsible, and from when.
//
// A key is exempt if the responsible client crashed during its time for cleanup. That time starts
// when the client releases the lock or uses the ticket. For a failed attempt, it starts one TTL
// before the key was set, because the request may have been in flight during the crash.
func Undone(h *history.History) Findings { return newIndex(h).undone() }

func (x *index) undone() (left Findings) {
	if x.lacks(x.watched(), x.reliable(), need{x.Prompt, lossy}, need{x.Calm >= 0, unfinished}) {
		return Findings{}
	}
	type lockEnd struct {
		over time.Duration
		held bool // the lock was never released, so its keys may stay until they expire
	}
	lockEnds := map[string]lockEnd{}
	for i := range x.Beliefs {
		b := &x.Beliefs[i]
		f := lockEnds[b.Token]
		f.over, f.held = max(f.over, b.To, b.Released), f.held || b.Released == 0
		lockEnds[b.Token] = f
	}
	nodeFaults, limit := x.nodeFaults(), x.Timeout+x.Clean
	dutyFor, delayedUntil := x.duties(), x.delayedUntil()
	for _, k := range x.Keys() {
		f, known := lockEnds[k.Token] // if known, the responsible process was running at f.over
		if d, ok := dutyFor(&k); ok {
			f, k.Client, known = lockEnd{over: d.from, held: d.client == 0}, d.client, d.detached > 0
		}
		if f.held {
			continue
		}
		due := max(k.From, f.over, delayedUntil[k.Token]) + limit
		for {
			allowed := history.Span{From: due - limit, To: due}
			last, ok := nodeFaults.Last(allowed)
			if !ok {
				last, ok = x.disrupted.timers[k.Client].Last(allowed)
			}
			if !ok {
				break
			}
			due = last.To + limit + 1
		}
		cleanup := history.Span{From: k.From - x.lease(), To: due}
		if known {
			cleanup.From = f.over
		}
		if k.To > due && due < x.Calm && !x.disrupted.crash[k.Client].Meet(cleanup) {
			left.add(Finding{
				Check: CheckHygiene, Name: k.Name, From: k.From, To: k.To, Clients: []int{k.Client}, Tokens: []string{k.Token},
				Text: fmt.Sprintf("node %d kept the orphaned key of token %s of %s until %v, want it deleted by %v",
					k.Node, short(k.Token), history.Owner(k.Client), k.To, due),
			})
		}
	}
	left.sort()
	return left
}

// delayedUntil returns, for each token that the loss guard extended during a call, when that call
// returned. Until then the key is in use, although the client does not hold the lock.
func (x *index) delayedUntil() map[string]time.Duration {
	if x.LossWindow == 0 {
		return nil
	}
	until, granted := map[string]time.Duration{}, map[string]bool{}
	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.Kind == history.Holds:
			granted[e.Token] = true
		case e.Kind == history.Prolongs && e.Text == history.AnExtension && !granted[e.Token]:
			isOpen := func(c history.Call) bool {
				return c.Client == e.Client && c.Name == e.Name && c.From <= e.At && e.At <= c.To
			}
			if oldest := slices.IndexFunc(x.Calls, isOpen); oldest >= 0 {
				until[e.Token] = x.Calls[oldest].To
			}
		}
	}
	return until
}
