package redlocktest

import (
	"errors"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Rules for keys: what each operation changes and what it must preserve.

func acquireCreates(s *subject) {
	key, value := s.key(), newValue()
	s.expect("acquire of a free key", s.acquire(key, value, long), node.VoteYes)
	s.expectHolder(key, value)
	s.release(key, value)
}

func acquireLeavesTaken(s *subject) { leavesTaken(s, node.OpAcquire) }

// leavesTaken checks that op fails on an existing key, even one with the same value, and
// preserves the key's value and expiry.
func leavesTaken(s *subject, op node.Op) {
	s.briefly(func(ttl time.Duration) bool {
		key, mine := s.key(), newValue()
		start := time.Now()
		s.expect("acquire of a free key", s.acquire(key, mine, ttl), node.VoteYes)
		answers := []node.Answer{
			s.start(op, key, newValue(), long).wait(),
			s.start(op, key, mine, long).wait(),
		}
		if time.Since(start) > almost(ttl) {
			return false
		}
		for _, a := range answers {
			s.expect(op.String()+" of a taken key", a, node.VoteForeign)
			if a.Value != "" { // reporting the value is optional
				s.expectForeign(op.String()+" of a taken key", a, mine)
			}
		}
		s.expectExpiry(key, start, ttl)
		return true
	})
}

// keyExpires uses several TTLs, because a pause in the test can hide an early expiry.
func keyExpires(s *subject) {
	ttls := []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond}
	keys := make([]string, len(ttls))
	start := time.Now()
	for i, ttl := range ttls {
		keys[i] = s.key()
		s.expect("acquire of a free key", s.acquire(keys[i], newValue(), ttl), node.VoteYes)
	}
	for i, ttl := range ttls {
		s.expectExpiry(keys[i], start, ttl)
	}

	next := newValue()
	s.expect("acquire of a key that has expired", s.acquire(keys[0], next, long), node.VoteYes)
	s.expectHolder(keys[0], next)
	s.release(keys[0], next)
}

func healAcquires(s *subject) {
	key, value, ttl := s.key(), newValue(), 150*time.Millisecond
	start := time.Now()
	s.expect("heal of a free key", s.start(node.OpHeal, key, value, ttl).wait(), node.VoteYes)
	s.expectExpiry(key, start, ttl)
	leavesTaken(s, node.OpHeal)
}

func extendProlongs(s *subject) {
	s.briefly(func(ttl time.Duration) bool {
		key, mine := s.key(), newValue()
		start := time.Now()
		s.expect("acquire of a free key", s.acquire(key, mine, ttl), node.VoteYes)
		extended := time.Now()
		a := s.extend(key, mine, 2*ttl)
		if time.Since(start) > almost(ttl) {
			return false
		}
		s.expect("extend of our key", a, node.VoteYes)
		s.expectExpiry(key, extended, 2*ttl)
		return true
	})
}

func extendNeverShortens(s *subject) {
	key, mine, ttl := s.key(), newValue(), 50*time.Millisecond
	s.expect("acquire of a free key", s.acquire(key, mine, long), node.VoteYes)
	s.expect("extend by less than is left", s.extend(key, mine, ttl), node.VoteYes)
	s.expectStays(key, mine, 4*ttl)
	s.release(key, mine)
}

func extendNeverCreates(s *subject) {
	key, mine := s.key(), newValue()
	s.expect("extend of a missing key", s.extend(key, mine, long), node.VoteAbsent)
	s.expectFree(key)

	ttl := 50 * time.Millisecond
	start := time.Now()
	s.expect("acquire of a free key", s.acquire(key, mine, ttl), node.VoteYes)
	s.expectExpiry(key, start, ttl)
	s.expect("extend of a key that has expired", s.extend(key, mine, long), node.VoteAbsent)
	s.expectFree(key)
}

func extendLeavesForeign(s *subject) {
	s.briefly(func(ttl time.Duration) bool {
		key, theirs := s.key(), newValue()
		start := time.Now()
		s.expect("acquire of a free key", s.acquire(key, theirs, ttl), node.VoteYes)
		a := s.extend(key, newValue(), long)
		if time.Since(start) > almost(ttl) {
			return false
		}
		s.expectForeign("extend of another's key", a, theirs)
		s.expectExpiry(key, start, ttl)
		return true
	})
}

func releaseDeletes(s *subject) {
	key, mine, next := s.key(), newValue(), newValue()
	s.expect("release of a key that never was", s.release(key, mine), node.VoteAbsent)
	s.expect("acquire of a free key", s.acquire(key, mine, long), node.VoteYes)
	s.expect("release of our key", s.release(key, mine), node.VoteYes)
	s.expect("a second release", s.release(key, mine), node.VoteAbsent)
	s.expect("acquire of a released key", s.acquire(key, next, long), node.VoteYes)
	s.expect("release of the next holder's key", s.release(key, next), node.VoteYes)
}

func releaseLeavesForeign(s *subject) {
	s.briefly(func(ttl time.Duration) bool {
		key, theirs := s.key(), newValue()
		start := time.Now()
		s.expect("acquire of a free key", s.acquire(key, theirs, ttl), node.VoteYes)
		first, second := s.release(key, newValue()), s.release(key, newValue())
		if time.Since(start) > almost(ttl) {
			return false
		}
		s.expectForeign("release of another's key", first, theirs)
		s.expectForeign("a second release of another's key", second, theirs)
		s.expectExpiry(key, start, ttl)
		return true
	})
}

