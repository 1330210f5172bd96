// Package story builds histories for the tests of checks.
package story

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A Story builds a history one event at a time, with times in milliseconds. It has clients 1 to 3,
// and its lock is named "job".
type Story struct {
	history.History
	Name  string      // the lock of the following events
	Calls map[int]int // the number of each client's latest call
	next  int
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// New returns an empty history of five nodes in simulated time, for a plan that keeps the
// assumptions.
func New() *Story {
	return &Story{
		Name: "job", Calls: map[int]int{},
		History: history.History{Header: history.Header{
			Format: history.Format, Class: history.InModel, Nodes: 5, Quorum: 3, Clients: 3, Drift: 0.01,
			MaxTTL: time.Second, Bound: 500 * time.Millisecond, Timeout: 50 * time.Millisecond, Clean: 1050 * time.Millisecond, Exact: true,
		}},
	}
}

// With changes the header.
func (s *Story) With(change func(*history.Header)) *Story {
	change(&s.Header)
	return s
}

// OtherLock makes the following events use a different lock name.
func (s *Story) OtherLock() *Story {
	s.Name = "else"
	return s
}

// Then adds an event.
func (s *Story) Then(at int, e history.Event) *Story {
	e.At = ms(at)
	s.Events = append(s.Events, e)
	return s
}

// Asks adds a call that waits for the lock.
func (s *Story) Asks(at, client int) *Story { return s.begins(at, client, false) }

// Tries adds a call that does not wait.
func (s *Story) Tries(at, client int) *Story {
	return s.begins(at, client, true)
}

// AsksFor is like Asks, with the given TTL instead of the default.
func (s *Story) AsksFor(at, client, ttl int) *Story {
	s.Asks(at, client)
	s.Events[len(s.Events)-1].TTL = ms(ttl)
	return s
}

func (s *Story) begins(at, client int, try bool) *Story {
	s.next++
	s.Calls[client] = s.next
	return s.Then(at, history.Event{Kind: history.Begin, Client: client, Name: s.Name, Call: s.next, TTL: s.MaxTTL, Try: try})
}

// Holds adds a grant or an extension that is valid until the given time.
func (s *Story) Holds(at, client int, token string, until int) *Story {
	return s.Then(at, history.Event{Kind: history.Holds, Client: client, Name: s.Name, Token: token, Call: s.Calls[client], Until: ms(until)})
}

// Fails adds the failure of the client's latest call. The parameter holder is the client that the
// error names, or 0.
func (s *Story) Fails(at, client int, class string, holder int) *Story {
	e := history.Event{Kind: history.Failed, Client: client, Name: s.Name, Call: s.Calls[client], Class: class}
	if holder != 0 {
		e.Holder = history.Owner(holder)
	}
	return s.Then(at, e)
}

// Releases adds the start of a release.
func (s *Story) Releases(at, client int, token string) *Story {
	return s.Then(at, history.Event{Kind: history.Release, Client: client, Name: s.Name, Token: token})
}

// Loses adds that a client notices the loss of its lock.
func (s *Story) Loses(at, client int, token string) *Story {
	return s.Then(at, history.Event{Kind: history.Lost, Client: client, Name: s.Name, Token: token})
}

// Crashes adds the crash of a client.
func (s *Story) Crashes(at, client int) *Story {
	return s.Then(at, history.Event{Kind: history.Crash, Client: client})
}

// Writes adds a write of the given version. The parameter based is the version that the client
// read.
func (s *Story) Writes(at, client int, token string, until, version, based int) *Story {
	return s.Then(at, history.Event{Kind: history.Write, Client: client, Name: s.Name, Token: token, Until: ms(until), Version: version, Based: based})
}

// Looks adds a read of the store. The parameter looked is when the client last checked its lock.
func (s *Story) Looks(at, client int, token string, looked int) *Story {
	return s.Then(at, history.Event{Kind: history.Read, Client: client, Name: s.Name, Token: token, Looked: ms(looked)})
}

// Released adds the result of client 1's Release of token "a". The parameter called is when the
// call began.
func (s *Story) Released(at int, class string, called int) *Story {
	return s.Then(at, history.Event{Kind: history.Released, Client: 1, Name: s.Name, Token: "a", Class: class, Called: ms(called)})
}

// Renews adds that a client keeps its lock alive.
func (s *Story) Renews(at, client int, token string) *Story {
	return s.Then(at, history.Event{Kind: history.Renews, Client: client, Name: s.Name, Token: token})
}

// Extends adds the result of an automatic extension of client 1's token "a". The parameter called
// is when the extension began.
func (s *Story) Extends(at int, class string, called int) *Story {
	return s.Then(at, history.Event{Kind: history.Extended, Client: 1, Name: s.Name, Token: "a", Class: class, Called: ms(called), Auto: true})
}

// Misses adds a node's reply that the key to extend does not exist.
func (s *Story) Misses(at, node, client int, token string) *Story {
	return s.Then(at, history.Event{Kind: history.Missing, Node: node, Client: client, Name: s.Name, Token: token})
}

// Repairs adds client 1's request to set its key "a" again on a node.
func (s *Story) Repairs(at, node int) *Story {
	return s.Then(at, history.Event{Kind: history.Prolongs, Node: node, Client: 1, Name: s.Name, Token: "a", Text: history.AHeal})
}

// Keeps adds that a node stores a key until the given time.
func (s *Story) Keeps(at, node, client int, token string, until int) *Story {
	return s.Then(at, history.Event{Kind: history.Kept, Node: node, Client: client, Name: s.Name, Token: token, Until: ms(until)})
}

// Deletes adds that a node deletes the key of token on behalf of the token by.
func (s *Story) Deletes(at, node int, token, by string) *Story {
	return s.Then(at, history.Event{Kind: history.Deleted, Node: node, Name: s.Name, Token: token, By: by})
}

// Finds adds that an inspection of a node finds a key.
func (s *Story) Finds(at, node int, token string, until int) *Story {
	return s.Then(at, history.Event{Kind: history.Found, Node: node, Name: s.Name, Token: token, Until: ms(until)})
}

// Fault adds the start of a fault.
func (s *Story) Fault(at int, fault string, node, client int) *Story {
	return s.Then(at, history.Event{Kind: history.Fault, Fault: fault, Node: node, Client: client})
}

// Seen adds that the effect of a fault was verified.
func (s *Story) Seen(at int, fault string, node, client int) *Story {
	return s.Then(at, history.Event{Kind: history.Seen, Fault: fault, Node: node, Client: client})
}

// Heals adds the end of a fault.
func (s *Story) Heals(at int, fault string, node, client int) *Story {
	return s.Then(at, history.Event{Kind: history.Heal, Fault: fault, Node: node, Client: client})
}

// Healed adds the end of all faults.
func (s *Story) Healed(at int) *Story { return s.Then(at, history.Event{Kind: history.Healed}) }

// Calm adds the time after which no client holds a lock.
func (s *Story) Calm(at int) *Story { return s.Then(at, history.Event{Kind: history.Calm}) }

// Measures adds the measured offset of a node's or a client's clock.
func (s *Story) Measures(at, node, client, offset int) *Story {
	return s.Then(at, history.Event{Kind: history.Offset, Node: node, Client: client, Offset: ms(offset)})
}

// StepsClock adds a step of a client's clock by 100 ms.
func (s *Story) StepsClock(at, client int) *Story {
	return s.Fault(at, plan.ClientClockJump, 0, client).Measures(at, 0, client, 100).Heals(at, plan.ClientClockJump, 0, client)
}

// Ends adds the end of the run, with the number of leaked goroutines.
func (s *Story) Ends(at, goroutines int) *Story {
	return s.Then(at, history.Event{Kind: history.End, Count: goroutines})
}

// Wall sets the client's wall clock time at the start of the attempt, on the last event.
func (s *Story) Wall(micros int64) *Story {
	s.Events[len(s.Events)-1].Wall = micros
	return s
}

// Fence sets the fencing token of the last event.
func (s *Story) Fence(n int64) *Story {
	s.Events[len(s.Events)-1].Fence = n
	return s
}

// Refused marks the last event as rejected by the fenced store, which had already seen the given
// fencing token.
func (s *Story) Refused(have int64) *Story {
	s.Events[len(s.Events)-1].Have = have
	return s
}

// Raised adds a call of RaiseFence(7) by client 1 that lasts from 0 to 5 ms.
func (s *Story) Raised() *Story {
	return s.Then(5, history.Event{Kind: history.Raised, Client: 1, Name: s.Name, Fence: 7})
}

// Held adds the events of a client that acquires the lock, holds it for 5 ms and releases it.
func (s *Story) Held(at, client int, token string, fence int64) *Story {
	return s.Asks(at, client).Holds(at+5, client, token, at+100).Fence(fence).Releases(at+10, client, token)
}

// Forgets adds a flush of each node, which erases its keys and its fencing counters.
func (s *Story) Forgets(at int, nodes ...int) *Story {
	for _, node := range nodes {
		s.Fault(at, "flush", node, 0).Heals(at, "flush", node, 0)
	}
	return s
}

// Kills adds a restart of each node.
func (s *Story) Kills(from, to int, nodes ...int) *Story {
	for _, node := range nodes {
		s.Fault(from, plan.Kill, node, 0).Heals(to, plan.Kill, node, 0)
	}
	return s
}

// SkippingHeld gives the latest call the option SkipHeld.
func (s *Story) SkippingHeld() *Story {
	s.Events[len(s.Events)-1].Text = history.SkipHeld
	return s
}

// ExtendedOn adds an extension of client 1's key at 150 ms on each of the nodes.
func (s *Story) ExtendedOn(nodes ...int) *Story {
	for _, node := range nodes {
		s.Keeps(150, node, 1, "a", 1150)
	}
	return s
}

// FailsHolding makes client 1's call for the set fail while it still holds count locks.
func (s *Story) FailsHolding(at, count int) *Story {
	return s.Then(at, history.Event{Kind: history.Failed, Client: 1, Name: s.Name, Call: 1, Set: 1, Class: history.Context, Count: count})
}

// Lapses adds that client 1's lock "a" expired while its call waited for the rest of the set.
func (s *Story) Lapses(at, ttl int) *Story {
	return s.Then(at, history.Event{Kind: history.Lapsed, Client: 1, Name: s.Name, Token: "a", TTL: ms(ttl), Set: 1})
}

// Presents adds a client's call of Resume with ticket "a".
func (s *Story) Presents(at, client int) *Story {
	s.Tries(at, client).Events[len(s.Events)-1].Ticket = "a"
	return s
}

// Resumes adds that a client has acquired the lock with ticket "a".
func (s *Story) Resumes(at, client int, token string) *Story {
	return s.Holds(at, client, token, at+10).
		Then(at, history.Event{Kind: history.Resumed, Client: client, Name: s.Name, Token: token, Ticket: "a"})
}

// ReleasesTicket adds the result of client 3's release of ticket "a".
func (s *Story) ReleasesTicket(at int, class string) *Story {
	return s.Then(at, history.Event{Kind: history.TicketReleased, Client: 3, Name: s.Name, Ticket: "a", Class: class})
}

// Replaces adds that a node replaces the key of ticket "a" with token "b".
func (s *Story) Replaces(at, node int) *Story {
	return s.Then(at, history.Event{Kind: history.Replaced, Node: node, Name: s.Name, Token: "b", Ticket: "a"})
}

// Starts adds a server restart on each of the nodes.
func (s *Story) Starts(at int, nodes ...int) *Story {
	for _, node := range nodes {
		s.Then(at, history.Event{Kind: history.Started, Node: node, Until: ms(at) + s.MinUptime})
	}
	return s
}

// Votes makes each of the nodes store the key of client 1's token "a".
func (s *Story) Votes(at int, nodes ...int) *Story {
	for _, node := range nodes {
		s.Keeps(at, node, 1, "a", at+1000)
	}
	return s
}

// InOrder sorts the events by time, so that a test can add them in any order.
func (s *Story) InOrder() *Story {
	slices.SortStableFunc(s.Events, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
	return s
}

// String formats the history for failure messages.
func (s *Story) String() string { return Format(&s.History) }

// Format formats any history for failure messages.
func Format(h *history.History) string {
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

// OutOfModel is a change for [Story.With]: the plan breaks an assumption.
func OutOfModel(h *history.Header) { h.Class = history.OutOfModel }

// LosesCounters is a change for [Story.With]: a flush erases the fencing counters.
func LosesCounters(h *history.Header) { h.Forget = []string{"flush"} }
