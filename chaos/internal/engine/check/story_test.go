package check_test

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A story builds a history one event at a time, with times in milliseconds. It has clients 1 to 3,
// and its lock is named "job".
type story struct {
	history.History
	name  string
	calls map[int]int // the number of each client's latest call
	next  int
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// newStory returns an empty history of five nodes in simulated time, for a plan that keeps the
// assumptions.
func newStory() *story {
	return &story{
		name: "job", calls: map[int]int{},
		History: history.History{Header: history.Header{
			Format: history.Format, Class: history.InModel, Nodes: 5, Quorum: 3, Clients: 3, Drift: 0.01,
			MaxTTL: time.Second, Bound: 500 * time.Millisecond, Timeout: 50 * time.Millisecond, Clean: 1050 * time.Millisecond, Exact: true,
		}},
	}
}

// with changes the header.
func (s *story) with(change func(*history.Header)) *story {
	change(&s.Header)
	return s
}

// otherLock makes the following events use a different lock name.
func (s *story) otherLock() *story {
	s.name = "else"
	return s
}

func (s *story) then(at int, e history.Event) *story {
	e.At = ms(at)
	s.Events = append(s.Events, e)
	return s
}

func (s *story) asks(at, client int) *story { return s.begins(at, client, false) }
func (s *story) tries(at, client int) *story {
	return s.begins(at, client, true)
}

// asksFor is like asks, with the given TTL instead of the default.
func (s *story) asksFor(at, client, ttl int) *story {
	s.asks(at, client)
	s.Events[len(s.Events)-1].TTL = ms(ttl)
	return s
}

func (s *story) begins(at, client int, try bool) *story {
	s.next++
	s.calls[client] = s.next
	return s.then(at, history.Event{Kind: history.Begin, Client: client, Name: s.name, Call: s.next, TTL: s.MaxTTL, Try: try})
}

func (s *story) holds(at, client int, token string, until int) *story {
	return s.then(at, history.Event{Kind: history.Holds, Client: client, Name: s.name, Token: token, Call: s.calls[client], Until: ms(until)})
}

func (s *story) fails(at, client int, class string, holder int) *story {
	e := history.Event{Kind: history.Failed, Client: client, Name: s.name, Call: s.calls[client], Class: class}
	if holder != 0 {
		e.Holder = history.Owner(holder)
	}
	return s.then(at, e)
}

func (s *story) releases(at, client int, token string) *story {
	return s.then(at, history.Event{Kind: history.Release, Client: client, Name: s.name, Token: token})
}

func (s *story) loses(at, client int, token string) *story {
	return s.then(at, history.Event{Kind: history.Lost, Client: client, Name: s.name, Token: token})
}

func (s *story) crashes(at, client int) *story {
	return s.then(at, history.Event{Kind: history.Crash, Client: client})
}

// writes adds a write of the given version. The parameter based is the version that the client
// read.
func (s *story) writes(at, client int, token string, until, version, based int) *story {
	return s.then(at, history.Event{Kind: history.Write, Client: client, Name: s.name, Token: token, Until: ms(until), Version: version, Based: based})
}

// looks adds a read of the store. The parameter looked is when the client last checked its lock.
func (s *story) looks(at, client int, token string, looked int) *story {
	return s.then(at, history.Event{Kind: history.Read, Client: client, Name: s.name, Token: token, Looked: ms(looked)})
}

// released adds the result of client 1's Release of token "a". The parameter called is when the
// call began.
func (s *story) released(at int, class string, called int) *story {
	return s.then(at, history.Event{Kind: history.Released, Client: 1, Name: s.name, Token: "a", Class: class, Called: ms(called)})
}

func (s *story) renews(at, client int, token string) *story {
	return s.then(at, history.Event{Kind: history.Renews, Client: client, Name: s.name, Token: token})
}

// extends adds the result of an automatic extension of client 1's token "a". The parameter called
// is when the extension began.
func (s *story) extends(at int, class string, called int) *story {
	return s.then(at, history.Event{Kind: history.Extended, Client: 1, Name: s.name, Token: "a", Class: class, Called: ms(called), Auto: true})
}

// misses adds a node's reply that the key to extend does not exist.
func (s *story) misses(at, node, client int, token string) *story {
	return s.then(at, history.Event{Kind: history.Missing, Node: node, Client: client, Name: s.name, Token: token})
}

// repairs adds client 1's request to set its key "a" again on a node.
func (s *story) repairs(at, node int) *story {
	return s.then(at, history.Event{Kind: history.Prolongs, Node: node, Client: 1, Name: s.name, Token: "a", Text: history.AHeal})
}

func (s *story) keeps(at, node, client int, token string, until int) *story {
	return s.then(at, history.Event{Kind: history.Kept, Node: node, Client: client, Name: s.name, Token: token, Until: ms(until)})
}

func (s *story) deletes(at, node int, token, by string) *story {
	return s.then(at, history.Event{Kind: history.Deleted, Node: node, Name: s.name, Token: token, By: by})
}

func (s *story) finds(at, node int, token string, until int) *story {
	return s.then(at, history.Event{Kind: history.Found, Node: node, Name: s.name, Token: token, Until: ms(until)})
}

func (s *story) fault(at int, fault string, node, client int) *story {
	return s.then(at, history.Event{Kind: history.Fault, Fault: fault, Node: node, Client: client})
}

func (s *story) seen(at int, fault string, node, client int) *story {
	return s.then(at, history.Event{Kind: history.Seen, Fault: fault, Node: node, Client: client})
}

func (s *story) heals(at int, fault string, node, client int) *story {
	return s.then(at, history.Event{Kind: history.Heal, Fault: fault, Node: node, Client: client})
}

func (s *story) healed(at int) *story { return s.then(at, history.Event{Kind: history.Healed}) }
func (s *story) calm(at int) *story   { return s.then(at, history.Event{Kind: history.Calm}) }

func (s *story) measures(at, node, client, offset int) *story {
	return s.then(at, history.Event{Kind: history.Offset, Node: node, Client: client, Offset: ms(offset)})
}

func (s *story) stepsClock(at, client int) *story {
	return s.fault(at, plan.ClientClockJump, 0, client).measures(at, 0, client, 100).heals(at, plan.ClientClockJump, 0, client)
}

func (s *story) ends(at, goroutines int) *story {
	return s.then(at, history.Event{Kind: history.End, Count: goroutines})
}

// inOrder sorts the events by time, so that a test can add them in any order.
func (s *story) inOrder() *story {
	slices.SortStableFunc(s.Events, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
	return s
}

// String formats the history for failure messages.
func (s *story) String() string { return print(&s.History) }

func print(h *history.History) string {
	text := fmt.Sprintf("%+v\n", h.Header)
	for _, e := range h.Events {
		text += fmt.Sprintf("%4v %-8s", e.At, e.Kind)
		for _, field := range []struct {
			name  string
			value any
			set   bool
		}{
			{"client", e.Client, e.Client != 0},
			{"node", e.Node, e.Node != 0},
			{"", e.Name, e.Name != ""},
			{"call", e.Call, e.Call != 0},
			{"token", e.Token, e.Token != ""},
			{"by", e.By, e.By != ""},
			{"until", e.Until, e.Until != 0},
			{"ttl", e.TTL, e.TTL != 0},
			{"try", e.Try, e.Try},
			{"", cmp.Or(e.Class, e.Fault), e.Class+e.Fault != ""},
			{"holder", e.Holder, e.Holder != ""},
			{"version", e.Version, e.Version != 0},
			{"based", e.Based, e.Version != 0},
		} {
			if field.set {
				text += fmt.Sprintf(" %s %v", field.name, field.value)
			}
		}
		text += "\n"
	}
	return text
}
