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
	"github.com/quorumlock/redlock/node"
)

// TryAcquire acquires the named lock for ttl, without waiting for a current holder.
//
// It returns an error that wraps [ErrHeld] if another owner has the lock, and [ErrNoQuorum]
// if too many nodes failed. If simultaneous callers split the nodes, it retries up to eight
// times before it returns [ErrSplit]. The error may also wrap [ErrInvalid], [ErrClosed], or
// the error and cause of ctx. A failed call deletes its keys, in the background if necessary.
//
// ttl is rounded down to milliseconds, and must exceed the drift plus [Options].StopMargin.
// If no quorum is connected, TryAcquire first waits for one, for at most ConnectTimeout.
//
// ErrHeld can be caused by another caller's attempt that is about to fail. If one of several
// callers must get the lock, use [Client.Acquire] with [SkipHeld].
func (c *Client) TryAcquire(ctx context.Context, name string, ttl time.Duration, call ...CallOption) (*Lock, error) {
	return c.acquire(ctx, name, ttl, call, false)
}

// Acquire acquires the named lock for ttl, and waits if it is held or no quorum is available.
//
// Waiters normally get the lock in arrival order. With [Options].Polling, SkipHeld or
// Attempts, or if no node can keep a queue, they retry with backoff and jitter instead.
//
// ctx and Options.WaitLimit limit the wait, but not the life of the lock. When either ends,
// the error wraps the class of the last failure, such as [ErrHeld]. If ctx ended, it also
// wraps the error and cause of ctx. Errors that waiting cannot fix, such as a wrong password
// on a majority of nodes, are returned at once. See [Client.TryAcquire] for ttl.
//
// Locks are not reentrant. If ctx descends from the context of a lock of the same name that
// this client holds, Acquire returns [ErrInvalid].
func (c *Client) Acquire(ctx context.Context, name string, ttl time.Duration, call ...CallOption) (*Lock, error) {
	return c.acquire(ctx, name, ttl, call, true)
}

// An acquisition is one call of TryAcquire or Acquire.
type acquisition struct {
	client *Client
	caller context.Context
	ctx    context.Context // caller, limited by WaitLimit
	name   string
	opts   *Options
	terms  lease.Terms
	retry  *retry.Loop
}

// run is the Redlock algorithm: https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/.
func (a *acquisition) run() (*Lock, error) {
	for {
		key, ok := a.retry.Next() // connect, queue or back off
		if !ok {
			return nil, a.failure()
		}

		// 1. Record the start time.
		start := key.Start()

		// 2. Set the key on all nodes in parallel, with a short timeout for each.
		votes := key.Set(a.ctx)

		// 3. Require a quorum, and time to spare: validity = TTL - elapsed - drift.
		now := a.client.nodes.Now()
		validity, err := Validity(a.terms.TTL, now-start, *a.opts.Drift)
		if votes.Won && err == nil && validity > a.terms.Margin {
			// 4. Hold the lock for the remaining validity.
			state := lease.New(a.terms, now, validity)
			if lock, ok := a.client.newLock(key, state, a.opts, a.retry.Place()); ok {
				a.retry.Acquired(now - start)
				return lock, nil
			}
		}

		// 5. Otherwise delete the key on every node, even those that did not answer.
		a.retry.Failed(key.Rollback(a.ctx, votes), start, now-start)
	}
}

// calls numbers the acquisitions of all clients, because clients may share a Trace.
var calls atomic.Uint64

// acquire checks the arguments, runs the acquisition and reports it to the trace.
func (c *Client) acquire(ctx context.Context, name string, ttl time.Duration, call []CallOption, wait bool) (*Lock, error) {
	a, err := c.newAcquisition(ctx, name, ttl, call)
	if err != nil {
		return nil, err
	}
	if !c.nodes.Activity.TryEnter() {
		return nil, acquireClosedError(name)
	}
	defer c.nodes.Activity.Leave()
	if ctx.Err() != nil {
		return nil, c.newError(node.OpAcquire, name).withContext(ctx)
	}
	if a.opts.WaitLimit > 0 {
		var cancel context.CancelFunc
		a.ctx, cancel = context.WithTimeout(ctx, a.opts.WaitLimit)
		defer cancel()
	}
	id := calls.Add(1)
	a.retry = retry.NewLoop(a.ctx, c.scheduler, id, a.keySpec(), a.opts.retryPolicy(wait))
	return a.tracedRun(id)
}

func (c *Client) newAcquisition(ctx context.Context, name string, ttl time.Duration, call []CallOption) (acquisition, error) {
	if err := c.checkName(name); err != nil {
		return acquisition{}, err
	}
	opts, err := c.opts.with(call)
	if err != nil {
		return acquisition{}, err
	}
	terms, err := opts.terms(ttl)
	if err != nil {
		return acquisition{}, err
	}
	a := acquisition{client: c, caller: ctx, ctx: ctx, name: name, opts: opts, terms: terms}
	return a, c.checkNotHeld(ctx, name)
}

func (a *acquisition) keySpec() lockkey.Spec {
	return lockkey.Spec{
		Env: &a.client.keys, Context: a.caller, Name: a.name, Key: a.opts.key(a.name),
		Owner: a.opts.Owner, Terms: a.terms, NodeTimeout: a.opts.NodeTimeout,
	}
}

// failure returns the error of an acquisition that has ended without a lock.
func (a *acquisition) failure() error {
	f, interrupted := a.retry.Result()
	err := acquireError(a.name, a.client.nodes.Quorum, f)
	switch {
	case !interrupted:
		return err
	case a.caller.Err() != nil:
		return err.withContext(a.caller)
	case a.client.nodes.Activity.IsDraining():
		return fmt.Errorf("redlock: acquire %s: interrupted by shutdown: %w", quote.Name(a.name), ErrClosed)
	default:
		return err.withLimit(a.opts.WaitLimit)
	}
}

func acquireClosedError(name string) error {
	return fmt.Errorf("redlock: acquire %s: %w", quote.Name(name), ErrClosed)
}
