// Package workload makes the clients of any lock contend for it while faults are injected, and
// records what they do. It knows a lock only through package driver.
package workload

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/inject"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/wait"
)

const (
	// poll is the interval at which the workload checks for a grant or pings a command's probe.
	poll = 2 * time.Millisecond
	// hangAfter is how long a driver's call may outlast its context before the run gives up.
	hangAfter = time.Minute
)

// A Config describes a run. The plan has one lock name and one TTL.
type Config struct {
	cluster.Setup
	Cluster cluster.Cluster

	// Connect returns a new Locker for a client.
	Connect func(ctx context.Context, client int) (driver.Locker, error)

	// Recovery is how long the run waits for a grant after the last fault. It is also the timeout
	// of every call.
	Recovery time.Duration

	// RetryExtend makes a holder retry a failed extension soon, instead of at its next write. A lost
	// lock is then the fault of the library, and not of the workload.
	RetryExtend bool

	// WarmUp returns how much longer the nodes will not vote. Run requires it, and calls it once the
	// clients have connected.
	WarmUp func() time.Duration

	// Blocked is called periodically while nobody gets the lock. Run requires it.
	Blocked func()

	SkipExpiry bool        // the lock has no TTL
	Connected  func() bool // reports whether any client has connected to a node
	Passwords  []string    // the nodes' passwords, in every encoding that clients receive
}

// Redact replaces the nodes' passwords in a text.
func (c *Config) Redact(text string) string {
	for _, password := range c.Passwords {
		text = strings.ReplaceAll(text, password, "***")
	}
	return text
}

type run struct {
	Config
	ttl   time.Duration
	store *cluster.Store
	fail  context.CancelCauseFunc

	faultsEnd time.Duration // the latest planned end of the faults on the log's clock; set before the workers start

	clients   []atomic.Pointer[client] // indexed by client number - 1; a crash replaces the client
	replace   chan struct{}            // a semaphore, held while a client is being replaced
	result    Result                   // complete when the workers have returned
	workers   sync.WaitGroup
	closers   sync.WaitGroup // tracks watchGrants, and Close calls, which can hang like any driver call
	lastGrant atomic.Int64   // the time of the latest grant, on the log's clock
	ranJob    atomic.Bool    // a command has got the lock
	over      atomic.Bool    // tells workers to return after their current attempt

	assumesValidity atomic.Bool // see Result.AssumesValidity
	hasFineValidity atomic.Bool // see Result.HasFineValidity
}

// A Result holds the results of a run that are not part of its history.
type Result struct {
	Stderr      []byte        // the output of the clients that are other programs
	Expiry      check.Outcome // the outcome of the expiry test; Name is empty
	ExpiryStart time.Duration // when the expiry test began, or was skipped
	ExpiryWait  history.Span  // the end of the wait for a lock that did not expire
	FreeWait    history.Span  // the wait of client 1 for the free lock, if it did not get the lock
	IsCommand   bool          // the holders were commands, which report no validity
	IsProcess   bool          // the clients were processes that speak the line protocol
	TooSlow     bool          // the TTL was too short for the expiry test

	// AssumesValidity is set if a driver's process reports no validity. Its holds were then recorded as
	// shorter than they may have been.
	AssumesValidity bool

	// HasFineValidity is set if some validity was not a whole number of seconds.
	HasFineValidity bool
}

// Run waits until the nodes vote, and injects the plan's faults while the clients contend. It then
// waits for a grant after the last fault, and lets one lock expire.
func Run(ctx context.Context, config Config) (Result, error) {
	r, err := withClients(ctx, config, (*run).run)
	if err != nil {
		return Result{}, err
	}
	result := r.result
	result.IsCommand = r.ranJob.Load()
	_, result.IsProcess = r.clients[0].Load().locker.(*lineLocker)
	result.AssumesValidity = r.assumesValidity.Load()
	result.HasFineValidity = r.hasFineValidity.Load()
	for i := range r.clients {
		c := r.clients[i].Load()
		if stderr := r.Redact(strings.TrimSpace(c.output.String())); stderr != "" {
			result.Stderr = fmt.Appendf(result.Stderr, "== %s\n%s\n", history.Owner(c.number), stderr)
		}
	}
	return result, nil
}

