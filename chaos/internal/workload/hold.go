package workload

import (
	"context"
	"strconv"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/inject"
	"github.com/quorumlock/redlock/chaos/plan"
)

// A hold is a lock that a client has acquired.
type hold struct {
	*client
	lock  driver.Lock
	event history.Event // has the fields that all events of the hold share
	since time.Duration // no later than its first Holds event
	lost  bool
}

// granted records a grant, except that watch records a command's grant later. A lock that has no
// validity left is not a grant: granted releases it and returns nil.
func (c *client) granted(lock driver.Lock, call int) *hold {
	h := &hold{client: c, lock: lock, since: c.Log.Now()}
	h.event = history.Event{Client: c.number, Name: plan.NameOf(1), Call: call, Token: strconv.Itoa(call)}
	if fencer, ok := lock.(driver.Fencer); ok {
		h.event.Fence = fencer.Fence()
	}
	if _, isJob := lock.(*job); isJob {
		return h
	}
	if lock.Remaining() <= 0 {
		c.record(history.Event{Kind: history.Failed, Call: call, Class: errorClass, Text: "the lock was granted with no validity left"})
		h.release()
		return nil
	}
	h.check()
	return h
}

func (h *hold) eventOf(kind history.Kind) history.Event {
	e := h.event
	e.Kind = kind
	return e
}

// check records until when the library claims that the lock is valid, and reports whether it still
// is. It reads the clock first, so a stall can only shorten the recorded hold.
func (h *hold) check() (valid bool) {
	if h.lost {
		return false
	}
	e := h.eventOf(history.Holds)
	e.Until = h.Log.Now()
	left := h.lock.Remaining()
	e.Until += min(max(left, 0), 365*24*time.Hour) // a driver may report "forever" as the largest duration
	h.record(e)
	if h.lost = left <= 0; h.lost {
		h.record(h.eventOf(history.Lost))
	}
	return !h.lost
}

// use keeps the lock for the given time, or until it is lost, and releases it.
func (h *hold) use(length time.Duration, extendEarly bool) {
	h.lastGrant.Store(int64(h.since))
	h.halfTime.Store(int64(h.since + length/2))
	if job, ok := h.lock.(*job); ok {
		h.watch(job, h.since+length)
	} else {
		h.update(h.since+length, extendEarly)
	}
	h.halfTime.Store(0)
	h.release()
}

// update reads and writes the store until the given time. Like a careful program, it checks the
// lock before each write. A pause takes effect after that check, where no lock can protect the write.
func (h *hold) update(end time.Duration, extend bool) {
	extender, canExtend := h.lock.(driver.Extender)
	for h.check() {
		version := h.store.Access(h.eventOf(history.Read)).Version
		if inject.Sleep(h.ctx, min(end-h.Log.Now(), h.ttl/4)) != nil || !h.check() {
			return
		}
		if h.waitWhilePaused(); h.ctx.Err() != nil {
			return
		}
		write := h.eventOf(history.Write)
		write.Based = version
		h.store.Access(write)
		if canExtend && (extend || h.lock.Remaining() < h.ttl/2) {
			h.call(history.Extended, func(ctx context.Context) error { return extender.Extend(ctx, h.ttl) })
			extend = false
		}
		if h.Log.Now() >= end || h.over.Load() {
			return
		}
	}
}

// watch keeps a command's job running until end, and throughout a pause. The recorded hold
// ends when the last answered request was sent. The job was therefore running for the whole hold,
// even if it was killed or its answers were delayed.
func (h *hold) watch(job *job, end time.Duration) {
	holds, release := h.eventOf(history.Holds), h.eventOf(history.Release)
	holds.At, holds.Until = h.since, h.since
	for last := false; !last && inject.Sleep(h.ctx, poll) == nil; {
		last = h.paused() == nil && (h.Log.Now() >= end || h.over.Load())
		asked := h.Log.Now()
		if !job.answers() {
			release.Kind = history.Lost
			break
		}
		holds.Until = asked
	}
	release.At = holds.Until
	h.Log.Put(holds)
	h.Log.Put(release)
}

// release releases the lock even if it has expired, as a deferred call in a program would.
func (h *hold) release() {
	if h.ctx.Err() == nil {
		h.record(h.eventOf(history.Release))
		h.call(history.Released, h.lock.Release)
	}
}

// call calls the driver with a timeout, and records the result.
func (h *hold) call(kind history.Kind, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(h.ctx, h.Recovery)
	defer cancel()
	e := h.eventOf(kind)
	e.Called = h.Log.Now()
	if err := f(ctx); err != nil {
		e.Class, e.Text = errorClass, describe(err)
	}
	h.record(e)
}
