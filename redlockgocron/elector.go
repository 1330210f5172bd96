package redlockgocron

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/quorumlock/redlock"
)

// ErrNotLeader is the error of [Elector.IsLeader] when the scheduler must not run jobs.
var ErrNotLeader = errors.New("redlockgocron: not the leader")

// An Elector is a [gocron.Elector] that lets one scheduler run all jobs. It leads only while
// [Elector.Run] is running. It is safe for concurrent use.
//
// A change of leader can miss or repeat a period, because gocron does not record which runs
// took place. A period is missed if no scheduler leads when its own timer fires. A period is
// repeated if leadership passes to a scheduler whose timer for that period has yet to fire.
//
// While no scheduler leads, gocron skips runs without calling a listener.
//
// No scheduler leads while [redlock.Options.LossGuard] delays an election, including the first.
// [redlock.Trace.Delayed] reports the delay.
type Elector struct {
	client *redlock.Client
	name   string
	ttl    time.Duration

	running atomic.Bool
	lock    atomic.Pointer[redlock.Lock] // the lock of the latest term, which may have ended, or nil
}

var _ gocron.Elector = (*Elector)(nil)

// NewElector returns an Elector for [gocron.WithDistributedElector]. Schedulers that use the
// same lock name elect one leader. ttl limits how long a crashed leader blocks its successor.
//
// The error wraps [redlock.ErrInvalid] or [redlock.ErrClosed].
func NewElector(client *redlock.Client, name string, ttl time.Duration) (*Elector, error) {
	if _, err := check(client, name, ttl, nil); err != nil {
		return nil, err
	}
	return &Elector{client: client, name: strings.Clone(name), ttl: ttl}, nil
}

// Run campaigns for leadership, and campaigns again after each loss. When ctx ends or the
// client shuts down, Run resigns and returns. Shut the scheduler down first, so that its jobs
// finish before another scheduler leads. gocron waits only 10 s for them unless
// [gocron.WithStopTimeout] is set. If its Shutdown fails, exit without resigning.
//
// Run always returns a non-nil error, which wraps the error of ctx or [redlock.ErrClosed] after
// an orderly stop. Any other error is one that waiting cannot fix, such as a wrong password, or
// [redlock.ErrInvalid] if Run is already running. Run can be called again after it has returned.
func (e *Elector) Run(ctx context.Context) error {
	if e == nil || e.client == nil {
		return invalid("nil or zero Elector, want one from NewElector")
	}
	if !e.running.CompareAndSwap(false, true) {
		return invalid("the Elector is already running")
	}
	defer e.running.Store(false)
	return e.client.Lead(ctx, e.name, e.ttl, func(ctx context.Context, lock *redlock.Lock) error {
		e.lock.Store(lock)
		<-ctx.Done()
		return ctx.Err()
	})
}

// IsLeader returns nil if the Elector leads, and otherwise an error that wraps [ErrNotLeader].
// It does not wait for an election or contact the nodes. It reads the clock, so a leader that
// was paused beyond its lock's validity gets an error as soon as it resumes.
func (e *Elector) IsLeader(context.Context) error {
	if e == nil || !e.running.Load() {
		return fmt.Errorf("%w: Elector.Run is not running", ErrNotLeader)
	}
	if lock := e.lock.Load(); lock == nil || lock.Err() != nil {
		return ErrNotLeader
	}
	return nil
}
