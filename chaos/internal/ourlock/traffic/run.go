// Package traffic runs a plan on a cluster. It starts clients that contend for locks, injects the
// plan's faults on schedule, and finally inspects the nodes for leaked keys. The result is the
// history of the run.
package traffic

import (
	"context"
	"encoding/json"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/clientprocess"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
	"github.com/quorumlock/redlock/internal/testbed/stall"
	"github.com/quorumlock/redlock/internal/wait"
)

// A run holds the state of executing one plan, or a series of plans in a soak.
type run struct {
	*worker.Run // state shared by all clients
	cluster     cluster.Cluster
	simulated   bool
	starter     *clientprocess.Starter // starts client processes; nil if clients run in this process
	failed      func(error)
	tracker     *recoveryTracker // replaced for each round
	stalls      *stall.Meter     // nil in simulated time

	clientLocks []chan struct{} // one semaphore per client; see lockClient

	mu      sync.Mutex
	clients []incarnation // current incarnation of each client; guarded by mu
	crashes []int         // number of crashes of each client; guarded by mu
	crashed []incarnation // guarded by mu
}

// Run executes the plan in three phases. First it injects the faults. Then it keeps the clients
// running until every name has been granted again, or a time limit passes. Finally it stops the
// clients and waits until every key must have expired.
//
// If ctx ends, Run stops early and returns the cause. The caller must set the history's Backend.
func Run(ctx context.Context, s cluster.Setup, c cluster.Cluster) (*history.History, error) {
	goroutines := runtime.NumGoroutine()
	ctx, r, err := newRun(ctx, s, c)
	defer r.failed(errOver)
	if err == nil {
		err = r.attackAndHeal(ctx)
	}
	r.stop(ctx, incarnation.Leave)
	if err == nil {
		err = r.calm(ctx)
	} else {
		s.Log.Add(history.Event{Kind: history.Calm})
	}
	if closing := c.Close(); err == nil && closing != nil {
		err = closing
	}
	header := r.header()
	r.stalls.Stop()
	left := 0
	if !s.Simulated { // in simulated time, synctest itself detects leaked goroutines
		left = extraGoroutines(goroutines)
	}
	s.Log.Add(history.Event{Kind: history.End, Count: left})
	return &history.History{Header: header, Events: s.Log.Events()}, err
}

// newRun starts the clients. The returned context is cancelled with an error if a client process
// exits unexpectedly. If newRun fails, the returned run holds the clients started so far.
func newRun(ctx context.Context, s cluster.Setup, c cluster.Cluster) (context.Context, *run, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	r := &run{
		Run:     &worker.Run{Cluster: c, Log: s.Log, Store: cluster.NewStore(s.Log), Options: worker.Options(), Gates: make([]worker.Gate, s.Plan.Clients)},
		cluster: c, simulated: s.Simulated, crashes: make([]int, s.Plan.Clients),
		failed: func(err error) {
			if err != nil {
				cancel(err)
			}
		},
	}
	r.Options.Trace = s.Trace
	if !s.Simulated {
		r.stalls = stall.Start()
	}
	for range s.Plan.Clients {
		r.clientLocks = append(r.clientLocks, make(chan struct{}, 1))
	}
	r.round(s.Plan, s.Seed)
	recordWrites(s, c)
	if s.Apart {
		var err error
		if r.starter, err = clientprocess.NewStarter(r.Run, s, c, r.failed); err != nil {
			return ctx, r, err
		}
	}
	for i := range s.Plan.Clients {
		client, err := r.start(i+1, 0, nil)
		if err != nil {
			return ctx, r, err
		}
		r.clients = append(r.clients, client)
		if r.starter == nil { // start each client before creating the next, for a deterministic order
			_ = client.Begin()
		}
	}
	if r.starter != nil {
		return ctx, r, r.beginAll()
	}
	return ctx, r, nil
}

// errOver is the cancellation cause of a run that finished normally.
var errOver = errors.New("the run is over")

// round prepares the next round with the plan p.
func (r *run) round(p *plan.Plan, seed uint64) {
	r.tracker = newRecoveryTracker(p.Floors)
	r.Progress = r.tracker
	r.Begin(p, seed)
}

func (r *run) beginAll() error {
	for _, c := range r.clients {
		if err := c.Begin(); err != nil {
			return err
		}
	}
	return nil
}

