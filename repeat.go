package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/onenode"
	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/internal/wait"
)

// This file applies the rule of package onenode to whole calls. Each try is an ordinary round with its
// own start time, so a retry is as safe as a second call by the user. Package retry repeats
// acquisitions.

// repeat returns the result of try. Under the rule, it calls try again after a brief failure, unless
// ctx ends first.
func repeat(ctx context.Context, timeout lease.Timeout, try func() error) error {
	return repeatUntil(ctx, ctx, timeout, try)
}

// repeatUntil is like repeat, but continues until limit ends, which is ctx or its result from withGrace.
func repeatUntil(ctx, limit context.Context, timeout lease.Timeout, try func() error) error {
	if !timeout.OneNodeRule() {
		return try()
	}
	for repeats := 0; ; repeats++ {
		began := time.Now()
		err := try()
		failure := briefFailure(err)
		if failure == nil || repeats == onenode.Repeats {
			return err
		}

		_ = wait.For(limit, onenode.Interval-time.Since(began))
		if limit.Err() != nil {
			own := *failure // a copy, because the lock may still refer to failure
			return own.withContext(ctx)
		}
	}
}

// briefFailure returns the QuorumError in err if another try may soon succeed, and otherwise nil.
func briefFailure(err error) *QuorumError {
	if !errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrLost) {
		return nil
	}
	var failure *QuorumError
	if errors.As(err, &failure) && len(failure.Nodes) == 1 && redisnode.IsBrief(failure.Nodes[0].Err) {
		return failure
	}
	return nil
}

// withGrace returns the context that limits the wait for a command that is sent even if ctx has ended.
// Under the rule, it ends grace after ctx. Otherwise the node timeout is the limit.
func withGrace(ctx context.Context, timeout lease.Timeout, grace time.Duration) (context.Context, context.CancelFunc) {
	switch {
	case ctx.Done() == nil:
		return ctx, func() {}
	case !timeout.OneNodeRule():
		return context.WithoutCancel(ctx), func() {}
	}

	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = wait.For(extended, grace)
		cancel()
	})
	return extended, func() {
		stop()
		cancel()
	}
}
