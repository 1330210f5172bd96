package redlocktest

import (
	"time"

	"github.com/quorumlock/redlock/node"
)

// Rules for OpSwap with MustExist. A node opts out by answering node.ErrUnsupported, or by
// ignoring the field.

const noReplace = "the node does not support OpSwap: Client.Resume is unavailable"

func replaceCommand(key, value, old string, ttl time.Duration) *node.Command {
	c := swapCommand(key, value, old, ttl)
	c.MustExist = true
	return c
}

func replaceNeedsOld(s *subject) {
	key, first, second := s.key(), newValue(), newValue()
	replace := func(old string, ttl time.Duration) node.Answer {
		return s.prepare(replaceCommand(key, second, old, ttl), patience/2).send().wait()
	}
	a := replace(first, long)
	if isUnsupported(a) {
		s.Skip(noReplace)
	}
	if a.Vote == node.VoteYes && !a.Replaced {
		s.Skip("the node ignores MustExist: a Client.Resume that fails may briefly create a key")
	}
	s.expect("replace of a free key", a, node.VoteAbsent)
	s.expect("acquire after the replace of a free key", s.acquire(key, first, long), node.VoteYes)

	s.expect("replace of another value", replace(newValue(), long), node.VoteForeign)
	s.expectHolder(key, first)

	s.briefly(func(ttl time.Duration) bool {
		start := time.Now()
		a = replace(first, ttl)
		s.expect("replace of the old value", a, node.VoteYes)
		if !a.Replaced {
			s.Error("replace of the old value does not set Answer.Replaced")
		}

		released := s.release(key, first)
		if time.Since(start) > almost(ttl) {
			s.release(key, second)
			s.expect("acquire after the release", s.acquire(key, first, long), node.VoteYes)
			return false
		}
		s.expect("release of the old value", released, node.VoteForeign)
		s.expectExpiry(key, start, ttl)
		return true
	})
}

func replaceNumbers(s *subject) {
	c := s.counted()
	key, first, second := c.key, newValue(), newValue()
	acquired := c.number(command(node.OpAcquire, key, first, long), 1)
	a := c.number(replaceCommand(key, second, first, long), 1)
	if isUnsupported(a) {
		s.Skip(noReplace)
	}
	s.expect("replace of the old value", a, node.VoteYes)
	if a.Fence != acquired.Fence+1 {
		s.Fatalf("replace issued fencing token %d, want %d", a.Fence, acquired.Fence+1)
	}
	c.expectNoNumber("replace of another value", c.number(replaceCommand(key, first, first, long), a.Fence+1000))
	s.release(key, second)
	c.expectNext("replace", a.Fence+1)
}
