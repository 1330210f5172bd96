package jobrun

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/period"
	"github.com/quorumlock/redlock/internal/record"
	"github.com/quorumlock/redlock/internal/wait"
)

// awaitDue waits until the wall clock shows due. The next steps report a cancellation or a shutdown.
func (c *Call) awaitDue(ctx context.Context, due time.Time) {
	ctx, cancel := c.client.UntilShutdown(ctx)
	defer cancel()
	defer c.exclude(time.Now())
	for time.Now().Before(due) && wait.For(ctx, time.Until(due)) == nil {
		c.outage = nil // it may be over
	}
}

// peek reads the record within the wait limit, and leaves time for an attempt.
func (r *run) peek(ctx context.Context, limit time.Duration) {
	if limit > 0 && limit != Forever {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, max(r.left(limit)-r.grace(), r.grace()))
		defer cancel()
	}
	_ = r.read(ctx) // the caller has r.readErr
}

// acquire waits for the lock until the wait limit, and then calls decide. If the lock is lost before
// the job starts, acquire goes on waiting.
func (r *run) acquire(ctx context.Context, limit time.Duration, skipHeld bool) error {
	for {
		lost, err := r.acquireOnce(ctx, limit, skipHeld)
		if r.Ran || r.Record != "" {
			return nil
		}
		if lost && r.left(limit) > 0 {
			continue
		}
		if IsHeld(err) { // the holder may have taken over from a host that has finished the job
			r.peek(ctx, limit)
		}
		return r.forWholeCall(err, limit)
	}
}

// forWholeCall restates the error of an acquisition that had only a part of the wait limit.
func (r *run) forWholeCall(err error, limit time.Duration) error {
	var failure, read *redlock.QuorumError
	if !errors.As(err, &failure) || failure.WaitLimit == 0 {
		return err
	}
	whole := *failure // the trace may have kept failure
	whole.WaitLimit = limit
	if whole.Connecting > 0 && errors.As(r.readErr, &read) {
		whole.Connecting = max(whole.Connecting, read.Connecting)
	}
	return &whole
}

// acquireOnce makes one call of Do. lost means that it acquired the lock and lost it again.
func (r *run) acquireOnce(ctx context.Context, limit time.Duration, skipHeld bool) (lost bool, err error) {
	waits, within := r.nextWait(limit)
	options := func(o *redlock.Options) {
		o.Owner, o.SkipHeld, o.WaitLimit = record.LockOwner(o.Owner, r.slot.Period.ID), skipHeld, within
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	onDelay, stopWatching := r.watch(ctx, cancel)
	defer stopWatching()

	var refusal error // is kept apart, because Do would report it as a failure of the job
	err = r.client.DoJob(ctx, r.name, r.ttl, waits, append(slices.Clip(r.call), options), onDelay, func(held context.Context, lock *redlock.Lock) error {
		if stopWatching(); r.Record == "" {
			refusal = r.decide(ctx, held, lock, limit)
			lost = lock.Err() != nil
		}
		return nil
	})
	var ended *redlock.RunError
	switch {
	case refusal != nil:
		return lost, refusal
	case errors.As(err, &ended) && r.Ran && !r.expiredLater:
		r.Lost = ended.Lost
	}
	return errors.Is(err, redlock.ErrLost), err
}

// nextWait returns whether the next acquisition waits, and its Options.WaitLimit.
func (r *run) nextWait(limit time.Duration) (waits bool, within time.Duration) {
	switch left := r.left(limit); {
	case limit == Forever:
		return true, 0
	case left > 0:
		return true, max(left, min(limit, r.grace()))
	case limit > 0, r.readErr != nil: // the read has already waited for connections
		return false, r.grace()
	default:
		return false, 0
	}
}

// watch reads the record periodically and at the start of each delay, and calls onRecord if it finds
// one. A waiter then need not wait for the holders of other periods or for the loss guard. The watch
// has the use of r until stop returns.
func (r *run) watch(ctx context.Context, onRecord func()) (onDelay func(string, redlock.DelayedInfo), stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var latest atomic.Pointer[Delay]
	delayed, stopped := make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			var delay *Delay
			select {
			case <-ctx.Done():
				return
			case <-time.After(r.ttl / 3):
			case <-delayed:
				delay = latest.Load()
			}
			if _ = r.read(ctx); r.Record != "" { // the acquisition reports an outage
				onRecord()
				return
			}
			if delay != nil && r.OnDelay != nil {
				r.OnDelay(*delay)
			}
		}
	}()
	onDelay = func(token string, info redlock.DelayedInfo) {
		latest.Store(&Delay{DelayedInfo: info, Began: time.Now(), token: token})
		select {
		case delayed <- struct{}{}:
		default:
		}
	}
	return onDelay, sync.OnceFunc(func() {
		cancel()
		<-stopped
		r.Delay = cmp.Or(latest.Load(), r.Delay)
	})
}

// IsHeld reports whether contention is why the job did not run. It excludes a cancelled wait, whose
// error also wraps the result of the last attempt.
func IsHeld(err error) bool {
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	return !interrupted && (errors.Is(err, redlock.ErrHeld) || errors.Is(err, redlock.ErrSplit))
}

// IsOtherWork reports whether err means that the lock is taken, but not for p.
func (policy Policy) IsOtherWork(p period.Period, err error) bool {
	running := record.PeriodOf(holderOf(err))
	same := errors.Is(err, redlock.ErrHeld) && (running == p.ID || running == "" && policy.SkipUnnamed)
	return p.ID != "" && IsHeld(err) && !same
}

func holderOf(err error) string {
	if failure := (*redlock.QuorumError)(nil); errors.As(err, &failure) {
		return failure.Holder()
	}
	return ""
}
