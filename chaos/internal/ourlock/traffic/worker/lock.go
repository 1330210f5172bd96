package worker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
)

// A heldLock is a lock that was granted to the client, with the state needed to record its events.
type heldLock struct {
	lock       *redlock.Lock
	call       int
	until      time.Duration // the latest recorded expiry, in true time
	began      int64         // client's wall-clock time when the winning attempt began
	over       bool          // the lock was lost, or its release has returned
	rejectedBy int64         // the greater fencing token for which the store rejected the lock, or 0
}

// A validity is one reading of a lock's remaining validity.
type validity struct {
	at   time.Duration // true time just before the reading
	took time.Duration // how long the reading took
	left time.Duration // remaining validity on the client's clock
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

// readValidity reads the remaining validity of h together with the true time. If the process is
// preempted between the clock readings, it retries, up to 10 attempts in all.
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

// announceLocked records a Holds event for h, with the expiry computed from the given reading.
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
		// The lock may have expired since the extension. checkLoss records that case.
		if seen := c.readValidity(held); seen.left > 0 {
			c.announce(held, seen)
		}
	case isOver && latest.lock.Err() == nil: // a bug: the extension revived an ended lock, so record it for the checks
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

// announceAll records the current expiry of each lock that the client holds.
func (c *Client) announceAll() {
	c.mu.Lock()
	held := slices.Collect(maps.Values(c.holds))
	c.mu.Unlock()
	slices.SortFunc(held, func(a, b *heldLock) int { return cmp.Compare(a.call, b.call) })
	for _, h := range held {
		c.announce(h, c.readValidity(h))
	}
}

// announce records a Holds event with the expiry of h, if the client still holds h.
func (c *Client) announce(h *heldLock, seen validity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds[h.lock.Token()] == h {
		c.announceLocked(h, seen)
	}
}

// untilOf returns the latest recorded expiry of h.
func (c *Client) untilOf(h *heldLock) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return h.until
}

// markEnded notes that h was lost, released or detached, and must never be valid again.
func (c *Client) markEnded(h *heldLock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.over = true
}

// endHold records an event of the given kind that ends the client's hold of h. It does nothing if
// the hold has already ended.
func (c *Client) endHold(h *heldLock, kind history.Kind) { c.endHoldWith(h, history.Event{Kind: kind}) }

// endHoldWith is like endHold, but records e after setting its Name and Token.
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
