package lockkey

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/alarm"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// A round sends one command to the nodes in parallel. It drives a roundstate.Round: this file
// runs the actions, and answer.go and deadline.go supply the events.
type round struct {
	tracker   *tracker
	op        operation
	command   node.Command
	requests  []request     // by node
	timeout   time.Duration // for each request
	drift     time.Duration // the drift allowance for the command's TTL
	minUptime time.Duration // the uptime that a node needs for its yes to count; see guard.go

	start      time.Duration // just before the first request was sent
	began      time.Time     // the same instant by the system clock, for latencies
	decided    chan struct{}
	unfinished atomic.Int32 // requests that have not ended, or whose last actions are still running

	mayBeDenied bool // see nodeset.Observation

	state    roundstate.Round // guarded by tracker.mu once the round has started
	deadline alarm.Alarm
	timers   []clock.Timer // started by round.after; guarded by tracker.mu
}

// A request is a round's command to one node.
type request struct {
	node.Request
	ballot ballot        // zero unless an answer was counted; guarded by tracker.mu
	events atomic.Uint32 // flags for a delete that a handoff replaces; see deleteDue
}

// An operation customizes a round. Operations embed round and override its defaults.
type operation interface {
	node.Receiver
	roundstate.Driver
	// answered is called after node i's answer was recorded, and before its actions run.
	answered(i int, a node.Answer, receipt roundstate.Receipt)
}

// newRound returns a round with the default operation.
func newRound(t *tracker, goal roundstate.Goal, command node.Command) *round {
	r := &round{}
	r.init(t, r, goal, command)
	return r
}

// init plans a round that asks every node and needs a quorum.
func (r *round) init(t *tracker, op operation, goal roundstate.Goal, command node.Command) {
	nodes := t.env.Nodes
	r.tracker, r.op, r.command, r.decided = t, op, command, make(chan struct{})
	r.drift = t.drift
	r.minUptime = minUptime(command.Op, nodes.RestartWindow)
	r.state.Plan = roundstate.Plan{Goal: goal, Need: nodes.Quorum, Nodes: nodeset.All(len(nodes.Members))}
	r.requests = make([]request, len(nodes.Members))
	for i := range r.requests {
		req := &r.requests[i]
		req.Command, req.To, req.Index = &r.command, op, i
	}
	r.setTimeout(t.timeout)
}

// setTimeout sets how long each node may take. The round must not have started.
func (r *round) setTimeout(timeout time.Duration) {
	if nodes := r.nodes(); nodes.Timeout().IsLong() && timeout == nodes.ReplyTimeout {
		timeout = nodes.Members[0].ReplyTimeout() // the default for an only node grows with its latency
	}

	r.timeout = timeout
	for i := range r.requests {
		r.requests[i].Timeout = timeout
	}
}

func (r *round) nodes() *nodeset.Set { return r.tracker.env.Nodes }

func (r *round) answered(int, node.Answer, roundstate.Receipt) {}

// Context provides the result of node.Request.Context.
func (r *round) Context() context.Context { return context.WithoutCancel(r.tracker.ctx) }

// launch starts the round and sends its requests.
func (r *round) launch() {
	roundstate.Run(r.begin(make([]roundstate.Action, 0, 8)))
	r.startTimers()
	if r.command.Op != node.OpAcquire { // an acquisition is itself a check of the nodes
		r.tracker.env.Recheck()
	}
}

// begin starts the round, and appends its first actions to out. Until a round of deletes has
// finished, the token counts as an orphan and a shutdown waits.
func (r *round) begin(out []roundstate.Action) []roundstate.Action {
	t, nodes := r.tracker, r.nodes()
	if r.command.Op.Deletes() {
		nodes.Orphans.Add(t.value)
		nodes.Activity.Enter()
	}
	r.began, r.start = time.Now(), nodes.Now()
	r.state.Op, r.state.Driver = r.command.Op, r.op
	r.unfinished.Store(int32(r.state.Nodes.Len()))
	t.mu.Lock()
	defer t.mu.Unlock()
	return r.state.Start(out, &t.state)
}

// Do implements roundstate.Driver.
func (r *round) Do(a roundstate.Action) {
	nodes, req := r.nodes(), &r.requests[a.Node]
	switch a.Kind {
	case roundstate.Send:
		r.send(req, a)
	case roundstate.Withdraw:
		if !req.Withdraw(node.ErrWithdrawn) {
			r.giveUp(req)
		}
	case roundstate.WithdrawUnneeded:
		req.Withdraw(nodes.Errors.NotAsked)
	case roundstate.WithdrawSuspect:
		req.Withdraw(nodes.Errors.Suspect)
	case roundstate.Decide:
		close(r.decided)
	case roundstate.Contend:
		r.contend()
	case roundstate.CleanUp:
		r.tracker.startCleanup(a)
	case roundstate.Settle:
		nodes.Members[a.Node].SetAnswered(r.tracker.value)
	}
}

func (r *round) send(req *request, a roundstate.Action) {
	member := r.nodes().Members[a.Node]
	if a.Optional && !member.Admit(&req.Request) {
		req.Withdraw(r.nodes().Errors.Suspect)
		return
	}
	if !a.Delayed {
		req.Sent = r.began
	}
	member.Send(&req.Request)
}

// finish is called when every request has ended, and any cleanup has been registered.
func (r *round) finish() {
	r.nodes().Alarms.Stop(&r.deadline)
	for _, timer := range r.timers { // no longer changes, so tracker.mu is not needed; see round.after
		timer.Stop()
	}
	if r.command.Op.Deletes() {
		r.nodes().Orphans.Remove(r.tracker.value)
		r.nodes().Activity.Leave()
	}
}

// wait waits for the decision. If ctx or stop ends first, it returns the cause. A decision does
// not count once the client is closed, because closing fails the outstanding requests.
func (r *round) wait(ctx, stop context.Context) error {
	select {
	case <-r.decided: // a decision takes precedence over cancellation
	default:
		select {
		case <-r.decided:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-stop.Done():
			return context.Cause(stop)
		}
	}
	if r.nodes().Activity.IsClosed() {
		return node.ErrClosed
	}
	return nil
}
