package worker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A Client is one incarnation of a client, from its start to its crash or the end of the run. It
// records events while holding mu, so that no event follows its crash.
type Client struct {
	run         *Run
	number      int
	incarnation int // number of earlier crashes of this client
	nodes       []node.Node
	client      *redlock.Client
	clock       clock.Clock
	ctx         context.Context
	cancel      context.CancelFunc
	workers     sync.WaitGroup
	handoff     *handoffPause // nil unless the plan pauses clients in handoffs

	ready     chan struct{} // closed by makeReady
	makeReady func()        // called after the first acquisition, which waits for connections

	mu     sync.Mutex
	dead   bool                 // guarded by mu
	holds  map[string]*heldLock // held locks by token; guarded by mu
	latest map[string]*heldLock // latest grant of each name, even if released; guarded by mu
	began  map[string]int64     // wall-clock start of the winning attempt, by token; guarded by mu
}

// NewClient returns a new client. Call [Client.Begin] to start its workers.
func NewClient(r *Run, number, incarnation int) *Client {
	c := &Client{
		run: r, number: number, incarnation: incarnation,
		holds: map[string]*heldLock{}, latest: map[string]*heldLock{}, began: map[string]int64{}, ready: make(chan struct{}),
	}
	c.makeReady = sync.OnceFunc(func() { close(c.ready) })
	c.ctx, c.cancel = context.WithCancel(context.Background())
	nodes, own := r.Cluster.Client(number)
	if r.Plan.Traffic.PauseInHandoff {
		c.handoff = &handoffPause{quorum: quorum.Majority(len(nodes)), now: r.Log.Now}
		nodes = c.handoff.wrap(nodes)
	}
	c.clock = pausableClock{own, c.gate(), c.dice().ForText("timers")}
	options := r.Options
	options.Clock, options.KeyPrefix, options.Fencing = c.clock, r.Plan.KeyPrefix, r.Plan.Fencing
	options.Owner = history.Owner(number) + r.Plan.Owner
	options.Trace = redlock.Traces(options.Trace, &redlock.Trace{Extended: c.extended, Attempt: c.attempted}, c.setTrace())
	client, err := redlock.NewFrom(nodes, &options)
	if err != nil {
		panic(err) // a plan that passed Validate makes valid options
	}
	c.nodes, c.client = nodes, client
	return c
}

// Begin starts the workers of a round.
func (c *Client) Begin() error {
	c.run.receivers.add(c)
	for i := range c.run.Plan.WorkersOf(c.number) {
		c.workers.Go(func() { c.work(i + 1) })
	}
	return nil
}

// Rest waits for the workers, which exit when the round ends or the client crashes.
func (c *Client) Rest() { c.workers.Wait() }

// Leave shuts the client down. It panics if a lock is still held, because the workers must have
// released or lost every lock by then.
func (c *Client) Leave() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var left *redlock.LeftError
	if errors.As(c.client.Shutdown(ctx), &left) {
		panic("locks are held that were released or lost: " + left.Error())
	}
	c.cancel()
}

// Pause blocks each worker before its next acquisition or write, or in a local handoff if the plan
// has Traffic.PauseInHandoff.
func (c *Client) Pause() (resume func(), err error) {
	gate := c.gate()
	if c.handoff != nil {
		gate = &c.handoff.gate
	}
	c.run.Log.Add(history.Event{Kind: history.Stall, Client: c.number})
	gate.Shut(func() {
		c.run.Log.Add(history.Event{Kind: history.Seen, Client: c.number, Fault: plan.PauseClient, Text: "something of it was stopped"})
	})
	return func() {
		c.run.Log.Add(history.Event{Kind: history.Wake, Client: c.number})
		gate.Open()
	}, nil
}

// A ClockChange says what a fault did to a client's clock.
type ClockChange struct {
	By   time.Duration `json:"by,omitempty"`
	Rate float64       `json:"rate,omitempty"` // the new rate; 0 if unchanged
}

// ClockChanged records the new expiry of each held lock. The cluster owns the clock and has already
// changed it.
func (c *Client) ClockChanged(ClockChange) error {
	c.announceAll()
	return nil
}

// Close closes the client while its workers are still acquiring and holding locks. The history
// records this as a crash, because no lock is released.
func (c *Client) Close() error {
	held := c.markDead()
	err := c.client.Close()
	for _, h := range held {
		if h.lock.Err() == nil {
			panic("a lock is held although its client is closed")
		}
	}
	c.cancel()
	return err
}

// markDead records the client's crash, stops further recording, and returns the locks that the
// client held.
func (c *Client) markDead() (held []*heldLock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead = true
	c.run.RecordCrash(c.number)
	return slices.Collect(maps.Values(c.holds))
}

// Crash ends the client without releasing anything.
func (c *Client) Crash() error {
	c.markDead()
	// Close the connections first, so that a goroutine that notices the cancellation cannot send a
	// release or rollback.
	for _, n := range c.nodes {
		_ = n.Close()
	}
	c.cancel()
	_ = c.client.Close()
	return nil
}

func (c *Client) gate() *Gate { return &c.run.Gates[c.number-1] }

func (c *Client) record(e history.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordLocked(e)
}

func (c *Client) recordLocked(e history.Event) {
	if !c.dead {
		e.Client = c.number
		c.run.Log.Add(e)
		c.run.Progress.Follow(&e)
	}
}

// attempted implements Trace.Attempt.
func (c *Client) attempted(ctx context.Context, i redlock.AttemptInfo) {
	c.run.Attempts.Add(1)
	if i.Err != nil {
		return
	}
	began := clock.WallOf(c.clock).Add(-i.Elapsed)
	if called, ok := ctx.Value(calledKey{}).(time.Time); ok {
		began = called
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.began[i.Token] = began.UnixMicro()
}

// calledKey is the context key for the wall-clock time of a call with the loss guard. That time
// replaces the start of the attempt, because AttemptInfo.Elapsed omits the guard's delay.
type calledKey struct{}

// dice returns the deterministic random source of this incarnation.
func (c *Client) dice() seeded.Dice {
	return c.run.dice.For(uint64(c.number), uint64(c.incarnation))
}