// attackAndHeal injects the faults, and then waits for the run to recover; see recoveryTracker.
func (r *run) attackAndHeal(ctx context.Context) error {
	err := r.attack(ctx)
	// Recovery has no time bound on a lossy network: every duplicate SET can block a node for
	// another TTL. The faults resume for the final releases and the next round.
	if c, ok := r.cluster.(cluster.NetworkHealer); ok {
		resume := c.HealNetwork()
		if r.Plan.MaxWait == 0 { // with MaxWait the network stays healed, so that waiting calls return in time
			defer resume()
		}
	}
	r.Log.Add(history.Event{Kind: history.Healed})
	r.tracker.begin(r.Plan.LockNames())
	if err == nil {
		err = r.tracker.wait(ctx, r.healedLimit())
	}
	return err
}

// calm inspects the nodes twice after the clients have stopped: when cleanup should have finished,
// and when every key must have expired.
func (r *run) calm(ctx context.Context) error {
	r.Log.Add(history.Event{Kind: history.Calm})
	for _, d := range []time.Duration{r.clean(), r.keyLife()} {
		if err := wait.For(ctx, d); err != nil {
			return err
		}
		r.cluster.Inspect(ctx, r.Plan.LockNames())
	}
	return nil
}

// stop ends the round and waits for the workers to release their locks. Afterwards it calls the
// given function for each client that has not crashed. If ctx ends, it crashes the clients instead,
// because their holds and waits can last for several TTLs.
func (r *run) stop(ctx context.Context, then func(incarnation)) {
	r.End()
	r.mu.Lock()
	living, crashed := slices.Clone(r.clients), r.crashed
	r.crashed = nil
	r.mu.Unlock()

	aborted := make(chan struct{})
	cancelAbort := context.AfterFunc(ctx, func() {
		defer close(aborted)
		for _, c := range living {
			_ = c.Crash() // a process may have exited already
		}
	})

	var all sync.WaitGroup
	for _, c := range slices.Concat(living, crashed) {
		all.Go(c.Rest)
	}
	all.Wait()
	if !cancelAbort() {
		<-aborted
		return
	}

	// The checks expect a client to clean up for as long as any worker is running.
	for _, c := range living {
		all.Go(func() { then(c) })
	}
	all.Wait()
}

// extraGoroutines returns by how much the goroutine count exceeds the given earlier count. It waits
// up to a second for goroutines that are about to exit.
func extraGoroutines(before int) (more int) {
	for range 200 {
		if more = runtime.NumGoroutine() - before; more <= 0 {
			return 0
		}
		time.Sleep(5 * time.Millisecond)
	}
	return more
}

func (r *run) header() history.Header {
	data, err := json.Marshal(r.Plan)
	if err != nil {
		panic(err) // a Plan can always be encoded
	}
	return history.Header{
		Format: history.Format, Plan: r.Plan.Name, Class: r.Plan.Class, Expect: r.Plan.Expect, Seed: r.Seed,
		Nodes: r.Plan.Nodes, Quorum: r.Plan.Quorum(), Clients: r.Plan.Clients, Length: r.Plan.Length,
		Attempts: int(r.Attempts.Load()), Drift: r.Options.Drift.Factor, MaxTTL: r.Plan.MaxTTL(),
		Bound: r.bound(), Clean: r.clean(), Timeout: r.Options.NodeTimeout, RetryFor: r.Options.RetryFor,
		Reliable: r.Plan.Network.IsReliable(), Prompt: r.Plan.IsPrompt(), Quick: r.Plan.IsQuick(r.Options.NodeTimeout),
		MaxCost: r.Plan.MaxCost, MaxWait: r.Plan.MaxWait,
		Margin: r.Plan.Margin(), Connect: r.Options.ConnectTimeout, RetryMax: r.Options.RetryMax, Noise: r.stalls.Take(),
		Faults: r.Plan.Faults(), Forget: r.Plan.Forgetful(), PlanData: data,
		RestartGuard: r.Plan.RestartGuard, MinUptime: r.Plan.MinUptime(), LateBy: r.Plan.LateBy(),
		LossWindow: r.Plan.LossWindow(), MinDelay: r.Plan.MinDelay(),
		MinTTL: r.Plan.MinTTL(), LossGuard: r.Plan.LossGuard, Fencing: r.Plan.Fencing,
		Confirms: true, Tracks: true, MinGrace: r.Plan.MinGrace(), Servers: cluster.Servers(r.cluster, r.Plan.Nodes),
		Lossy: r.Plan.Network.DropRequest+r.Plan.Network.Delayed > 0.25,
	}
}
