package work

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
)

// A heldLock is a lock that its client believes to hold.
type heldLock struct {
	lock       *redlock.Lock
	call       int
	until      time.Duration // true time
	began      int64         // the client's time of day when the attempt did that got it
	over       bool          // it was lost, or its release has returned
	rejectedBy int64         // the greater fence for which the store has refused it; 0: it has not
}

// A look is what a client's look at its lock has shown.
type validity struct {
	at   time.Duration // true time, no later than the look
	took time.Duration // until after the look
	left time.Duration // how long the lock is still valid, as its client sees it
}

// granted records a lock that was acquired.
func (c *Client) granted(lock *redlock.Lock, call int) *heldLock {
	h := &heldLock{lock: lock, call: call}
	seen := c.readValidity(h)
	c.mu.Lock()
	defer c.mu.Unlock()
	h.began = c.began[lock.Token()]
	delete(c.began, lock.Token())
	c.holds[lock.Token()], c.latest[lock.Name()] = h, h
	c.announceLocked(h, seen)
	c.run.Progress.Granted(lock.Name(), int(c.run.Attempts.Load()))
	return h
}

// look looks at how long h is still valid. The process may be stopped between two readings
// of a clock; then it looks again, unless that happens all the time.
func (c *Client) readValidity(h *heldLock) (l validity) {
	const quick = time.Millisecond
	for range 10 {
		l.at = c.run.Log.Now()
		l.left = h.lock.Remaining()
		if l.took = c.run.Log.Now() - l.at; l.took < quick {
			break
		}
	}
	return l
}

// announceLocked records until when the client believes in h, as it has seen.
func (c *Client) announceLocked(h *heldLock, seen validity) {
	h.until = c.deadlineOf(seen)
	c.recordLocked(history.Event{
		Kind: history.Holds, Name: h.lock.Name(), Token: h.lock.Token(), Call: h.call, Until: h.until, Within: seen.took,
		Fence: h.lock.Fence(), Wall: h.began,
	})
}

// extended implements Trace.Extended.
func (c *Client) extended(_ context.Context, i redlock.ExtendedInfo) {
	if i.Automatic {
		class, _ := classOf(i.Err)
		c.record(history.Event{
			Kind: history.Extended, Name: i.Name, Token: i.Token, Auto: true, Called: c.run.Log.Now() - i.Elapsed, Class: class,
		})
	}
	c.mu.Lock()
	held, latest := c.holds[i.Token], c.latest[i.Name]
	isOver := held == nil && latest != nil && latest.over && latest.lock.Token() == i.Token
	c.mu.Unlock()
	switch {
	case i.Err != nil:
		if held != nil {
			c.announceIfLater(held)
		}
	case held != nil:
		// It may have less time left by now. If it has none, its loss will say so.
		if seen := c.readValidity(held); seen.left > 0 {
			c.announce(held, seen)
		}
	case isOver && latest.lock.Err() == nil: // it is held again, which must not be
		seen := c.readValidity(latest)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.announceLocked(latest, seen)
	}
}

// announceIfLater records the deadline of h if it is later than the recorded one. A failed
// extension must not move the deadline, so the checks have to see it if one does.
func (c *Client) announceIfLater(h *heldLock) {
	seen := c.readValidity(h)
	if seen.left > 0 && c.deadlineOf(seen) > c.untilOf(h)+time.Millisecond {
		c.announce(h, seen)
	}
}

// deadlineOf converts the remaining validity to a deadline in true time.
func (c *Client) deadlineOf(seen validity) time.Duration {
	return seen.at + time.Duration(float64(seen.left)/c.run.Cluster.ClientRate(c.number))
}

// announceAll records again until when the client believes in each lock that it holds.
func (c *Client) announceAll() {
	c.mu.Lock()
	held := slices.Collect(maps.Values(c.holds))
	c.mu.Unlock()
	slices.SortFunc(held, func(a, b *heldLock) int { return cmp.Compare(a.call, b.call) })
	for _, h := range held {
		c.announce(h, c.readValidity(h))
	}
}

// announce records again until when the client believes in h, if it still does.
func (c *Client) announce(h *heldLock, seen validity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds[h.lock.Token()] == h {
		c.announceLocked(h, seen)
	}
}

// untilOf returns the end of h as it was last announced.
func (c *Client) untilOf(h *heldLock) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return h.until
}

// markEnded notes that h must never be held again.
func (c *Client) markEnded(h *heldLock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.over = true
}

// endHold records that the client does not believe in h any more.
func (c *Client) endHold(h *heldLock, kind history.Kind) { c.endHoldWith(h, history.Event{Kind: kind}) }

// endHoldWith is like endHold, but completes and records e.
func (c *Client) endHoldWith(h *heldLock, e history.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	token := h.lock.Token()
	if c.holds[token] != h {
		return
	}
	delete(c.holds, token)
	e.Name, e.Token = h.lock.Name(), token
	c.recordLocked(e)
}
