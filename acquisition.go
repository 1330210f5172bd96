package redlock

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/retry"
)

// The values of QuorumError.Op for calls that return a lock.
const (
	opAcquire = "acquire"
	opResume  = "resume"
)

// An acquisition is the state of one call for one lock name. Its run method is in redlock.go.
type acquisition struct {
	client *Client
	op     string
	caller context.Context
	ctx    context.Context    // caller, limited by WaitLimit
	cancel context.CancelFunc // of ctx, or nil
	name   string
	opts   *Options
	terms  lease.Terms

	id      uint64 // see AcquireStartInfo.Call
	retry   *retry.Loop
	earlier *retry.Failure // of the previous loop for this name, or nil

	onJobDelay func(token string, info DelayedInfo) // see callMode

	// These fields are for the names of a set; see part.acquire.
	onDelay func(abort context.CancelCauseFunc) // called when the loss guard delays an attempt
	dropped bool                                // the set has aborted that delay
}

// A callMode tells the variants of Acquire apart.
type callMode struct {
	wait bool // the call waits if the lock is held
	do   bool // the call runs a function and releases the lock itself

	// onJobDelay is set for a scheduled job, whose delay WaitLimit does not end. It is called with
	// the attempt's token whenever Trace.Delayed would be.
	onJobDelay func(token string, info DelayedInfo)
}

// calls numbers the acquisitions of all clients, because clients may share a Trace.
var calls atomic.Uint64

func (c *Client) acquire(ctx context.Context, name string, ttl time.Duration, call []CallOption, mode callMode) (*Lock, error) {
	a, err := c.beginAcquisition(ctx, opAcquire, name, ttl, call)
	if err != nil {
		return nil, err
	}
	defer a.end()
	a.onJobDelay = mode.onJobDelay
	lock, err := a.runWith(a.opts.retryPolicy(mode.wait))
	if mode.do {
		return lock, err
	}
	return a.deliver(lock, err)
}

// deliver returns the result of an acquisition to its caller, unless a shutdown has begun.
func (a *acquisition) deliver(lock *Lock, err error) (*Lock, error) {
	if err != nil || a.client.deliver(lock) {
		return lock, err
	}
	_ = lock.abandon(a.caller) // the trace reports a failure
	return nil, closedError(a.op, a.name)
}

// deliver makes the caller responsible for all of locks. It returns false, and changes nothing,
// if the client is shutting down. Each lock that Shutdown finds is therefore either delivered, or
// will be released by the call that acquired it.
func (c *Client) deliver(locks ...*Lock) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes.Activity.IsDraining() {
		return false
	}
	for _, l := range locks {
		l.delivered = true
	}
	return true
}

// beginAcquisition checks the arguments and starts the wait limit. If it succeeds, Shutdown
// waits until the caller calls end.
func (c *Client) beginAcquisition(ctx context.Context, op, name string, ttl time.Duration, call []CallOption) (acquisition, error) {
	a, err := c.newAcquisition(ctx, op, name, ttl, call)
	switch {
	case err != nil:
		return a, err
	case !c.nodes.Activity.TryEnter():
		return a, closedError(op, name)
	case ctx.Err() != nil:
		c.nodes.Activity.Leave()
		return a, a.newError().withContext(ctx)
	case a.opts.WaitLimit > 0:
		a.ctx, a.cancel = context.WithTimeout(ctx, a.opts.WaitLimit)
	}
	return a, nil
}

func (c *Client) newAcquisition(ctx context.Context, op, name string, ttl time.Duration, call []CallOption) (acquisition, error) {
	if err := c.checkName(name); err != nil {
		return acquisition{}, err
	}
	opts, err := c.opts.with(call)
	if err != nil {
		return acquisition{}, err
	}
	if err := opts.checkLossGuard(len(c.nodes.Members)); err != nil {
		return acquisition{}, err
	}
	terms, err := opts.terms(ttl)
	if err != nil {
		return acquisition{}, err
	}
	a := acquisition{client: c, op: op, caller: ctx, ctx: ctx, name: name, opts: opts, terms: terms}
	return a, c.checkNotHeld(ctx, name)
}

func (a *acquisition) end() {
	if a.cancel != nil {
		a.cancel()
	}
	a.client.nodes.Activity.Leave()
}

// runWith makes the attempts that policy allows, and reports them to the trace.
func (a *acquisition) runWith(policy retry.Policy) (*Lock, error) {
	if a.retry != nil {
		a.earlier, _ = a.retry.Result()
	}
	a.id, a.dropped = calls.Add(1), false
	a.retry = retry.NewLoop(a.ctx, a.client.scheduler, a.id, a.keySpec(), policy)
	return a.traced(a.run)
}

func (a *acquisition) keySpec() lockkey.Spec {
	return lockkey.Spec{
		Env: &a.client.keys, Context: a.caller, Name: a.name, Key: a.opts.key(a.name),
		Owner: a.opts.Owner, Terms: a.terms, NodeTimeout: a.opts.NodeTimeout, LossWindow: a.opts.guardWindow(a.opts.LossGuard),
	}
}

func (a *acquisition) newError() *QuorumError {
	return &QuorumError{Op: a.op, Name: a.name, Need: a.client.nodes.Quorum}
}

// failure returns the error of a loop that has ended without a lock.
func (a *acquisition) failure() error {
	if a.dropped { // the trace must not report an outage
		err := a.newError()
		err.cause = []error{context.Canceled, errDropped}
		return err
	}
	f, interrupted := a.retry.Result()
	if f.Class == retry.Undecided && a.earlier != nil {
		f = a.earlier
	}
	err := acquireError(a.name, a.client.nodes.Quorum, f)
	if interrupted {
		return a.interrupted(err)
	}
	return err
}

// interrupted adds to err whether the caller's context, a shutdown or the wait limit has
// ended the acquisition.
func (a *acquisition) interrupted(err *QuorumError) error {
	switch {
	case a.caller.Err() != nil:
		return err.withContext(a.caller)
	case a.client.nodes.Activity.IsDraining():
		return fmt.Errorf("redlock: %s %s: interrupted by shutdown: %w", a.op, quote.Name(a.name), ErrClosed)
	default:
		return err.withLimit(a.opts.WaitLimit)
	}
}

func closedError(op, name string) error {
	return fmt.Errorf("redlock: %s %s: %w", op, quote.Name(name), ErrClosed)
}