// withClients connects the clients and calls f. It then closes the clients and waits for the
// workers.
func withClients(ctx context.Context, config Config, f func(*run, context.Context) error) (*run, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	r := &run{
		Config: config, ttl: config.Plan.MaxTTL(), store: cluster.NewStore(config.Log), fail: cancel,
		clients: make([]atomic.Pointer[client], config.Plan.Clients), replace: make(chan struct{}, 1),
	}
	var err error
	for i := 0; i < len(r.clients) && err == nil; i++ {
		err = r.connect(ctx, i+1)
	}
	if err == nil {
		err = cmp.Or(f(r, ctx), context.Cause(ctx))
	}
	cancel(err)
	for i := range r.clients {
		if c := r.clients[i].Load(); c != nil {
			r.closers.Go(c.close)
		}
	}
	return r, cmp.Or(waitForAll(context.WithoutCancel(ctx), 0, &r.closers, &r.workers), err)
}

func (r *run) run(ctx context.Context) error {
	warmUp := r.WarmUp()
	if err := wait.For(ctx, warmUp); err != nil {
		return err
	}

	// After a warm-up, the faults wait for the first grant. Before Redis 6.2, a node may start to vote a
	// second late.
	var grantTimeout time.Duration
	if warmUp > 0 {
		grantTimeout = r.Recovery
	}
	r.faultsEnd = r.Log.Now() + grantTimeout + r.Plan.Length
	for i := range r.clients {
		r.workers.Go(r.clients[i].Load().work)
	}
	r.closers.Go(func() { r.watchGrants(ctx) })

	r.until(ctx, grantTimeout, func() bool { return r.lastGrant.Load() > 0 })
	schedule := inject.Schedule{
		Plan: r.Plan, Log: r.Log, IfHeld: r.holder, Await: r.awaitHold,
		Begin: func(s *plan.Step, target int) (func(), error) { return r.begin(ctx, s, target) },
	}
	if err := schedule.Run(ctx); err != nil {
		return err
	}
	r.Log.Add(history.Event{Kind: history.Healed})
	healed := r.Log.Now()
	recovered := r.until(ctx, r.Recovery, func() bool { return time.Duration(r.lastGrant.Load()) > healed })
	r.over.Store(true)
	if err := waitForAll(ctx, 3*r.Recovery, &r.workers); err != nil { // time to acquire, extend and release
		return err
	}
	r.result = Result{Expiry: check.Outcome{Status: check.Skipped, Detail: "there was no grant after the faults"}, ExpiryStart: r.Log.Now()}
	if r.SkipExpiry {
		r.result.Expiry.Detail = "-skip-expiry is set, so a holder that hangs may keep the lock forever"
	} else if recovered {
		r.workers.Go(func() { r.result.Expiry.Status, r.result.Expiry.Detail = r.expire(ctx) })
		if err := waitForAll(ctx, 12*(r.ttl+r.Recovery), &r.workers); err != nil { // exceeds all timeouts in expire
			return err
		}
	}
	r.Log.Add(history.Event{Kind: history.Calm})
	return nil
}

// until polls the given condition. It stops when the condition is true, the time limit has passed
// or ctx ends.
func (r *run) until(ctx context.Context, limit time.Duration, done func() bool) bool {
	for end := r.Log.Now() + limit; !done(); {
		if r.Log.Now() >= end || wait.For(ctx, poll) != nil {
			return false
		}
	}
	return true
}

var errHung = fmt.Errorf("a call to the driver has not returned %v after its context ended", hangAfter)

// waitForAll waits for the groups, which should finish within d. It returns errHung if they take
// hangAfter longer, or the cause of ctx if ctx ends first.
func waitForAll(ctx context.Context, d time.Duration, groups ...*sync.WaitGroup) error {
	done := make(chan struct{})
	go func() {
		for _, g := range groups {
			g.Wait()
		}
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d + hangAfter):
		return errHung
	}
}

func (r *run) begin(ctx context.Context, s *plan.Step, target int) (end func(), err error) {
	if fault, _ := plan.Find(s.Fault); fault.On != plan.Clients {
		return r.Cluster.Begin(s, target)
	}
	r.replace <- struct{}{}
	defer func() { <-r.replace }()
	c := r.clients[target-1].Load()
	if s.Fault == plan.PauseClient {
		return c.pause(), nil
	}
	if c.command != nil {
		r.until(ctx, r.Recovery, func() bool { return c.signal(s.Fault) }) // no process runs between two attempts
		return func() {}, nil
	}
	c.crash()
	r.closers.Go(c.close)
	if err := r.restart(ctx, target); err != nil {
		return nil, err
	}
	r.Log.Add(history.Event{Kind: history.Seen, Client: target, Fault: s.Fault, Text: "its Locker was closed"})
	r.workers.Go(r.clients[target-1].Load().work)
	return func() {}, nil
}
