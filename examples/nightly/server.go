package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
)

// The job takes longer than the lock's TTL, so Do must extend the lock.
const (
	ttl   = 2 * time.Second
	steps = 8
	step  = 400 * time.Millisecond
)

// A server is one of several hosts that run the same job on the same schedule.
type server struct {
	name     string
	client   *redlock.Client
	ledger   *ledger
	events   *eventLog
	extended atomic.Int32
}

func newServer(name string, f *nodeSet, l *ledger, events *eventLog) (*server, error) {
	s := &server{name: name, ledger: l, events: events}
	client, err := f.connect(&redlock.Options{
		Owner:     name,
		WaitLimit: f.wait,
		Trace: &redlock.Trace{
			Extended: func(_ context.Context, i redlock.ExtendedInfo) {
				if i.Err == nil {
					s.extended.Add(1)
				}
			},
		},
	})
	s.client = client
	return s, err
}

// settle is the scheduled job. It runs under the lock, and is skipped if the lock is held.
func (s *server) settle(ctx context.Context, job string, progress chan<- int) {
	err := s.client.Do(ctx, job, ttl, func(ctx context.Context, lock *redlock.Lock) error {
		s.logf("acquired the lock, valid for %v", short(lock.Remaining()))
		return s.work(ctx, lock, job, progress)
	}, redlock.SkipHeld())
	var q *redlock.QuorumError
	switch {
	case err == nil:
		s.logf("released the lock")
	case redlock.Ran(err):
		s.logf("job failed: %v", err)
	case errors.Is(err, redlock.ErrHeld) && errors.As(err, &q):
		s.logf("skipped the job: the lock is held by %s", q.Holder())
	default:
		s.logf("could not acquire the lock: %v", err)
	}
}

// work runs the job unless it is already done. ctx is cancelled if the lock is lost.
func (s *server) work(ctx context.Context, lock *redlock.Lock, job string, progress chan<- int) error {
	if by := s.ledger.done(job); by != "" {
		s.logf("nothing to do: %s already completed the job", by)
		return nil
	}
	end := s.ledger.begin(job)
	by := "" // set when the job completes
	defer func() { end(by) }()

	for i := 1; i <= steps; i++ {
		select {
		case <-time.After(step):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := lock.Err(); err != nil { // Err reads the clock, so it detects expiry before ctx does
			return err
		}
		s.logf("step %d of %d (extensions: %d, lock valid for %v)", i, steps, s.extended.Load(), short(lock.Remaining()))
		progress <- i
	}
	s.logf("recorded %s as done", job)
	by = s.name
	return nil
}

func (s *server) logf(format string, args ...any) {
	s.events.line(s.name, fmt.Sprintf(format, args...))
}

// short formats a duration in seconds with two decimals.
func short(d time.Duration) string { return fmt.Sprintf("%.2fs", d.Seconds()) }
