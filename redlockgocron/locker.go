package redlockgocron

import (
	"context"
	"fmt"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/quorumlock/redlock"
)

// A Locker is a [gocron.Locker] that lets one scheduler run a job in each period. It is safe
// for concurrent use.
//
// The lock's name is the job's name. Set it with [gocron.WithName]: the default is the name of
// the task's function, so jobs that share a function would also share a lock.
//
// A late scheduler can repeat a run, so the timers must fire together: use [gocron.CronJob], or align
// [gocron.DurationJob] with [gocron.WithStartAt]. [NewLocker] says how far the timers may differ.
//
// gocron asks for the lock when a run leaves its queue. With [gocron.LimitModeWait], a queued run
// can therefore outlast the minimum hold and repeat another scheduler's run. Use package once for
// such jobs; see the package example.
type Locker struct {
	client *redlock.Client
	ttl    time.Duration
	call   []redlock.CallOption
}

var _ gocron.Locker = (*Locker)(nil)

// NewLocker returns a Locker for [gocron.WithDistributedLocker] or
// [gocron.WithDistributedJobLocker].
//
// ttl limits how long a crashed scheduler blocks a job. It does not limit the job, because
// the lock is extended until the job returns.
//
// minHold is how long the lock excludes other schedulers from the start of a run, even if the
// job returns or fails sooner. Half of the job's period is a good value. With a minHold near
// the period or above it, periods are skipped, so jobs with very different periods need
// separate Lockers.
//
// During an outage, a scheduler waits for half of ttl or minHold, whichever is less, and then
// skips the run. The schedulers' timers must differ by less than the other half. Otherwise a
// late scheduler may find that the lock has expired, and repeat the run. [redlock.WaitAtMost]
// changes the wait, which must stay below both ttl and minHold.
//
// [redlock.Options.LossGuard] can delay a run. The wait limit does not end the delay, and the
// delay counts toward minHold. The other schedulers skip the job meanwhile, so the period must
// exceed the delay plus the job's duration.
//
// The error wraps [redlock.ErrInvalid] or [redlock.ErrClosed].
func NewLocker(client *redlock.Client, ttl, minHold time.Duration, call ...redlock.CallOption) (*Locker, error) {
	if minHold < time.Millisecond {
		return nil, invalid(fmt.Sprintf("minHold %v, want at least 1ms; use about half of the job's period", minHold))
	}
	// A holder that crashes or cannot reach the nodes leaves no marker, so only the TTL
	// protects its run.
	protected := min(max(ttl, 0), minHold)
	call = append([]redlock.CallOption{
		redlock.SkipHeld(), redlock.HoldAtLeast(minHold), redlock.WaitAtMost(protected / 2),
	}, call...)
	opts, err := check(client, "job", ttl, call)
	switch {
	case err != nil:
		return nil, err
	case opts.MinHold != minHold:
		return nil, invalid(fmt.Sprintf("an option sets MinHold to %v, but minHold is %v", opts.MinHold, minHold))
	case !opts.SkipHeld:
		return nil, invalid("an option turns off SkipHeld, so schedulers would wait to repeat a run")
	case opts.WaitLimit <= 0 || opts.WaitLimit >= protected:
		return nil, invalid(fmt.Sprintf("WaitLimit %v, want more than 0 and less than both ttl %v and minHold %v", max(opts.WaitLimit, 0), ttl, minHold))
	}
	return &Locker{client: client, ttl: ttl, call: call}, nil
}

// Lock acquires the lock named key, and keeps it alive until Unlock, even if ctx ends.
//
// It returns the errors of [redlock.Client.Acquire]. gocron then skips the run, and passes
// the error to the job's [gocron.AfterLockError] listener. [redlock.ErrHeld] means that another
// scheduler has the run. After any other error, the period may have been missed.
func (l *Locker) Lock(ctx context.Context, key string) (gocron.Lock, error) {
	if l == nil || l.client == nil {
		return nil, invalid("nil or zero Locker, want one from NewLocker")
	}
	lock, err := l.client.Acquire(ctx, key, l.ttl, l.call...)
	if err != nil {
		return nil, err
	}
	if err := lock.KeepAlive(redlock.KeepAliveOptions{}); err != nil {
		// The lock has already ended, and its keys are about to expire. Release would leave a
		// marker for a run that does not take place.
		return nil, err
	}
	return jobLock{lock}, nil
}

// A jobLock is the lock for one run of a job.
type jobLock struct{ lock *redlock.Lock }

// Unlock releases the lock even if ctx has ended, as it has when the scheduler is stopping.
// gocron discards the error, but the client's Trace reports it.
func (j jobLock) Unlock(ctx context.Context) error { return j.lock.Release(ctx) }
