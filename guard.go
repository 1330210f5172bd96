package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

// This file connects Options.RestartGuard and Options.LossGuard to package lockkey, which
// implements them.

// guardWindow returns the time after which every lock has expired, given the longest TTL. It
// returns 0 if the guard is disabled.
func (o *Options) guardWindow(guard time.Duration) time.Duration {
	if guard == 0 {
		return 0
	}
	drift, _ := o.Drift.For(guard) // Options.check has ruled out an error
	return guard + min(drift, MaxTTL)
}

// reportUptimes prepares the nodes for the restart guard.
func reportUptimes(nodes []node.Node) error {
	for _, n := range nodes {
		reporter, ok := n.(node.UptimeReporter)
		if !ok {
			return fmt.Errorf("redlock: %w: node %s does not implement node.UptimeReporter, which Options.RestartGuard needs", ErrInvalid, n)
		}
		reporter.ReportUptime()
	}
	return nil
}

// checkLossGuard returns an error if there are too few nodes for the loss guard.
func (o *Options) checkLossGuard(nodes int) error {
	if o.LossGuard > 0 && nodes == 1 {
		return invalidOption("LossGuard", o.LossGuard, "0 with one node, because no other node can make up for its loss")
	}
	return nil
}

// delay holds back an attempt that has won with a bare quorum, until it is safe or ctx ends. Its
// results replace votes and start.
func (a *acquisition) delay(ctx context.Context, key *lockkey.Key, votes lockkey.Result, start time.Duration) (lockkey.Result, time.Duration) {
	spec, loop, id, hook, jobHook := a.keySpec(), a.retry, a.id, a.opts.Trace.Delayed, a.onJobDelay // capturing a would move it to the heap
	delay := lockkey.Delay{Spec: &spec, Key: key, Polling: a.opts.Polling}
	delay.Stalled = func(left time.Duration, replies nodeset.Partial) {
		if loop != nil { // Resume has no loop
			loop.Delayed(replies)
		}
		missing := slices.DeleteFunc(nodeResults(replies), func(r NodeResult) bool { return r.Vote == node.VoteYes })
		info := DelayedInfo{Name: spec.Name, Call: id, Duration: left, Missing: missing}
		if hook != nil {
			hook(spec.Context, info)
		}
		if jobHook != nil {
			jobHook(key.Value().Token(), info)
		}
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if a.onDelay != nil {
		a.onDelay(abort)
	}
	votes, start = delay.Run(ctx, votes, start)
	a.dropped = errors.Is(votes.Err, errDropped)
	return votes, start
}

// guard applies the loss guard to an attempt of run. It returns the attempt's final votes and
// start, and the options for its lock.
func (a *acquisition) guard(key *lockkey.Key, votes lockkey.Result, start time.Duration) (lockkey.Result, time.Duration, *Options) {
	if !votes.IsBare() {
		return votes, start, a.opts
	}
	a.retry.FreeSlot()
	if !a.opts.SkipHeld && a.onJobDelay == nil {
		votes, start = a.delay(a.ctx, key, votes, start)
		return votes, start, a.opts
	}

	// Other callers may be skipping the job, so WaitLimit must not stop this one. Nor may the
	// delay push the end of MinHold into the job's next period.
	opts, won := *a.opts, a.client.nodes.Now()
	votes, start = a.delay(a.caller, key, votes, start)
	if a.ctx.Err() != nil {
		a.retry.StopRetrying()
	}
	opts.MinHold = max(won+opts.MinHold-a.client.nodes.Now(), 0)
	return votes, start, &opts
}
