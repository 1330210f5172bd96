package plancheck

import (
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Tickets finds violations of the rules for transfers:
//   - a ticket was resumed twice;
//   - a ticket was resumed by a call that began after ReleaseTicket had returned nil;
//   - a node agreed to a replacement without holding the ticket's key. Only simulated nodes
//     record replacements.
//
// The first two rules do not apply once a delayed or duplicated request has stored the ticket's
// key again on a node that had replaced or deleted it.
func (x *Checker) Tickets() (wrong check.Findings) {
	resumed, storedAgain := map[string]bool{}, sync.OnceValue(x.storedAgain)
	released := map[string]time.Duration{} // when ReleaseTicket first returned nil
	stored := map[keySlot]*history.Event{} // the last Kept or Deleted event
	for i := range x.Events {
		e := &x.Events[i]
		text := ""
		switch e.Kind {
		case history.Kept, history.Deleted:
			stored[keySlot{e.Node, e.Name}] = e
		case history.Replaced:
			k := stored[keySlot{e.Node, e.Name}]
			if k == nil || k.Kind == history.Deleted || k.Token != e.Ticket || k.Until != 0 && k.Until+deadlineRounding < e.At {
				text = fmt.Sprintf("was replaced on node %d, which did not have its key", e.Node)
			}
		case history.TicketReleased:
			if e.Class == history.OK && released[e.Ticket] == 0 {
				released[e.Ticket] = e.At
			}
		case history.Resumed:
			switch b, at, again := x.HoldIntervalOf(e), released[e.Ticket], storedAgain()[e.Ticket]; {
			case again > 0 && again < e.At:
			case resumed[e.Ticket]:
				text = "was resumed a second time, by " + history.Owner(e.Client)
			case b != nil && at > 0 && at < b.Asked:
				text = fmt.Sprintf("was resumed by %s after its release at %v", history.Owner(e.Client), at)
			}
			resumed[e.Ticket] = true
		}
		if text != "" {
			wrong.Add(check.Finding{
				Check: CheckTicket, Name: e.Name, From: e.At, To: e.At, Clients: []int{e.Client}, Tokens: []string{e.Token},
				Text: fmt.Sprintf("the ticket for %q (token %s) %s", e.Name, check.ShortToken(e.Ticket), text),
			})
		}
	}
	return wrong
}

// storedAgain returns, by token, when a node first stored a key that it had replaced or deleted.
func (x *Checker) storedAgain() map[string]time.Duration {
	again, removed := map[string]time.Duration{}, map[tokenOnNode]bool{}
	for _, k := range x.Keys() {
		at := tokenOnNode{k.Node, k.Token}
		if removed[at] && again[k.Token] == 0 {
			again[k.Token] = k.From
		}
		removed[at] = removed[at] || k.Ended != ""
	}
	return again
}
