package redlock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/lock/retry"
	"github.com/quorumlock/redlock/node"
)

// This file applies Options.RetryFor to whole calls. Each try is an ordinary round with its own start
// time, so a retry is as safe as a second call by the user. Package retry repeats acquisitions.

// A repeater retries one call.
type repeater struct {
	budget retry.Budget
	limit  context.Context // ends the retries; the caller's context, or its result from withGrace
	stop   context.Context // ends when a try would fail without asking the nodes
}

// repeat returns the last result of try, which a shutdown must interrupt. key is the key that try
// uses, or "" if each try has another key.
func (c *Client) repeat(ctx context.Context, key string, timeout lease.Timeout, try func() error) error {
	r := repeater{budget: c.scheduler.NewBudget(key, timeout.RetryFor), limit: ctx, stop: c.nodes.Activity.Draining}
	return r.run(ctx, try)
}

// repeatRead is like repeat, for a try that writes nothing.
func (c *Client) repeatRead(ctx context.Context, key string, timeout lease.Timeout, try func() error) error {
	r := repeater{budget: c.scheduler.NewReadBudget(key, timeout.RetryFor), limit: ctx, stop: c.nodes.Activity.Draining}
	return r.run(ctx, try)
}

// repeatUntil is like repeat, for a write that continues during a shutdown. limit is the result of
// withGrace for ctx.
func (c *Client) repeatUntil(ctx, limit context.Context, key string, timeout lease.Timeout, try func() error) error {
	r := repeater{budget: c.scheduler.NewBudget(key, timeout.RetryFor), limit: ctx, stop: c.nodes.Activity.Closed}
	if timeout.IsLong() { // otherwise there is no grace, and limit never ends
		r.limit = limit
	}
	return r.run(ctx, try)
}

// run calls try until a quorum answers or the budget is spent, and returns its last result.
func (r *repeater) run(ctx context.Context, try func() error) error {
	for {
		began := time.Now()
		err := try()
		if err == nil || isRefusal(err) {
			r.budget.Answered()
			return err
		}
		failure := missingQuorum(err)
		if failure == nil || r.limit.Err() != nil {
			return err
		}

		pause, again := r.budget.Failed(r.deadlineAfter(ctx, failure), time.Since(began), failure.nodeErrors())
		if !again {
			return err
		}
		if r.budget.Wait(r.limit, r.stop, pause) {
			continue
		}

		switch {
		case r.stop.Err() != nil:
			return try() // reports the reason
		case r.limit.Err() != nil:
			own := *failure // a copy, because the lock may still refer to failure
			return own.withContext(ctx)
		default:
			return err
		}
	}
}

// deadlineAfter returns the context whose deadline limits the retries after a failed try. That is the
// caller's context, except in the two cases that a grace exists for: ctx has already ended, or a
// connection has died, and its replacement may need more than the caller's time.
func (r *repeater) deadlineAfter(ctx context.Context, failure *QuorumError) context.Context {
	if ctx.Err() != nil || slices.ContainsFunc(failure.Nodes, hasDeadConnection) {
		return r.limit
	}
	return ctx
}

// hasDeadConnection reports whether the node's connection has ended before the reply, or stayed silent.
func hasDeadConnection(n NodeResult) bool {
	return n.Vote == node.VoteUnknown || errors.Is(n.Err, node.ErrTimeout)
}

// isRefusal reports whether err is the answer of a quorum. Its class alone does not show that, because
// the release of an expired lock is ErrLost even in an outage.
func isRefusal(err error) bool {
	var failure *QuorumError
	if errors.Is(err, ErrNoQuorum) || !errors.As(err, &failure) {
		return false
	}

	answers := 0
	for _, n := range failure.Nodes {
		if n.Vote == node.VoteYes || n.Vote.Denies() {
			answers++
		}
	}
	return answers >= failure.Need
}

// missingQuorum returns the QuorumError in err if only a quorum was missing, and otherwise nil.
func missingQuorum(err error) *QuorumError {
	var failure *QuorumError
	if errors.Is(err, ErrNoQuorum) && !errors.Is(err, ErrLost) && errors.As(err, &failure) {
		return failure
	}
	return nil
}

// nodeErrors returns the errors of the nodes that have failed.
func (e *QuorumError) nodeErrors() (errs []error) {
	for _, n := range e.Nodes {
		if n.Err != nil {
			errs = append(errs, n.Err)
		}
	}
	return errs
}
