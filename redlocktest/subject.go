package redlocktest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorumlock/redlock/node"
)

// patience is how long Conform waits for an event that should be immediate before it fails the
// test. Requests time out after half of it.
const patience = 10 * time.Second

// long is a TTL that no subtest outlives.
const long = time.Minute

// A subject is the node under test in one subtest.
type subject struct {
	*testing.T
	node   node.Node
	prefix string // prefix of all keys in the subtest
	keys   int    // number of keys generated
}

func newSubject(t *testing.T, node node.Node) *subject {
	t.Helper()
	if node == nil {
		t.Fatal("open returned no node")
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := node.Connect(ctx); err != nil {
		t.Fatalf("Connect: %v", err)
	}
	return &subject{T: t, node: node, prefix: "redlocktest:" + newValue()[:40] + ":"}
}

// key returns an unused key.
func (s *subject) key() string {
	s.keys++
	return fmt.Sprintf("%s%d", s.prefix, s.keys)
}

// newValue returns a value in the client's format, with a new random token.
func newValue() string {
	var token [20]byte
	rand.Read(token[:])
	return hex.EncodeToString(token[:]) + "/conform:1"
}

// command returns a command, with a zero TTL if op takes none.
func command(op node.Op, key, value string, ttl time.Duration) *node.Command {
	switch op {
	case node.OpRelease, node.OpLook, node.OpNumber, node.OpRaise:
		ttl = 0
	}
	return &node.Command{Op: op, Key: key, Value: value, TTL: ttl}
}

// A value of type sent is a request to the node under test and the channel for its answer.
type sent struct {
	s       *subject
	request *node.Request
	answers chan node.Answer
}

// prepare creates a request without sending it.
func (s *subject) prepare(c *node.Command, timeout time.Duration) *sent {
	w := &sent{s: s, answers: make(chan node.Answer, 1)}
	w.request = node.NewRequest(c, timeout, func(a node.Answer) { w.answers <- a })
	return w
}

// send sends the request, and fails the test if Send blocks.
func (w *sent) send() *sent {
	w.s.Helper()
	w.s.returns("Send", func() { w.s.node.Send(w.request) })
	return w
}

// returns runs f, and fails the test if it does not return.
func (s *subject) returns(what string, f func()) {
	s.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(patience):
		s.Fatalf("%s has not returned after %v", what, patience)
	}
}

// wait returns the answer, and fails the test if it is missing or inconsistent.
func (w *sent) wait() node.Answer {
	w.s.Helper()
	c := w.request.Command
	var a node.Answer
	select {
	case a = <-w.answers:
	case <-time.After(patience):
		w.s.Fatalf("%v: no answer after %v, with a timeout of %v", c.Op, patience, w.request.Timeout)
	}
	switch a.Vote {
	case node.VoteYes, node.VoteAbsent, node.VoteForeign:
		if a.Err != nil {
			w.s.Errorf("%v: %v comes with an error: %v", c.Op, a.Vote, a.Err)
		}
	case node.VoteError, node.VoteUnknown, node.VoteNotSent:
		if a.Err == nil {
			w.s.Errorf("%v: %v comes without an error", c.Op, a.Vote)
		}
	case node.VoteQueued:
		if c.Op != node.OpQueue {
			w.s.Errorf("%v: answered %v", c.Op, a.Vote)
		}
	default:
		w.s.Errorf("%v: answered %v", c.Op, a.Vote)
	}
	if a.Fence != 0 && a.Vote != node.VoteYes {
		w.s.Errorf("%v: %v comes with the number %d", c.Op, a.Vote, a.Fence)
	}
	if a.Value != "" && a.Vote != node.VoteForeign && a.Vote != node.VoteQueued {
		w.s.Errorf("%v: %v comes with the value %q", c.Op, a.Vote, a.Value)
	}
	return a
}

// start sends a command without waiting for the answer.
func (s *subject) start(op node.Op, key, value string, ttl time.Duration) *sent {
	s.Helper()
	return s.prepare(command(op, key, value, ttl), patience/2).send()
}

