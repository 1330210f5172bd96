package redlocktest

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// Rules for OpQueue and OpSwap. A node opts out by answering node.ErrUnsupported.

// queue sends an OpQueue whose Wait is half of patience.
func (s *subject) queue(key, value string, ttl time.Duration) *sent {
	s.Helper()
	return s.line(key, value, func(c *node.Command) { c.TTL = ttl })
}

func (s *subject) line(key, value string, change func(c *node.Command)) *sent {
	s.Helper()
	c := command(node.OpQueue, key, value, long)
	c.Wait = patience / 2
	change(c)
	return s.prepare(c, patience/2).send()
}

// pass releases the value and hands the key to the next waiter.
func (s *subject) pass(key, value string) node.Answer {
	s.Helper()
	return s.prepare(&node.Command{Op: node.OpRelease, Key: key, Value: value, TTL: long, Pass: true}, patience/2).send().wait()
}

// queued returns a key and the value that holds it. It skips the test if the node has no
// queues.
func (s *subject) queued() (key, holder string) {
	s.Helper()
	key, holder = s.key(), newValue()
	a := s.queue(key, holder, long).wait()
	if isUnsupported(a) {
		s.Skip("the node keeps no queues: those who wait for a lock ask again and again")
	}
	s.expect("queue for a free key", a, node.VoteYes)
	return key, holder
}

// expectNext releases holder, and fails the test unless the key goes to w.
func (s *subject) expectNext(holder string, w *sent) {
	s.Helper()
	key := w.request.Key
	a := s.pass(key, holder)
	s.expect("release of our key, with pass", a, node.VoteYes)
	if !a.Passed {
		s.Errorf("release of our key, with pass: %s, want Passed, as another has waited", show(a))
	}
	s.expect("queue, when it is its turn", w.wait(), node.VoteYes)
	s.expectHolder(key, w.request.Value)
}

// expectWaiting fails the test if the request has been answered.
func (w *sent) expectWaiting(after string) {
	w.s.Helper()
	if len(w.answers) > 0 {
		w.s.Fatalf("after %s a request that waits is answered: %s", after, show(<-w.answers))
	}
}

// withdraw withdraws a parked request.
func (w *sent) withdraw() {
	w.s.Helper()
	w.s.release(w.request.Key, newValue()) // once this is answered, w has begun
	w.request.Withdraw(node.ErrWithdrawn)
	a := w.wait()
	w.s.expect("queue, withdrawn while it waits", a, node.VoteQueued)
	if !errors.Is(a.Err, node.ErrWithdrawn) {
		w.s.Fatalf("queue, withdrawn while it waits: the error is %v, want that of Withdraw", a.Err)
	}
}

func queueGivesFree(s *subject) {
	key, mine := s.queued()
	s.expectHolder(key, mine)
	s.expect("queue for a key that holds our value", s.queue(key, mine, long).wait(), node.VoteYes)
	s.expect("release", s.pass(key, mine), node.VoteYes)
	s.expectFree(key)

	ttl := 150 * time.Millisecond
	start := time.Now()
	s.expect("queue for a released key", s.queue(key, mine, ttl).wait(), node.VoteYes)
	s.expectExpiry(key, start, ttl)
}

func queueKeepsOrder(s *subject) {
	key, first := s.queued()
	second, third := s.queue(key, newValue(), long), s.queue(key, newValue(), long)
	fourth := s.queue(key, newValue(), 150*time.Millisecond)
	s.expectNext(first, second)
	third.expectWaiting("one release")
	s.expectNext(second.request.Value, third)
	fourth.expectWaiting("two releases")

	start := time.Now()
	s.expect("release of our key, with pass", s.pass(key, third.request.Value), node.VoteYes)
	s.expect("queue, when it is its turn", fourth.wait(), node.VoteYes)
	s.expectExpiry(key, start, fourth.request.TTL)
}

func queueLeft(s *subject) {
	key, holder := s.queued()
	gone, next := s.queue(key, newValue(), long), s.queue(key, newValue(), long)
	gone.withdraw()
	s.expectForeign("release of a value that waits", s.pass(key, gone.request.Value), holder)
	next.expectWaiting("the release of another that waited")
	s.expectNext(holder, next)
	s.pass(key, next.request.Value)
	s.expectFree(key)
}

func queueAgain(s *subject) {
	key, holder := s.queued()
	first, second := s.queue(key, newValue(), long), s.queue(key, newValue(), long)
	first.withdraw()
	again := s.queue(key, first.request.Value, long)
	s.expectNext(holder, again)

	second.withdraw()
	s.expect("release of our key, with pass", s.pass(key, again.request.Value), node.VoteYes)
	s.expectHolder(key, second.request.Value)
	s.expect("queue for a key that came meanwhile", s.queue(key, second.request.Value, long).wait(), node.VoteYes)
	s.pass(key, second.request.Value)
}

