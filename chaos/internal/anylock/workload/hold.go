package workload

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/wait"
)

// maxValidity caps a validity, because a driver may report "forever" as the largest duration.
const maxValidity = 365 * 24 * time.Hour

// NoValidity is the text of the Failed event for a lock that a library has returned without any validity.
const NoValidity = "the lock was granted with no validity left"

// A hold is a lock that a client has acquired.
//
// For a library, the hold lasts as long as the validity that the library reports. A command reports
// no validity, so the harness pings its job, and the hold ends at the send time of the last
// answered ping. The job was therefore running during the whole hold, even if it was killed or its
// replies were delayed.
type hold struct {
	*client
	lock  driver.Lock
	job   *job          // the same value as lock if it belongs to a command, or else nil
	event history.Event // a template with the fields that all events of the hold share

	since     time.Duration
	confirmed time.Duration // the start of the last successful check
	lost      bool
}

// granted starts a hold. A lock that has no validity left is not a grant: granted releases it and
// returns nil.
func (c *client) granted(lock driver.Lock, call int, asked time.Duration) *hold {
	h := &hold{client: c, lock: lock, since: c.Log.Now()}
	h.event = history.Event{Client: c.number, Name: plan.NameOf(1), Call: call, Token: "#" + strconv.Itoa(call)}
	if fencer, ok := lock.(driver.Fencer); ok {
		h.event.Fence = fencer.Fence()
	}
	if h.job, _ = lock.(*job); h.job == nil && !h.isGrantedInTime(asked) {
		c.record(history.Event{Kind: history.Failed, Call: call, Class: errorClass, Text: NoValidity})
		h.release()
		return nil
	}
	c.ranJob.Store(h.job != nil)
	h.check()
	return h
}

// isGrantedInTime reports whether a library's lock, which was requested at the given time, has validity left.
func (h *hold) isGrantedInTime(asked time.Duration) bool {
	if h.lock.Remaining() > 0 {
		return true
	}
	// An assumed validity is only a lower bound, so it must not make a slow lock look unavailable.
	return h.assumesValidity.Load() && h.since-asked < h.ttl
}

func (h *hold) eventOf(kind history.Kind) history.Event {
	e := h.event
	e.Kind = kind
	return e
}

// check reports whether the lock is still valid, and records the validity that a library reports.
// It reads the clock first, so a stall can only shorten the recorded hold.
func (h *hold) check() (valid bool) {
	asked := h.Log.Now()
	left := min(max(h.lock.Remaining(), 0), maxValidity)
	if left > 0 {
		h.confirmed = asked
	}
	if left%time.Second != 0 {
		h.hasFineValidity.Store(true)
	}
	if h.job == nil && (left > 0 || !h.lost) {
		e := h.eventOf(history.Holds)
		e.Until = asked + left
		if h.record(e); left == 0 {
			h.record(h.eventOf(history.Lost))
		}
	}
	h.lost = left == 0
	return !h.lost
}

// use keeps the lock for the given time, or until it is lost, and releases it.
func (h *hold) use(length time.Duration, extendEarly bool) {
	start := h.Log.Now() // a slow driver takes a while to report the validity of a grant
	h.lastGrant.Store(int64(h.since))
	h.planned.Store(&history.Span{From: start, To: start + length})
	if h.job != nil {
		h.watch(start + length)
	} else {
		h.update(start+length, extendEarly)
	}
	h.planned.Store(nil)
	h.release()
}

// update reads and writes the store until the given time. Like a careful program, it checks the
// lock before each write. A pause takes effect after that check, where no lock can protect the
// write.
func (h *hold) update(end time.Duration, extendEarly bool) {
	for !h.lost {
		write := h.eventOf(history.Write)
		h.unlessCrashed(func() { write.Based = h.store.Access(h.eventOf(history.Read)).Version })
		if wait.For(h.ctx, min(end-h.Log.Now(), h.ttl/4)) != nil || !h.check() {
			return
		}
		h.waitWhilePaused()
		h.unlessCrashed(func() { h.store.Access(write) })
		if h.check() && (extendEarly || h.lock.Remaining() < h.ttl/2) {
			h.keep(end)
			extendEarly = false
		}
		if h.Log.Now() >= end || h.over.Load() {
			return
		}
	}
}

// keep extends the lock. With RetryExtend, it retries until an extension succeeds, the lock is lost,
// or the given time has come.
func (h *hold) keep(end time.Duration) {
	for h.extend() != nil && h.RetryExtend && !h.lost {
		if wait.For(h.ctx, h.ttl/20) != nil || !h.check() || h.Log.Now() >= end {
			return
		}
	}
}

// watch keeps a command's job running until the given time, and throughout a pause.
func (h *hold) watch(end time.Duration) {
	for last := h.lost; !last && wait.For(h.ctx, poll) == nil; {
		last = h.paused() == nil && (h.Log.Now() >= end || h.over.Load())
		last = !h.check() || last
	}
}

// extend extends the lock if the library supports that, and returns the library's error. If the
// extension fails and the lock is lost, the hold ends at the start of the call, because the library
// may have given up the lock at any time during the call.
func (h *hold) extend() error {
	extender, ok := h.lock.(driver.Extender)
	if !ok || h.ctx.Err() != nil {
		return nil
	}
	lost := h.eventOf(history.Lost)
	lost.At = h.Log.Now()
	err := h.call(history.Extended, func(ctx context.Context) error { return extender.Extend(ctx, h.ttl) })
	if err != nil && !h.lost && h.lock.Remaining() <= 0 {
		h.lost = true
		h.Log.Put(lost)
	}
	h.check()
	return err
}

// release releases the lock even if it has expired, as a deferred call in a program would.
func (h *hold) release() {
	if h.ctx.Err() != nil {
		return
	}
	end := h.eventOf(history.Release)
	if h.job == nil {
		h.record(end)
	} else {
		holds := h.eventOf(history.Holds)
		holds.At, holds.Until = h.since, max(h.since, h.confirmed)
		if end.At = holds.Until; h.lost {
			end.Kind = history.Lost
		}
		h.Log.Put(holds)
		h.Log.Put(end)
	}
	_ = h.call(history.Released, h.lock.Release) // errors are expected during faults
}

// call calls the driver with a timeout, and records the result. An unsupported call has no result.
func (h *hold) call(kind history.Kind, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(h.ctx, h.Recovery)
	defer cancel()
	e := h.eventOf(kind)
	e.Called = h.Log.Now()
	err := f(ctx)
	if errors.Is(err, errUnsupported) {
		return nil
	}
	if err != nil {
		e.Class, e.Text = errorClass, h.describe(err)
	}
	h.record(e)
	return err
}
