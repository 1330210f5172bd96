package redlock

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/node"
)

// TryAcquire tries to acquire the lock called name for ttl, and does not wait
// for a holder. It returns a held lock, or nil and an error that wraps
//   - ErrHeld if another token holds a quorum, or could hold one together with
//     silent nodes and stays for NodeTimeout: Holder of the *QuorumError tells
//     whose;
//   - ErrSplit if contenders split the nodes among them 8 times in a row, and nobody
//     got a quorum;
//   - ErrNoQuorum if so many nodes failed or were late that no quorum is left,
//     together with ErrOverloaded if the client itself was too slow;
//   - ErrInvalid if name has not 1 to MaxName bytes, or ttl is under 1 ms, over
//     MaxTTL, or not more than drift plus StopMargin; nothing was sent;
//   - ErrClosed after Close or Shutdown, or if they break it off;
//   - the context's error and cause if ctx ended first.
//
// ttl is sent in whole milliseconds, rounded down. After a failure no node
// keeps a key of the attempt for long: what was sent is undone on every node,
// if need be after the return, until that is certain; a SET that the network
// delivers after all of that lives for ttl.
//
// Each node has NodeTimeout to answer. If contenders block each other so that
// nobody holds the lock, TryAcquire settles that with up to 8 rounds, so that one
// of them gets it. The random waits between them start below 2 ms, or twice the
// round trip if that is more, and double, up to RetryMax.
//
// An acquisition that finds fewer nodes connected than a quorum, such as the first
// of a client or one after an outage, first waits until a quorum is, at most
// ConnectTimeout. Options.WaitLimit bounds all of it.
//
// A token on a quorum of nodes may be that of an attempt which is about to fail, of a
// client that is far away or was cancelled: then TryAcquire returns ErrHeld although
// nobody gets the lock. Acquire with [SkipHeld] looks again. If a release of this client has
// just given the lock to another one that waited, TryAcquire first waits for RetryMin.
func (c *Client) TryAcquire(ctx context.Context, name string, ttl time.Duration, call ...CallOption) (*Lock, error) {
	a, err := c.begin(ctx, name, ttl, call)
	if err != nil {
		return nil, err
	}
	defer a.leave()
	if wait := c.fleet.lines.lastPassed(c.opts.key(name)) + a.opts.RetryMin - c.fleet.now(); wait > 0 {
		if err := a.sleep(a.ctx, wait); err != nil {
			return nil, a.failed(a.interrupted())
		}
	}
	lock, failure := a.settle(nil, 0)
	if failure != nil {
		return nil, a.failed(failure.err)
	}
	return a.acquired(lock), nil
}

// Acquire waits until it has the lock, or ctx ends. Callers that wait for the same lock get
// it in the order in which they came, as far as the nodes can be asked: those of one client
// after each other, up to eight in a row, and clients by a queue that one of the nodes keeps.
//
// With Options.Polling, SkipHeld or Attempts, and where no node can queue, Acquire tries as
// TryAcquire does until it has the lock, ctx ends, or Options.Attempts are used up. Between
// two attempts it waits a random time in [RetryMin, window], where window doubles from 2 *
// RetryMin to RetryMax. It is RetryMax at once when timeouts have left no quorum twice in a
// row: the nodes may be overloaded, if only by the contenders. The waits that settle a split
// go on from where those of the attempt before ended.
//
// Errors that waiting cannot cure end it early: invalid arguments, and replies
// such as NOPERM or WRONGPASS from so many nodes that no quorum is left. If ctx
// ends first, the error wraps its error and cause, and the class of the last
// attempt that was decided.
//
// ctx bounds the wait, and so does Options.WaitLimit; neither bounds the lock's life: a
// lock that was acquired lives on. Acquire returns at most NodeTimeout after ctx or the
// limit ended. After the limit the error is the last attempt's, or ErrNoQuorum if none
// was decided. A caller that was behind others of this client is told what they met. If that
// is a holder from before its own call, or one of them has the lock, the error wraps ErrHeld
// and names nobody.
//
// A ctx that descends from one of Lock.Context, or of a function of Do, for a held lock
// of this name and client is refused with ErrInvalid.
func (c *Client) Acquire(ctx context.Context, name string, ttl time.Duration, call ...CallOption) (*Lock, error) {
	a, err := c.begin(ctx, name, ttl, call)
	if err != nil {
		return nil, err
	}
	defer a.leave()
	lock, err := a.await()
	if err != nil {
		a.turn.end()
		return nil, a.failed(err)
	}
	return a.acquired(lock), nil
}

