// Package batch settles one day's payments. Any number of servers may start the job
// concurrently, crash during it, or pause and resume. The package is meant to be copied.
//
// One server at a time holds the day's lock. A lock cannot stop a process that pauses between
// checking the lock and writing, so the database rejects stale writes. Each kind of write has
// a guard:
//
//   - A transaction that deletes rows or changes a day's state begins with a claim, which
//     checks its fencing token against the highest token in table batch_lock. An old
//     holder therefore cannot delete rows that the new holder has registered.
//   - Each row of settlement_daily stores its writer's token. Chunks of rows are written
//     concurrently, and claims would serialize them. The row guard is enough because the
//     new values do not depend on the table, and because each holder writes the rows of
//     all merchants and so overwrites an older holder's earlier writes.
//   - A state change is a compare-and-swap on the state and its version. A transaction can
//     therefore be retried after a lost commit reply without adding to the total twice.
//
// A holder that pauses inside a transaction blocks the other servers. Set
// idle_in_transaction_session_timeout below Job.TTL on the job's connections, so that the
// database closes the session before the lock expires.
package batch

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
)

// A Job settles days. All fields are required.
type Job struct {
	Locks    *redlock.Client // must have Options.Fencing set
	DB       DB              // needs the tables of Schema and at least 6 connections
	TTL      time.Duration   // the lock's TTL: how long other servers wait after a crash
	Attempts int64           // how many holders work on a day before it is abandoned
	Chunk    int             // merchants per transaction
	Log      *slog.Logger
}

// LockName returns the name of a day's lock.
func LockName(day string) string { return "settle:" + day }

// Run settles a day, such as "2026-06-30", resuming where the previous lock holder stopped. It
// waits while another server holds the lock, and does nothing if the day is already
// registered. It returns ErrAbandoned if the day has failed too often.
//
// Run may miss changes that are made to payments while it runs. After such a late change, call
// Rerun.
func (j *Job) Run(ctx context.Context, day string) error {
	return j.underLock(ctx, day, (*holder).settle)
}

// Rerun settles a registered or abandoned day again. version is the Run.Version that the
// caller read. If the day has changed since, for example through another Rerun, the error is
// ErrMoved.
func (j *Job) Rerun(ctx context.Context, day string, version int64) error {
	restarted := false
	return j.underLock(ctx, day, func(h *holder, ctx context.Context) error {
		if !restarted {
			if err := h.restart(ctx, version); err != nil {
				return err
			}
			restarted = true
		}
		return h.settle(ctx)
	})
}

// underLock runs work while holding the day's lock. If the database rejects the token of a
// lock that is still valid, Redis has lost the lock or its fencing counters. underLock then
// raises the counters to the database's token, and retries once with a new lock.
func (j *Job) underLock(ctx context.Context, day string, work func(*holder, context.Context) error) error {
	valid, err := j.hold(ctx, day, work)
	var stale *fence.StaleError
	if !errors.As(err, &stale) || !valid {
		return err
	}
	j.Log.WarnContext(ctx, "stale fencing token, retrying with a new lock", "fence", stale.Token, "newest", stale.Have)
	if err := j.Locks.RaiseFence(ctx, stale.Name, stale.Have); err != nil {
		return err
	}
	_, err = j.hold(ctx, day, work)
	return err
}

// hold acquires the lock and runs work, while it extends the lock and sends heartbeats. If the work
// ends, the lock is lost or a heartbeat fails, the other activities are cancelled. The first result
// reports whether the lock was still valid when the work returned.
func (j *Job) hold(ctx context.Context, day string, work func(*holder, context.Context) error) (valid bool, err error) {
	err = j.Locks.Do(ctx, LockName(day), j.TTL, func(ctx context.Context, lock *redlock.Lock) error {
		defer func() { valid = lock.Err() == nil }()
		j.Log.InfoContext(ctx, "acquired the lock", "day", day, "fence", lock.Fence())
		h := &holder{Job: j, day: day, name: lock.Name(), token: lock.Fence()}
		group, ctx := errgroup.WithContext(ctx)
		ctx, finished := context.WithCancel(ctx)
		group.Go(func() error { return h.heartbeat(ctx) })
		group.Go(func() error {
			defer finished()
			return work(h, ctx)
		})
		return group.Wait()
	})
	return valid, err
}
