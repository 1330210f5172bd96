// Package reporttest provides scripted and random runs for the tests of reports and timelines.
package reporttest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

const ms = time.Millisecond

// A Script builds a history event by event.
type Script struct {
	h     history.History
	calls int
}

// NewScript returns a script without events.
func NewScript(header history.Header) *Script {
	header.Format = history.Format
	return &Script{h: history.History{Header: header}}
}

// Add adds an event at that time.
func (s *Script) Add(at time.Duration, e history.Event) {
	e.At = at
	s.h.Events = append(s.h.Events, e)
}

// Session adds a successful acquire call. The four times are the start of the call, the grant, the
// lock's expiry, and its release, which is 0 for a lock that is never released. The given nodes
// store its key. Session returns the lock's token.
func (s *Script) Session(client int, name string, from, held, end, released time.Duration, nodes ...int) string {
	s.calls++
	token := fmt.Sprintf("%08x/%s", s.calls*0x1234567, history.Owner(client))
	s.Add(from, history.Event{Kind: history.Begin, Client: client, Name: name, Call: s.calls, TTL: end - held})
	for i, n := range nodes {
		sent := max(from, held-25*ms)
		at := sent + (held-sent)*time.Duration(i+1)/time.Duration(len(nodes)+1)
		s.Add(at, history.Event{Kind: history.Kept, Node: n, Name: name, Token: token, Until: end + 20*ms})
		if released > 0 {
			s.Add(released+time.Duration(i+1)*ms, history.Event{Kind: history.Deleted, Node: n, Name: name, Token: token, By: token})
		}
	}
	s.Add(held, history.Event{Kind: history.Holds, Client: client, Name: name, Call: s.calls, Token: token, Until: end})
	if released > 0 {
		s.Add(released, history.Event{Kind: history.Release, Client: client, Name: name, Token: token})
		s.Add(released+3*ms, history.Event{Kind: history.Released, Client: client, Name: name, Token: token})
	}
	return token
}

// Refused adds an acquire call that fails because holder has the lock.
func (s *Script) Refused(client int, name string, from, to time.Duration, holder int) {
	s.calls++
	s.Add(from, history.Event{Kind: history.Begin, Client: client, Name: name, Call: s.calls, TTL: 2 * time.Second})
	s.Add(to, history.Event{Kind: history.Failed, Client: client, Name: name, Call: s.calls, Class: history.IsHeld, Holder: history.Owner(holder)})
}

// Work adds a read of the store and a later write.
func (s *Script) Work(client int, name, token string, read, write time.Duration, based, version int, until time.Duration) {
	s.Add(read, history.Event{Kind: history.Read, Client: client, Name: name, Token: token, Version: based})
	s.Add(write, history.Event{Kind: history.Write, Client: client, Name: name, Token: token, Based: based, Version: version, Until: until})
}

// Fault adds a verified fault. The end time is 0 for an instant fault.
func (s *Script) Fault(name string, node, client int, from, to time.Duration) {
	s.Add(from, history.Event{Kind: history.Fault, Fault: name, Node: node, Client: client})
	s.Add(from+ms, history.Event{Kind: history.Seen, Fault: name, Node: node, Client: client, Text: "looked"})
	s.Add(max(from, to), history.Event{Kind: history.Heal, Fault: name, Node: node, Client: client})
}