// await is Acquire for checked arguments.
func (q *acquisition) await() (*Lock, error) {
	if q.opts.Polling || q.opts.SkipHeld || q.opts.Attempts > 0 {
		return q.repeat(nil)
	}
	if err := q.takeTurn(); err != nil {
		return nil, err
	}
	first := q.turn.begun
	if first == nil && q.turn.wanted {
		var err error
		if first, err = q.queue(false); err != nil {
			return nil, err
		}
	}
	return q.repeat(first)
}

// takeTurn waits until no other caller of this client is before this one.
func (q *acquisition) takeTurn() error {
	f := q.client.fleet
	turn, w := f.lines.enter(q)
	if turn != nil {
		q.turn = turn
		return nil
	}
	select {
	case q.turn = <-w.ready:
		return nil
	case <-q.ctx.Done():
	case <-f.drainCtx.Done():
	}
	q.last = f.lines.lastOf(w)
	if !f.lines.leave(w) {
		q.turn = <-w.ready
		if begun := q.turn.begun; begun != nil {
			begun.claim.undo(false)
		}
	}
	return q.interrupted()
}

// repeat makes attempts until one succeeds, or trying again cannot help. first is the first
// of them, if it has begun.
func (q *acquisition) repeat(first *attempt) (*Lock, error) {
	window := min(2*q.opts.RetryMin, q.opts.RetryMax)
	var met sighting
	splits, timedOut := 0, false
	for n := 1; ; n++ {
		lock, failure := q.settle(first, splits)
		if failure == nil {
			return lock, nil
		}
		if q.ctx.Err() != nil {
			return nil, q.ended()
		}
		skip := q.opts.SkipHeld && failure.met.found.known
		stays := skip && failure.met.stayed(&met, q)
		if failure.final || stays || n == q.opts.Attempts {
			return nil, failure.err
		}
		if timedOut && failure.timedOut {
			window = q.opts.RetryMax
		}
		splits, timedOut = failure.splits, failure.timedOut
		var err error
		if first, err = q.queueAgain(first, failure); err != nil {
			return nil, err
		}
		if first != nil {
			continue
		}
		wait := q.opts.RetryMin + failure.claim.random(window-q.opts.RetryMin+1)
		if skip { // to see whether it stays
			wait = q.opts.NodeTimeout + failure.claim.random(q.opts.NodeTimeout/2+1)
		}
		if err := q.pause(wait); err != nil {
			return nil, q.interrupted()
		}
		window = min(2*window, q.opts.RetryMax)
	}
}

// An acquisition is one call of TryAcquire or Acquire.
type acquisition struct {
	client *Client
	ctx    context.Context // the caller's, and the wait limit
	caller context.Context
	name   string
	call   uint64   // see AcquireStartInfo
	opts   *Options // the client's, or those of the call
	lease  lease
	cancel context.CancelFunc // of ctx; nil: there is no wait limit
	start  time.Time          // for Trace; zero if nobody is told
	turn   *turn              // among the callers of this client; nil: it asks the nodes whoever waits
	last   *QuorumError       // what it failed with the last time; nil: nothing was decided

	kept     *attempt     // its undo has given the lock to nobody who waits, for the sake of the next; nil: none
	passedBy foreignValue // who got the lock instead the last time that it had its turn
	passes   int          // how often in a row

	watch queueWatch

	throttled bool // it has waited for a slot; see admission.go
}

// calls counts the acquisitions of all clients, which may share a Trace.
var calls atomic.Uint64

// begin checks the arguments of an acquisition. The caller must call leave.
func (c *Client) begin(ctx context.Context, name string, ttl time.Duration, call []CallOption) (*acquisition, error) {
	if !c.valid() {
		return nil, invalidClient()
	}
	if err := c.opts.checkName(name); err != nil {
		return nil, err
	}
	opts, err := c.opts.with(call)
	if err != nil {
		return nil, err
	}
	l, err := opts.lease(ttl)
	if err != nil {
		return nil, err
	}
	if err := c.checkHolds(ctx, name); err != nil {
		return nil, err
	}
	a := &acquisition{client: c, ctx: ctx, caller: ctx, name: name, call: calls.Add(1), opts: opts, lease: l}
	switch {
	case c.fleet.errIfClosed() != nil:
		return nil, closedError(name)
	case ctx.Err() != nil:
		return nil, a.ended()
	case !c.fleet.enterAcquisition():
		return nil, closedError(name)
	}
	if opts.WaitLimit > 0 {
		a.ctx, a.cancel = context.WithTimeout(ctx, opts.WaitLimit)
	}
	if t := c.fleet.trace; t.AcquireStart != nil {
		t.AcquireStart(ctx, AcquireStartInfo{Name: name, Call: a.call})
	}
	if c.fleet.trace.AcquireDone != nil {
		a.start = time.Now()
	}
	return a, nil
}

