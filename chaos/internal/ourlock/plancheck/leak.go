package plancheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// leakTimeouts is how many NodeTimeouts a client has to delete a key on a healthy node.
const leakTimeouts = 3

// Leaks finds keys of tickets and lock sets that stayed on a healthy node for more than three
// NodeTimeouts after a client became responsible for deleting them:
//   - the keys of a ticket, when Resume has succeeded or ReleaseTicket has returned, except for a
//     key that a delayed request stored after Detach had returned, because no client knows that
//     key;
//   - the keys that Resume or a lock set acquisition stored but did not return as a lock, once that
//     call has returned.
//
// The check needs simulated time, Header.Watched and Header.Quick. It skips a key if the node or
// the client had a fault during the key's lifetime. [Checker.Undone] has a longer limit that also applies
// after faults, and [Checker.Hygiene] requires every key to expire, including those of unused tickets.
func (x *Checker) Leaks() (left check.Findings) {
	if x.lacks(x.exact(), x.watched(), x.quick()) {
		return check.Findings{}
	}
	dutyFor, healthyNodes := x.duties(), x.healthyNodes(x.LateBy+x.Clean)
	for _, k := range x.Keys() {
		d, ok := dutyFor(&k)
		due := max(k.From, d.from) + leakTimeouts*x.Timeout
		if !ok || d.client == 0 || k.To <= due || !slices.Contains(healthyNodes(d.client, history.Span{From: k.From, To: due}), k.Node) {
			continue
		}
		left.Add(check.Finding{
			Check: CheckLeak, Name: k.Name, From: due, To: k.To, Clients: []int{d.client}, Tokens: []string{k.Token},
			Text: fmt.Sprintf("node %d kept the key of token %s until %v, but %s had to delete it by %v",
				k.Node, check.ShortToken(k.Token), k.To, history.Owner(d.client), due),
		})
	}
	left.Sort()
	return left
}

// A duty names the client that must delete a key, and the time at which the client became
// responsible. Client 0 means that the key may stay until it expires.
type duty struct {
	client int
	from   time.Duration

	detached time.Duration // when Detach returned, for the key of a ticket
}

// findTicketDuties returns which client must delete the keys of each ticket, by the ticket's token.
func (x *Checker) findTicketDuties() map[string]duty {
	duties := map[string]duty{}
	for i := range x.Events {
		switch e := &x.Events[i]; e.Kind {
		case history.Detached:
			duties[e.Token] = duty{detached: e.At}
		case history.Resumed, history.TicketReleased:
			if d := duties[e.Ticket]; d.client == 0 {
				duties[e.Ticket] = duty{e.Client, e.At, d.detached}
			}
		}
	}
	return duties
}

// duties returns a function that finds the client responsible for deleting a key of a ticket, a
// Resume or a lock set. The function reports false for other keys.
func (x *Checker) duties() func(*history.Key) (duty, bool) {
	tickets, granted := x.ticketDuties(), map[string]bool{}
	for i := range x.HoldIntervals {
		granted[x.HoldIntervals[i].Token] = true
	}
	type caller struct {
		client int
		name   string
	}
	calls := map[caller][]*history.Call{}
	if slices.ContainsFunc(x.Calls, func(c history.Call) bool { return !c.IsPlain() }) {
		for i := range x.Calls {
			c := &x.Calls[i]
			calls[caller{c.Client, c.Name}] = append(calls[caller{c.Client, c.Name}], c)
		}
	}
	return func(k *history.Key) (d duty, ok bool) {
		if d, ok = tickets[k.Token]; ok && k.From > d.detached {
			return duty{}, true
		}
		if ok || granted[k.Token] {
			return d, ok
		}
		// The history does not record which call stored the key, so use the candidate that returned
		// last.
		for _, call := range calls[caller{k.Client, k.Name}] {
			if call.Meets(history.Span{From: k.From - x.Timeout, To: k.From}) {
				d, ok = duty{client: k.Client, from: max(d.from, call.To)}, ok || !call.IsPlain()
			}
		}
		return d, ok
	}
}