func wholeValueCompared(s *subject) {
	key, mine := s.key(), newValue()
	s.expect("acquire of a free key", s.acquire(key, mine, long), node.VoteYes)
	for _, other := range []string{
		"", " ", "\x00", "0", mine[:1], mine[:40], mine[:len(mine)-1], mine[1:],
		mine + "x", mine + "\n", mine + "\x00", " " + mine, mine[:len(mine)-1] + "2",
		strings.ToUpper(mine), mine[:40] + "*", "*", strings.Repeat("?", len(mine)),
	} {
		s.expectForeign("extend with "+quote(other), s.extend(key, other, long), mine)
		s.expectForeign("release with "+quote(other), s.release(key, other), mine)
	}
	s.expect("extend with our value", s.extend(key, mine, long), node.VoteYes)
	s.expect("release with our value", s.release(key, mine), node.VoteYes)
}

func keyIsAnyBytes(s *subject) {
	var all [256]byte
	for i := range all {
		all[i] = byte(i)
	}
	endings := []string{ // with a common prefix, these collide if a node truncates or folds keys
		"", string(all[:]), " ", "  ", "a b", "a\r\nb", "\x00", "\x00\x00", "{a}b", "{b}a", "{", "}", "*", "%s",
		`\`, `"'`, "\xff\xfe", "Key", "key", "schlüssel", strings.Repeat("k", 1024), strings.Repeat("k", 1025),
	}
	base := s.key()
	keys := make([]string, len(endings))
	values := make([]string, len(endings))
	for i, ending := range endings {
		keys[i], values[i] = base+ending, newValue()
		s.expect("acquire of "+quote(ending), s.acquire(keys[i], values[i], long), node.VoteYes)
	}
	for i := range keys { // check that no key has overwritten another
		s.expectHolder(keys[i], values[i])
		s.expect("extend of "+quote(endings[i]), s.extend(keys[i], values[i], long), node.VoteYes)
	}
	for i := range keys {
		s.expect("release of "+quote(endings[i]), s.release(keys[i], values[i]), node.VoteYes)
		s.expectFree(keys[i])
	}
}

func valueKeptWhole(s *subject) {
	token := newValue()[:41]
	for _, mine := range []string{
		token,
		token + `o'brien "ops" \ $1 {x} %d 世界`,
		token + strings.Repeat("o", 200), // the longest value that a client uses
	} {
		key := s.key()
		s.expect("acquire of a free key", s.acquire(key, mine, long), node.VoteYes)
		s.expectHolder(key, mine)
		almostMine := mine[:len(mine)-1] + "!"
		s.expectForeign("extend with another last byte", s.extend(key, almostMine, long), mine)
		s.expect("extend with our value", s.extend(key, mine, long), node.VoteYes)
		s.expect("release with our value", s.release(key, mine), node.VoteYes)
	}
}

func unknownOperation(s *subject) {
	free, taken, mine := s.key(), s.key(), newValue()
	s.expect("acquire of a free key", s.acquire(taken, mine, long), node.VoteYes)
	for _, op := range []node.Op{0, 200, 255} {
		for _, key := range []string{free, taken} {
			a := s.start(op, key, mine, long).wait()
			s.expect(op.String(), a, node.VoteError)
			if !errors.Is(a.Err, node.ErrUnsupported) {
				s.Errorf("%v: the error is %q, want ErrUnsupported", op, a.Err)
			}
		}
		s.expectFree(free)
		s.expectHolder(taken, mine)
	}
	s.release(taken, mine)
}

// isUnsupported reports whether the node rejected an optional operation as unsupported.
func isUnsupported(a node.Answer) bool {
	return a.Vote == node.VoteError && errors.Is(a.Err, node.ErrUnsupported)
}

func markReplaces(s *subject) {
	free := s.key()
	if a := s.start(node.OpMark, free, newValue(), long).wait(); isUnsupported(a) {
		s.Skip("the node does not know the operation: Options.MinHold does not work with it")
	} else {
		s.expect("mark of a missing key", a, node.VoteAbsent)
	}
	s.expectFree(free)
	s.briefly(func(ttl time.Duration) bool {
		key, mine := s.key(), newValue()
		start := time.Now()
		s.expect("acquire of a free key", s.acquire(key, mine, ttl), node.VoteYes)
		theirs := s.start(node.OpMark, key, newValue(), long).wait()
		marked := time.Now()
		a := s.start(node.OpMark, key, mine, 2*ttl).wait()
		marker := s.release(key, newValue())
		released := s.release(key, mine)
		if time.Since(start) > almost(ttl) {
			return false
		}
		s.expectForeign("mark of another's key", theirs, mine)
		s.expect("mark of our key", a, node.VoteYes)
		s.expectForeign("release with a value that nobody has", marker, mine+node.MarkSuffix)
		s.expect("release after the mark", released, node.VoteForeign)
		s.expectExpiry(key, marked, 2*ttl)
		return true
	})
}

func lookTells(s *subject) {
	free, taken, mine := s.key(), s.key(), newValue()
	a := s.start(node.OpLook, free, "", 0).wait()
	if isUnsupported(a) {
		s.Skip("the node does not know the operation: Client.Look does not work with it")
	}
	s.expect("look at a free key", a, node.VoteAbsent)
	s.expectFree(free)
	s.expect("acquire of a free key", s.acquire(taken, mine, long), node.VoteYes)
	a = s.start(node.OpLook, taken, mine, 0).wait()
	s.expectForeign("look at a key, also with its own value", a, mine)
	if a.Left <= 0 || a.Left > long {
		s.Errorf("look at a key that lives for %v: left are %v", long, a.Left)
	}
	s.expectHolder(taken, mine)
	s.release(taken, mine)
}
