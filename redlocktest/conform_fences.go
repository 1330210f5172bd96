package redlocktest

import (
	"math/rand/v2"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Rules for fencing: which operations issue a token, and what its value is.

// conformFences is the only counter name that Conform uses, because counters never expire.
const conformFences = "redlocktest:fences"

// A counted is a subject that tests one fencing counter. A node may select the counter by key or by
// stripe, so a counted keeps both fixed.
type counted struct {
	*subject
	key    string
	stripe uint16
}

// counted returns the subject with a random counter, which other subtests are unlikely to share.
// It skips the test if the node issues no fencing tokens.
func (s *subject) counted() *counted {
	s.Helper()
	c := &counted{s, s.key(), uint16(rand.N(4096))}
	key, mine := c.key, newValue()
	a := c.ask(node.OpAcquire, key, mine, long, 1)
	s.expect("acquire of a free key, with a number", a, node.VoteYes)
	s.release(key, mine)
	if a.Fence == 0 {
		s.Skip("the node gives no numbers: Options.Fencing does not work with it")
	}
	return c
}

func (c *counted) ask(op node.Op, key, value string, ttl time.Duration, fence int64) node.Answer {
	c.Helper()
	return c.number(command(op, key, value, ttl), fence)
}

// number sends cmd with fence as the lower bound for its token.
func (c *counted) number(cmd *node.Command, fence int64) node.Answer {
	c.Helper()
	cmd.Fences, cmd.Stripe, cmd.Fence = conformFences, c.stripe, fence
	return c.prepare(cmd, patience/2).send().wait()
}

// next returns the token issued for the free key with the lower bound fence.
func (c *counted) next(op node.Op, fence int64) int64 {
	c.Helper()
	key, mine := c.key, newValue()
	a := c.ask(op, key, mine, long, fence)
	c.expect(op.String()+" of a free key, with a number", a, node.VoteYes)
	c.expectHolder(key, mine)
	c.release(key, mine)
	return a.Fence
}

// expectNext fails the test unless the counter's next token is want.
func (c *counted) expectNext(after string, want int64) {
	c.Helper()
	if got := c.next(node.OpAcquire, 1); got != want {
		c.Fatalf("after %s the next number is %d, want %d", after, got, want)
	}
}

func (c *counted) expectNoNumber(what string, a node.Answer) {
	c.Helper()
	if a.Fence != 0 {
		c.Fatalf("%s gives the number %d, want none", what, a.Fence)
	}
}

func numbersGrow(s *subject) {
	c := s.counted()
	for _, op := range []node.Op{node.OpAcquire, node.OpHeal} {
		first := c.next(op, 1)
		for _, step := range []struct{ ask, want int64 }{
			{1, first + 1},
			{first, first + 2}, // lower bound below the counter
			{first + 3, first + 3},
			{first + 3, first + 4}, // same lower bound again
			{first + 1_000_000, first + 1_000_000},
		} {
			if got := c.next(op, step.ask); got != step.want {
				s.Fatalf("%v that asks for %d gives %d, want %d", op, step.ask, got, step.want)
			}
		}
	}
}

func countersAreApart(s *subject) {
	c := s.counted()
	before := c.next(node.OpAcquire, 1)
	other := &counted{s, s.key(), (c.stripe + 1) % 4096}
	other.next(node.OpAcquire, before+1_000_000)
	c.expectNext("a number of another counter", before+1)
}

func refusalsGiveNone(s *subject) {
	c := s.counted()
	key, mine := c.key, newValue()
	first := c.ask(node.OpAcquire, key, mine, long, 1).Fence
	for _, op := range []node.Op{node.OpAcquire, node.OpHeal} {
		a := c.ask(op, key, newValue(), long, first+1000)
		s.expectForeign(op.String()+" of a taken key", a, mine)
		c.expectNoNumber("a refusal", a)
	}
	s.expectHolder(key, mine)
	s.release(key, mine)
	c.expectNext("refusals", first+1)
}

func numberAsksForKey(s *subject) {
	c := s.counted()
	s.briefly(func(ttl time.Duration) bool {
		key, mine := c.key, newValue()
		start := time.Now()
		first := c.ask(node.OpAcquire, key, mine, ttl, 1).Fence
		again, foreign := c.ask(node.OpNumber, key, mine, 0, first+10), c.ask(node.OpNumber, key, newValue(), 0, first+1000)
		if time.Since(start) > almost(ttl) {
			s.release(key, mine)
			return false
		}
		s.expect("number of our key", again, node.VoteYes)
		if again.Fence != first+10 {
			s.Fatalf("number that asks for %d gives %d", first+10, again.Fence)
		}
		s.expectForeign("number of another's key", foreign, mine)
		c.expectNoNumber("number of another's key", foreign)
		s.expectExpiry(key, start, ttl)
		absent := c.ask(node.OpNumber, key, mine, 0, first+1000)
		s.expect("number of a missing key", absent, node.VoteAbsent)
		c.expectNoNumber("number of a missing key", absent)
		s.expectFree(key)
		c.expectNext("refusals", first+11)
		return true
	})
}

func extendRaises(s *subject) {
	c := s.counted()
	key, mine := c.key, newValue()
	first := c.ask(node.OpAcquire, key, mine, long, 1).Fence
	c.ask(node.OpExtend, key, newValue(), long, first+2000)
	for _, fence := range []int64{first + 1000, first} {
		a := c.ask(node.OpExtend, key, mine, long, fence)
		s.expect("extend of our key", a, node.VoteYes)
		c.expectNoNumber("extend", a)
	}
	s.release(key, mine)
	c.expectNext("extend", first+1001)
}

func raiseRaises(s *subject) {
	c := s.counted()
	first := c.next(node.OpAcquire, 1)
	for _, fence := range []int64{first + 1000, first} {
		a := c.ask(node.OpRaise, c.key, "", 0, fence)
		s.expect("raise", a, node.VoteYes)
		c.expectNoNumber("raise", a)
	}
	c.expectNext("raise", first+1001)
}