// Done ends the history at end and returns it.
func (s *Script) Done(end time.Duration) *history.History {
	s.Add(end-100*ms, history.Event{Kind: history.Healed})
	s.Add(end, history.Event{Kind: history.End})
	slices.SortStableFunc(s.h.Events, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
	return &s.h
}

// Calm is a run without faults.
func Calm() report.Run {
	s := NewScript(history.Header{Plan: "calm", Class: "in model", Backend: "sim", Seed: 1, Nodes: 5, Quorum: 3, Clients: 3, Watched: true})
	at, version := 20*ms, 0
	for i := range 9 {
		client := i%3 + 1
		asked := max(at-120*ms, 0) + time.Duration(client)*3*ms
		held, released := at+8*ms, at+80*ms
		token := s.Session(client, "invoice", asked, held, held+800*ms, released, 1, 2, 3, 4, 5)
		s.Work(client, "invoice", token, held+15*ms, held+60*ms, version, version+1, held+800*ms)
		version++
		if i%3 == 1 {
			s.Refused(client%3+1, "invoice", held+10*ms, held+22*ms, client)
		}
		at = released + 35*ms
	}
	for n := 1; n <= 5; n++ {
		s.Add(5*ms, history.Event{Kind: history.Offset, Node: n, Offset: 0})
	}
	return report.Run{History: s.Done(1200 * ms), Verdict: "safe", Commit: "cc48117", Contended: 6}
}

// Kleppmann is the violation that Martin Kleppmann described: node 3's clock
// jumps, and a second client gets a quorum.
func Kleppmann() report.Run {
	s := NewScript(history.Header{Plan: "node-clock-jump", Class: "out of model", Expect: "two holders", Backend: "sim", Seed: 7, Nodes: 5, Quorum: 3, Clients: 3, Watched: true})
	const name = "settle:2026-06-30"
	one := s.Session(1, name, 100*ms, 160*ms, 2100*ms, 2050*ms, 1, 2, 3)
	s.Refused(2, name, 350*ms, 520*ms, 1)
	s.Fault("clock-jump", 3, 0, 900*ms, 0)
	// The node's key expires when its clock is stepped.
	s.Add(900*ms, history.Event{Kind: history.Kept, Node: 3, Name: name, Token: one, Until: 900 * ms})
	two := s.Session(2, name, 1050*ms, 1150*ms, 3100*ms, 2400*ms, 3, 4, 5)
	s.Work(1, name, one, 300*ms, 1700*ms, 0, 1, 2100*ms)
	s.Work(2, name, two, 1300*ms, 1950*ms, 0, 2, 3100*ms)
	s.Refused(3, name, 1400*ms, 1520*ms, 2)
	three := s.Session(3, name, 2350*ms, 2500*ms, 4450*ms, 2800*ms, 1, 2, 3, 4, 5)
	s.Work(3, name, three, 2550*ms, 2700*ms, 2, 3, 4450*ms)
	for at := 0 * ms; at < 2900*ms; at += 300 * ms {
		for n := 1; n <= 5; n++ {
			offset := time.Duration(0)
			if n == 3 && at >= 900*ms {
				offset = 20 * time.Second
			}
			s.Add(at, history.Event{Kind: history.Offset, Node: n, Offset: offset})
		}
	}
	return report.Run{History: s.Done(3000 * ms), Verdict: "unsafe by design, detected", Commit: "cc48117", Contended: 3, Marks: []report.Mark{
		{Kind: report.Overlap, Name: name, From: 1150 * ms, To: 2050 * ms, Clients: []int{1, 2}, Text: "both hold"},
	}}
}

// Noisy is a long run with many clients, locks and faults.
func Noisy(seed uint64, length time.Duration) report.Run { return Violated(seed, length, 0) }

// Violated is a noisy run in which, now and then, another client is granted a
// lock that is held.
func Violated(seed uint64, length time.Duration, overlaps int) report.Run {
	dice := rand.New(rand.NewPCG(seed, 1))
	in := func(low, high time.Duration) time.Duration { return low + time.Duration(dice.Int64N(int64(high-low))) }
	s := NewScript(history.Header{Plan: "everything", Class: "in model", Backend: "embedded", Seed: seed, Nodes: 5, Quorum: 3, Clients: 8, Watched: true})
	run := report.Run{Verdict: "UNEXPECTED", Commit: "cc48117"}
	for _, name := range []string{"orders", "invoice", "report <daily> & \"weekly\""} {
		version := 0
		for at := 10 * ms; at < length; {
			client := 1 + dice.IntN(8)
			asked := max(0, at-in(0, 150*ms))
			end, released := at+in(100*ms, 500*ms), at+in(20*ms, 100*ms)
			nodes := dice.Perm(5)[:3+dice.IntN(3)]
			for i := range nodes {
				nodes[i]++
			}
			token := s.Session(client, name, asked, at, end, released, nodes...)
			s.Work(client, name, token, at+in(1*ms, 4*ms), released-5*ms, version, version+1, end)
			version++
			for range dice.IntN(4) {
				from := at + in(0, 20*ms)
				s.Refused(1+dice.IntN(8), name, from, from+in(2*ms, 40*ms), client)
			}
			if dice.IntN(60) == 0 {
				s.Add(at+5*ms, history.Event{Kind: history.Stall, Client: client})
				s.Add(at+15*ms, history.Event{Kind: history.Wake, Client: client})
			}
			if name == "orders" && len(run.Marks) < overlaps && at > length/2 {
				other := client%8 + 1
				to := released + 20*ms
				s.Session(other, name, at-30*ms, at+10*ms, to+100*ms, to, nodes[1]%5+1, nodes[2])
				run.Marks = append(run.Marks, report.Mark{Kind: report.Overlap, Name: name, From: at + 10*ms, To: released, Clients: []int{client, other}})
				released = to
			}
			at = released + in(1*ms, 30*ms)
		}
	}
	names := []string{"kill", "pause", "drop-reply", "slow", "partition", "reset", "flush"}
	for at := 500 * ms; at < length-500*ms; at += in(50*ms, 400*ms) {
		name, node := names[dice.IntN(len(names))], 1+dice.IntN(5)
		switch name {
		case "partition":
			to := at + in(50*ms, 300*ms)
			for _, c := range []int{2, 3, 7} {
				s.Fault(name, node, c, at, to)
			}
		case "flush":
			s.Fault(name, node, 0, at, 0)
		default:
			s.Fault(name, node, 0, at, at+in(50*ms, 500*ms))
		}
	}
	for at := time.Duration(0); at < length; at += 250 * ms {
		s.Add(at, history.Event{Kind: history.Offset, Node: 2, Offset: at / 20})
	}
	run.History = s.Done(length + 200*ms)
	return run
}

// Empty is the header of a run without events.
var Empty = history.Header{Nodes: 3, Quorum: 2, Clients: 2}

// Stalled is a run in which a holder is paused until its lock has expired, and then writes.
func Stalled() report.Run {
	s := NewScript(history.Header{Plan: "pause-holder", Class: "out of model", Backend: "embedded", Seed: 4, Nodes: 3, Quorum: 2, Clients: 2, Watched: true})
	one := s.Session(1, "job", 10*ms, 30*ms, 330*ms, 0, 1, 2, 3)
	s.Fault("pause-client", 0, 1, 90*ms, 520*ms)
	s.Add(90*ms, history.Event{Kind: history.Stall, Client: 1})
	s.Add(520*ms, history.Event{Kind: history.Wake, Client: 1})
	s.Work(1, "job", one, 60*ms, 525*ms, 0, 2, 330*ms)
	s.Add(526*ms, history.Event{Kind: history.Lost, Client: 1, Name: "job", Token: one})
	two := s.Session(2, "job", 320*ms, 360*ms, 660*ms, 500*ms, 1, 2, 3)
	s.Work(2, "job", two, 380*ms, 450*ms, 0, 1, 660*ms)
	s.Session(2, "job", 600*ms, 620*ms, 920*ms, 0, 1, 2, 3)
	s.Add(680*ms, history.Event{Kind: history.Crash, Client: 2})
	return report.Run{History: s.Done(800 * ms), Verdict: "unsafe by design, detected", Marks: []report.Mark{
		{Kind: report.LostUpdate, Name: "job", From: 525 * ms, To: 525 * ms, Clients: []int{1}, Text: "which is known already"},
		{Kind: report.Note, From: 700 * ms, To: 700 * ms, Text: "node 2 kept a key without TTL"},
	}}
}

// Anything returns a random, usually invalid history with findings. Reports must handle
// whatever a buggy run records.
func Anything(seed uint64) report.Run {
	dice := rand.New(rand.NewPCG(seed, 2))
	kinds := []history.Kind{history.Begin, history.Holds, history.Failed, history.Release, history.Released, history.Lost,
		history.Crash, history.Stall, history.Wake, history.Read, history.Write, history.Kept, history.Deleted, history.Found,
		history.Fault, history.Heal, history.Seen, history.Offset, history.Healed, history.Calm, history.End, "unheard of"}
	names := []string{"a", "b<&>\"'", "\xff\xfe\x00\x1b]]>", ""}
	tokens := []string{"00112233/client-1", "x", "/client-2", "\x00", ""}
	at, span := time.Duration(0), time.Duration(1)<<(dice.IntN(50))
	when := func() time.Duration {
		switch dice.IntN(12) {
		case 0:
			return 0
		case 1:
			return -time.Duration(dice.Int64N(int64(span)))
		}
		return at + time.Duration(dice.Int64N(int64(span)))
	}
	h := &history.History{Header: history.Header{
		Plan: names[dice.IntN(4)], Class: history.Class(names[dice.IntN(4)]), Backend: names[dice.IntN(4)], Seed: dice.Uint64(),
		Nodes: dice.IntN(7) - 1, Clients: dice.IntN(40) - 1, Exact: dice.IntN(2) == 0,
	}}
	for range dice.IntN(400) {
		at += time.Duration(dice.Int64N(int64(span)))
		e := history.Event{At: at, Kind: kinds[dice.IntN(len(kinds))],
			Client: dice.IntN(6) - 1, Node: dice.IntN(7) - 1, Call: dice.IntN(20), Name: names[dice.IntN(4)], Token: tokens[dice.IntN(5)],
			Until: when(), TTL: when(), Offset: when(), Class: names[dice.IntN(4)], Holder: names[dice.IntN(4)],
			Fault: []string{"kill", "flush", "\x01<>"}[dice.IntN(3)], Text: names[dice.IntN(4)]}
		if dice.IntN(50) == 0 {
			e.At = when()
		}
		h.Events = append(h.Events, e)
	}
	run := report.Run{History: h, Verdict: names[dice.IntN(4)], Commit: names[dice.IntN(4)]}
	for range dice.IntN(20) {
		m := report.Mark{Kind: []report.MarkKind{report.Overlap, report.StaleWrite, report.LostUpdate, report.Note, "new"}[dice.IntN(5)],
			Name: names[dice.IntN(4)], From: when(), To: when(), Text: names[dice.IntN(4)]}
		for range dice.IntN(4) {
			m.Clients = append(m.Clients, dice.IntN(9)-1)
		}
		run.Marks = append(run.Marks, m)
	}
	return run
}