// acquired tells Trace of the lock, and returns it.
func (q *acquisition) acquired(l *Lock) *Lock {
	if q.turn != nil {
		q.turn.hold()
	}
	if t := q.client.fleet.trace; t.AcquireDone != nil {
		t.AcquireDone(q.caller, AcquireDoneInfo{LockInfo: l.info(), Call: q.call, Elapsed: time.Since(q.start)})
	}
	l.announce()
	return l
}

// failed tells Trace of the error, and returns it.
func (q *acquisition) failed(err error) error {
	if t := q.client.fleet.trace; t.AcquireDone != nil {
		t.AcquireDone(q.caller, AcquireDoneInfo{LockInfo: LockInfo{Name: q.name}, Call: q.call, Elapsed: time.Since(q.start), Err: err})
	}
	return err
}

// pause waits between two attempts. It is shorter, but not than RetryMin, if another caller comes
// to wait behind this one: what the nodes said before that may be over.
func (q *acquisition) pause(d time.Duration) error {
	q.traceWait(q.ctx, d)
	if err := q.rest(q.ctx, q.opts.RetryMin, nil); err != nil {
		return err
	}
	return q.rest(q.ctx, d-q.opts.RetryMin, q.turn.joined())
}

// sleep waits for d, or returns why it did not.
func (q *acquisition) sleep(ctx context.Context, d time.Duration) error {
	q.traceWait(ctx, d)
	return q.rest(ctx, d, nil)
}

func (q *acquisition) traceWait(ctx context.Context, d time.Duration) {
	if t := q.client.fleet.trace; t.Wait != nil {
		t.Wait(ctx, WaitInfo{Name: q.name, Call: q.call, Duration: d})
	}
}

// rest waits for d, or until woken says so.
func (q *acquisition) rest(ctx context.Context, d time.Duration, woken <-chan struct{}) error {
	f := q.client.fleet
	over := make(chan struct{})
	timer := f.clock.AfterFunc(d, func() { close(over) })
	defer timer.Stop()
	select {
	case <-over:
		return nil
	case <-woken:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-f.drainCtx.Done():
		return f.errIfClosed()
	}
}

func (q *acquisition) leave() {
	if q.cancel != nil {
		q.cancel()
	}
	if q.kept != nil { // there was no next
		q.kept.claim.passOn(q.kept.head.lead)
	}
	q.client.fleet.leave()
}

// ended returns the error of an acquisition whose caller's context has ended, or whose
// wait limit is over.
func (q *acquisition) ended() error {
	last := q.last
	if last == nil {
		last = &QuorumError{Op: node.OpAcquire.String(), Name: q.name, Need: q.client.fleet.quorum, delayed: q.isOverloaded()}
	}
	if q.caller.Err() == nil {
		return last.withLimit(q.opts.WaitLimit)
	}
	return last.withContext(q.caller)
}

// decided takes note of why the caller, and those behind it, do not have the lock yet, for all that
// nodes said that were asked at that time or later.
func (q *acquisition) decided(e *QuorumError, asked time.Duration) {
	q.last = e
	if q.turn != nil {
		q.turn.note(e, asked)
	}
}

// interrupted returns the error of an acquisition that its context or the client's end broke off.
func (q *acquisition) interrupted() error {
	if q.ctx.Err() != nil && (q.caller.Err() != nil || q.client.fleet.errIfClosed() == nil) {
		return q.ended()
	}
	return brokenOffError(q.name)
}

// closedError is the error of an acquisition of a client that is closed or shutting down.
func closedError(name string) error {
	return fmt.Errorf("redlock: acquire %s: %w", quoteName(name), ErrClosed)
}

// brokenOffError is the error of an acquisition that the end of the client broke off.
func brokenOffError(name string) error {
	return fmt.Errorf("redlock: acquire %s: broken off, and what was sent is being undone: %w", quoteName(name), ErrClosed)
}
