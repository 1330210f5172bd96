package redlocktest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/quorumlock/redlock/node"
)

// Rules for requests: ordering, answers, withdrawal and Close.

func nameIsStable(s *subject) {
	name := s.node.String()
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		s.Errorf("the name is %q, want one printable line", name)
	}
	if user, _, ok := strings.Cut(name, "@"); ok && strings.Contains(user, ":") {
		s.Errorf("the name has a part like user:password before an @: %q", name)
	}
	key, mine := s.key(), newValue()
	s.acquire(key, mine, long)
	s.release(key, mine)
	s.returns("Close", func() { s.node.Close() })
	if again := s.node.String(); again != name {
		s.Errorf("the name was %q and is %q", name, again)
	}
}

func connectReturns(s *subject) {
	connect := func(ctx context.Context) (err error) {
		s.returns("Connect", func() { err = s.node.Connect(ctx) })
		return err
	}
	if err := connect(context.Background()); err != nil {
		s.Errorf("Connect to a node that is ready: %v", err)
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if err := connect(ended); err != nil && !errors.Is(err, context.Canceled) {
		s.Errorf("Connect with an ended context: %v, want nil or the context's error", err)
	}
	s.expect("acquire afterwards", s.acquire(s.key(), newValue(), time.Second), node.VoteYes)
}

func requestsInOrder(s *subject) {
	for range 20 {
		key, mine, theirs := s.key(), newValue(), newValue()
		steps := []struct {
			op    node.Op
			value string
			want  node.Vote
		}{
			{node.OpRelease, mine, node.VoteAbsent},
			{node.OpAcquire, mine, node.VoteYes},
			{node.OpExtend, mine, node.VoteYes},
			{node.OpAcquire, theirs, node.VoteForeign},
			{node.OpRelease, mine, node.VoteYes},
			{node.OpExtend, mine, node.VoteAbsent},
			{node.OpHeal, theirs, node.VoteYes},
			{node.OpRelease, mine, node.VoteForeign},
			{node.OpExtend, theirs, node.VoteYes},
			{node.OpRelease, theirs, node.VoteYes},
			{node.OpRelease, theirs, node.VoteAbsent},
		}
		var requests []*sent
		for _, step := range steps {
			requests = append(requests, s.start(step.op, key, step.value, long))
		}
		for i, step := range steps {
			s.expect(fmt.Sprintf("request %d, %v", i+1, step.op), requests[i].wait(), step.want)
		}
	}
}

// manyAnswered sends 2,000 concurrent acquires for 20 keys, then 2,000 releases. Every request
// must be answered, and each key must be acquired and released exactly once.
func manyAnswered(s *subject) {
	const keys, each = 20, 100
	all := make([]*sent, 0, keys*each)
	for k := range keys {
		key := s.key()
		for range each {
			all = append(all, s.prepare(command(node.OpAcquire, key, newValue(), long), patience))
		}
		s.expectFree(all[k*each].request.Key)
	}
	s.sendAtOnce(all)
	s.expectOneYes(all, each)

	releases := make([]*sent, len(all))
	for i, w := range all {
		c := w.request.Command
		releases[i] = s.prepare(command(node.OpRelease, c.Key, c.Value, 0), patience)
	}
	s.sendAtOnce(releases)
	s.expectOneYes(releases, each)
}

// sendAtOnce sends from 50 goroutines.
func (s *subject) sendAtOnce(all []*sent) {
	s.Helper()
	const senders = 50
	s.returns("Send", func() {
		var wg sync.WaitGroup
		for first := range senders {
			wg.Go(func() {
				for i := first; i < len(all); i += senders {
					s.node.Send(all[i].request)
				}
			})
		}
		wg.Wait()
	})
}

// expectOneYes waits for the answers and fails the test unless each group of requests for one
// key has exactly one VoteYes. An overloaded node may reject requests, but never a release.
func (s *subject) expectOneYes(all []*sent, group int) {
	s.Helper()
	for ; len(all) > 0; all = all[group:] {
		yes, op := 0, all[0].request.Op
		for _, w := range all[:group] {
			switch a := w.wait(); {
			case a.Vote == node.VoteYes:
				yes++
			case a.Vote == node.VoteForeign, a.Vote == node.VoteAbsent && op == node.OpRelease:
			case a.Vote == node.VoteNotSent && op != node.OpRelease:
			default:
				s.Fatalf("%v: %s", op, show(a))
			}
		}
		if yes != 1 {
			s.Fatalf("%v of one key, each with another value: %d said yes, want 1", op, yes)
		}
	}
}

// answersReenter sends each request from the callback that receives the previous answer.
func answersReenter(s *subject) {
	const rounds = 100
	key, mine := s.key(), newValue()
	acquire := command(node.OpAcquire, key, mine, long)
	release := command(node.OpRelease, key, mine, 0)
	answers := make(chan node.Answer, 2*rounds)
	var next func(left int, c, after *node.Command)
	next = func(left int, c, after *node.Command) {
		s.node.Send(node.NewRequest(c, patience/2, func(a node.Answer) {
			answers <- a
			if a.Vote == node.VoteYes && left > 0 {
				next(left-1, after, c)
			}
		}))
	}
	go next(2*rounds-1, acquire, release)
	for i := range 2 * rounds { // each request has its own time limit, so that latency does not add up
		select {
		case a := <-answers:
			s.expect(fmt.Sprint("request ", i+1), a, node.VoteYes)
		case <-time.After(patience):
			s.Fatalf("request %d of a chain sent from within answers: no answer after %v", i+1, patience)
		}
	}
	s.expectFree(key)
}

// commandUnchanged shares one command between concurrent requests, as a client does across
// nodes.
func commandUnchanged(s *subject) {
	key, mine := s.key(), newValue()
	for _, op := range []node.Op{node.OpAcquire, node.OpExtend, node.OpHeal, node.OpRelease, node.OpLook, node.OpMark, node.OpQueue, node.OpSwap, 200} {
		c := command(op, key, mine, long)
		ttl := c.TTL
		several := []*sent{s.prepare(c, patience/2), s.prepare(c, patience/2), s.prepare(c, patience/2)}
		for _, w := range several {
			w.send()
		}
		for _, w := range several {
			w.wait()
		}
		if c.Op != op || c.Key != key || c.Value != mine || c.TTL != ttl {
			s.Errorf("the command was %v %q %q %v and is %v %q %q %v", op, key, mine, ttl, c.Op, c.Key, c.Value, c.TTL)
		}
	}
}