func queueFirst(s *subject) {
	key, holder := s.queued()
	other := s.queue(key, newValue(), long)
	first := s.line(key, newValue(), func(c *node.Command) { c.First = true })
	s.expectNext(holder, first)
	s.expectNext(first.request.Value, other)
	s.pass(key, other.request.Value)
}

func queueHoldsUpNone(s *subject) {
	key, holder := s.queued()
	waits := s.queue(key, newValue(), long)
	s.expect("extend of our key", s.extend(key, holder, long), node.VoteYes)
	s.expect("acquire of a taken key", s.acquire(key, newValue(), long), node.VoteForeign)
	s.expect("acquire of another key", s.acquire(s.key(), newValue(), time.Second), node.VoteYes)
	waits.expectWaiting("requests that are sent later")
	s.expectNext(holder, waits)
	s.pass(key, waits.request.Value)
}

func queueEnds(s *subject) {
	key, holder := s.queued()
	mine, wait := newValue(), 100*time.Millisecond
	start := time.Now()
	a := s.line(key, mine, func(c *node.Command) { c.Wait = wait }).wait()
	s.expectFound("queue, when its time is over", a, node.VoteQueued, holder)
	if took := time.Since(start); took < almost(wait) {
		s.Errorf("queue is answered after %v, and may wait for %v", took, wait)
	}
	s.pass(key, mine)
	s.pass(key, holder)

	ttl := 50 * time.Millisecond
	start = time.Now()
	s.expect("queue for a free key", s.queue(key, holder, ttl).wait(), node.VoteYes)
	for s.queue(key, mine, long).wait().Vote != node.VoteYes {
		if took := time.Since(start); took >= patience/2 {
			s.Fatalf("queue for a key that lives for %v is answered after %v", ttl, took)
		}
		time.Sleep(time.Millisecond) // fake time must advance even if the node never waits
	}
	s.pass(key, mine)
}

func queueRepairs(s *subject) {
	key, holder := s.queued()
	first := s.queue(key, newValue(), long)
	s.expect("release without pass", s.release(key, holder), node.VoteYes)
	s.expectFree(key)
	first.expectWaiting("a release without pass")
	second := s.queue(key, newValue(), long)
	s.expect("queue, when another asks for the free key", first.wait(), node.VoteYes)
	s.expectNext(first.request.Value, second)
	s.pass(key, second.request.Value)
}

func queueCloses(s *subject) {
	key, holder := s.queued()
	waits := s.queue(key, newValue(), long)
	s.expectHolder(key, holder) // once this is answered, the queued request has begun
	s.returns("Close", func() { s.node.Close() })
	if a := waits.wait(); a.Vote != node.VoteQueued && a.Vote != node.VoteUnknown || !errors.Is(a.Err, node.ErrClosed) {
		s.Fatalf("queue, when the node is closed: %s, want queued or unknown, and ErrClosed", show(a))
	}
}

func swapCommand(key, value, old string, ttl time.Duration) *node.Command {
	c := command(node.OpSwap, key, value, ttl)
	c.Old = old
	return c
}

func swapReplaces(s *subject) {
	key, first, second := s.key(), newValue(), newValue()
	swap := func(value, old string, ttl time.Duration) node.Answer {
		return s.prepare(swapCommand(key, value, old, ttl), patience/2).send().wait()
	}
	a := swap(first, newValue(), long)
	if isUnsupported(a) {
		s.Skip("the node does not know the operation: a lock is released before the next has it")
	}
	s.expect("swap of a free key", a, node.VoteYes)
	if a.Replaced {
		s.Error("swap of a free key says that it has replaced a value")
	}
	s.expectHolder(key, first)

	s.expect("swap of another's key", swap(second, newValue(), long), node.VoteForeign)
	s.expectHolder(key, first)

	s.briefly(func(ttl time.Duration) bool {
		start := time.Now()
		a = swap(second, first, ttl)
		s.expect("swap of the old value", a, node.VoteYes)
		if !a.Replaced {
			s.Error("swap of the old value does not say that it has replaced it")
		}

		released := s.release(key, first)
		if time.Since(start) > almost(ttl) {
			s.expect("swap back to the old value", swap(first, second, long), node.VoteYes)
			return false
		}
		s.expect("release of the old value", released, node.VoteForeign)
		s.expectExpiry(key, start, ttl)
		return true
	})
}

func swapNumbers(s *subject) {
	c := s.counted()
	key, first, second := c.key, newValue(), newValue()
	swap := func(value, old string, fence int64) node.Answer {
		return c.number(swapCommand(key, value, old, long), fence)
	}
	a := swap(first, "none", 1)
	if isUnsupported(a) {
		s.Skip("the node does not know the operation")
	}
	s.expect("swap of a free key", a, node.VoteYes)
	if next := swap(second, first, 1); next.Fence != a.Fence+1 || a.Fence == 0 {
		s.Fatalf("swap gives %d, then %d, want the next", a.Fence, next.Fence)
	}
	c.expectNoNumber("swap of another's key", swap(first, first, a.Fence+1000))
	s.release(key, second)
	c.expectNext("swaps", a.Fence+2)
}
