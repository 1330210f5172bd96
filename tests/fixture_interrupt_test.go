package tests

import (
	"context"
	"log/slog"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	stepTTL    = time.Hour
	stepWait   = time.Second            // duration of an obstacle, and the keep-alive interval
	stepMargin = 500 * time.Millisecond // half of the StopMargin for stepTTL
	stepLimit  = 5000                   // a call that takes more steps is spinning
)

// A stepper counts the steps of a call, and starts an interruption at one of them.
type stepper struct {
	at        int64
	interrupt func()
	spinning  func()

	counting atomic.Bool
	count    atomic.Int64
	began    atomic.Pointer[time.Time] // when the interruption began
	settled  atomic.Bool               // the call was paused until the interruption returned or blocked
	finished chan struct{}             // closed when interrupt has returned
}

// reach counts a step, and reports whether it has started the interruption.
func (s *stepper) reach() bool {
	if !s.counting.Load() {
		return false
	}
	switch s.count.Add(1) {
	case s.at:
		now := time.Now()
		s.began.Store(&now)
		go func() {
			defer close(s.finished)
			s.interrupt()
		}()
		return true
	case stepLimit:
		go s.spinning()
	}
	return false
}

// step counts a step. If that starts the interruption, step waits until the interruption returns or
// blocks.
func (s *stepper) step() {
	if s.reach() {
		time.Sleep(time.Nanosecond)
		s.settled.Store(true)
	}
}

// stepWithMutex is like step, for a caller that may hold a mutex. Fake time does not advance while
// a goroutine waits for a mutex, so it yields instead of sleeping.
func (s *stepper) stepWithMutex() {
	if s.reach() {
		for range 50 {
			runtime.Gosched()
		}
	}
}

// trace returns a trace in which every hook is a step.
func (s *stepper) trace() *redlock.Trace {
	trace := &redlock.Trace{}
	hooks := reflect.ValueOf(trace).Elem()
	for i := range hooks.NumField() {
		hooks.Field(i).Set(reflect.MakeFunc(hooks.Field(i).Type(), func([]reflect.Value) []reflect.Value {
			s.step()
			return nil
		}))
	}
	return trace
}

// A stepClock counts a step whenever it is read, and whenever a timer is set or fires.
type stepClock struct {
	clock.Clock
	*stepper
}

func (c stepClock) Now() time.Duration {
	c.stepWithMutex()
	return c.Clock.Now()
}

func (c stepClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.stepWithMutex()
	return c.Clock.AfterFunc(d, func() {
		c.step()
		f()
	})
}

// A stepNode counts a step for each dial and each request. Trace.Answered counts the replies.
type stepNode struct {
	node.Node
	*stepper
	exchanged *atomic.Bool
}

func (n stepNode) Connect(ctx context.Context) error {
	n.step()
	return n.Node.Connect(ctx)
}

func (n stepNode) Send(r *node.Request) {
	n.step()
	n.exchanged.CompareAndSwap(false, r.MustExist)
	n.Node.Send(r)
}

// A warningLog is a log handler that keeps the messages of warnings and errors.
type warningLog struct {
	slog.Handler
	mu       sync.Mutex
	messages []string
}

func (*warningLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (l *warningLog) Handle(_ context.Context, r slog.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = append(l.messages, r.Message)
	return nil
}

func (l *warningLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.messages
}

// A stepHandle is a Lock or a LockSet.
type stepHandle interface {
	Err() error
	Context(ctx context.Context) (context.Context, context.CancelFunc)
	Extend(ctx context.Context, ttl time.Duration) error
	KeepAlive(k redlock.KeepAliveOptions) error
	Release(ctx context.Context) error
}

// A stepCase is one call that is interrupted at one step. Its client has the options with the most
// side effects, and its nodes have different latencies.
type stepCase struct {
	fixture
	stepper
	report   func(problem string, detail error)
	allowed  effects
	clock    *clock.Skewed
	warnings warningLog
	open     atomic.Int32 // acquisitions and locks whose end has not been traced

	ctx       context.Context // passed to the call
	lock      *redlock.Lock
	set       *redlock.LockSet
	ticket    string
	exchanged atomic.Bool // Resume has begun to exchange the ticket
	lossGuard time.Duration

	handle   atomic.Pointer[stepHandle] // the lock or set that the caller holds
	worked   atomic.Bool                // the caller has received a lock
	cleared  time.Time                  // when the nodes are reachable again
	stopped  time.Time                  // Shutdown may wait until then for a lost lock's StopMargin
	detached bool                       // keys may remain for a ticket
}

func newStepCase(t *testing.T, report func(string, error)) *stepCase {
	c := &stepCase{fixture: fixture{t: t, nodes: redlocktest.Nodes(3)}, report: report, clock: clock.NewSkewed(nil), ctx: t.Context()}
	c.finished = make(chan struct{})
	var nodes []node.Node
	for i, n := range c.nodes {
		n.Slow(time.Duration(i+1) * time.Millisecond)
		nodes = append(nodes, stepNode{n.Conn(), &c.stepper, &c.exchanged})
	}
	balance := &redlock.Trace{
		AcquireStart: func(context.Context, redlock.AcquireStartInfo) { c.open.Add(1) },
		AcquireDone: func(_ context.Context, i redlock.AcquireDoneInfo) {
			if i.Err != nil {
				c.open.Add(-1)
			}
		},
		Ended: func(context.Context, redlock.EndedInfo) { c.open.Add(-1) },
	}
	var err error
	c.client, err = redlock.NewFrom(nodes, &redlock.Options{
		MinHold: stepTTL, ReleaseOnShutdown: true, Fencing: true, KeepAlive: redlock.KeepAliveOptions{Every: stepWait},
		Clock: stepClock{c.clock, &c.stepper},
		Trace: redlock.Traces(c.trace(), balance, redlock.LogTrace(slog.New(&c.warnings))),
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.client.Close() })
	c.spinning = func() {
		report("the call spins", nil)
		_ = c.client.Close()
	}
	return c
}

func (c *stepCase) expect(ok bool, problem string, detail error) {
	if !ok {
		c.report(problem, detail)
	}
}

// option is a CallOption that applies c.lossGuard and counts a step.
func (c *stepCase) option(o *redlock.Options) {
	o.LossGuard = c.lossGuard
	c.step()
}

// got records the result of an acquisition.
func (c *stepCase) got(held stepHandle, err error) error {
	if err == nil {
		c.handle.Store(&held)
		c.worked.Store(true)
	}
	return err
}

// work blocks until ctx ends or the first automatic extension is over.
func (c *stepCase) work(ctx context.Context) {
	c.step()
	select {
	case <-ctx.Done():
	case <-time.After(stepWait + nodeTimeout):
	}
	c.step()
}