func (s *subject) acquire(key, value string, ttl time.Duration) node.Answer {
	s.Helper()
	return s.start(node.OpAcquire, key, value, ttl).wait()
}

func (s *subject) extend(key, value string, ttl time.Duration) node.Answer {
	s.Helper()
	return s.start(node.OpExtend, key, value, ttl).wait()
}

func (s *subject) release(key, value string) node.Answer {
	s.Helper()
	return s.start(node.OpRelease, key, value, 0).wait()
}

// expect fails the test unless the vote is the one wanted.
func (s *subject) expect(what string, a node.Answer, want node.Vote) {
	s.Helper()
	if a.Vote != want {
		s.Fatalf("%s: got %s, want %v", what, show(a), want)
	}
}

// expectForeign fails the test unless the answer says that the key holds found.
func (s *subject) expectForeign(what string, a node.Answer, found string) {
	s.Helper()
	s.expectFound(what, a, node.VoteForeign, found)
}

// expectFound fails the test unless the answer has the given vote and value. A node may truncate
// the value, but must report the whole token.
func (s *subject) expectFound(what string, a node.Answer, want node.Vote, found string) {
	s.Helper()
	s.expect(what, a, want)
	if !strings.HasPrefix(found, a.Value) || len(a.Value) < min(len(found), 40) {
		s.Fatalf("%s: reports the value %q, want %q", what, a.Value, found)
	}
}

// expectHolder fails the test unless the key holds value. It reads the key by releasing an
// unused value, which changes nothing.
func (s *subject) expectHolder(key, value string) {
	s.Helper()
	s.expectForeign("release with a value that nobody has", s.release(key, newValue()), value)
}

// expectFree fails the test unless there is no such key.
func (s *subject) expectFree(key string) {
	s.Helper()
	s.expect("release with a value that nobody has", s.release(key, newValue()), node.VoteAbsent)
}

// expectExpiry waits for the key to expire. It fails the test if the key expires earlier than
// ttl after since, or not at all.
func (s *subject) expectExpiry(key string, since time.Time, ttl time.Duration) {
	s.Helper()
	for {
		a := s.release(key, newValue())
		after := time.Since(since)
		switch {
		case a.Vote == node.VoteAbsent && after < almost(ttl):
			s.Fatalf("a key set to expire after %v is gone after %v", ttl, after)
		case a.Vote == node.VoteAbsent:
			return
		case after > ttl+patience:
			s.Fatalf("a key set to expire after %v is there after %v: %s", ttl, after, show(a))
		}
		time.Sleep(time.Millisecond)
	}
}

// expectStays fails the test unless the key holds value throughout d and just after it.
func (s *subject) expectStays(key, value string, d time.Duration) {
	s.Helper()
	for start, last := time.Now(), false; !last; time.Sleep(time.Millisecond) {
		last = time.Since(start) >= d
		s.expectHolder(key, value)
	}
}

// almost returns ttl less 1%, to allow for a node whose clock runs slightly fast.
func almost(ttl time.Duration) time.Duration { return ttl - ttl/100 }

// briefly runs a check that must finish before a short TTL expires. If check returns false
// because the key may have expired too soon, briefly retries with a longer TTL.
func (s *subject) briefly(check func(ttl time.Duration) (inTime bool)) {
	s.Helper()
	for ttl := 200 * time.Millisecond; ttl < patience; ttl *= 2 {
		if check(ttl) {
			return
		}
	}
	s.Fatal("the node or the machine is too slow to be tested")
}

// quote quotes a key or value, truncating it if it is long.
func quote(s string) string {
	if len(s) > 60 {
		return fmt.Sprintf("%q...", s[:60])
	}
	return strconv.Quote(s)
}

func show(a node.Answer) string {
	s := a.Vote.String()
	if a.Value != "" {
		s += fmt.Sprintf(" (%q)", a.Value)
	}
	if a.Err != nil {
		s += ": " + a.Err.Error()
	}
	return s
}
