package redlock

import (
	"context"
	"sync"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// A fleet is the nodes of a client as a body of voters, with all that rounds, claims and
// reapers need of the client.
//
// The order of the mutexes: Lock.mu, then Client.mu. No other two are ever held at
// once: claim.mu, round.mu, voter.mu, fleet.mu, orphans.mu and renewals.mu are released
// before anything is called that takes another or that sends, answers or traces.
type fleet struct {
	voters  []*voter
	quorum  int
	clock   clock.Clock
	origin  time.Duration // just before the first reading of clock
	trace   *Trace
	orphans *orphans
	lines   *lines
	fences  string // the nodes' counters; "" without fencing
	floors  floors

	attempts, slowAttempts chan struct{} // semaphores; see admission.go

	nodeTimeout    time.Duration
	connectTimeout time.Duration

	closeCtx    context.Context // ends at Close
	cancelClose context.CancelCauseFunc
	drainCtx    context.Context // ends at Shutdown or Close
	cancelDrain context.CancelCauseFunc

	mu            sync.Mutex
	connects      *connecting   // the wait for connections under way; nil: none; guarded by mu
	connectFailed time.Time     // when the last such wait failed; zero if it succeeded; guarded by mu
	running       int           // acquisitions, calls of Do and deletions under way; guarded by mu
	idle          chan struct{} // created by the first waiter, closed when running drops to 0; guarded by mu
}

func newFleet(nodes []node.Node, o *Options) *fleet {
	f := &fleet{
		quorum: quorum.Majority(len(nodes)),
		clock:  o.Clock, origin: o.Clock.Now() - 1, trace: o.Trace,
		orphans:     newOrphans(2 * o.NodeTimeout), // an attempt has its answers within one
		nodeTimeout: o.NodeTimeout, connectTimeout: o.ConnectTimeout,
	}
	f.attempts, f.slowAttempts = make(chan struct{}, maxAttempts), make(chan struct{}, maxAttempts)
	f.lines = newLines(f.now)
	f.floors.clock = o.Clock
	if o.Fencing {
		f.fences = o.KeyPrefix + fencesName
	}
	for _, n := range nodes {
		f.voters = append(f.voters, newVoter(f, n))
	}
	f.closeCtx, f.cancelClose = context.WithCancelCause(context.Background())
	f.drainCtx, f.cancelDrain = context.WithCancelCause(f.closeCtx)
	return f
}

// now is always positive, so zero can stand for "never".
func (f *fleet) now() time.Duration { return f.clock.Now() - f.origin }

func (f *fleet) isClosed() bool { return f.closeCtx.Err() != nil }

// errIfClosed returns ErrClosed if nothing may be acquired any more.
func (f *fleet) errIfClosed() error {
	if f.drainCtx.Err() != nil {
		return errClosed
	}
	return nil
}

// health returns which nodes are suspect, as bits, and how many nodes can be expected
// to vote.
func (f *fleet) health() (suspects uint64, able int) {
	for i, v := range f.voters {
		switch v.state() {
		case healthy:
			able++
		case suspect:
			suspects |= 1 << i
		}
	}
	return suspects, able
}

// enter and leave count what Shutdown waits for: acquisitions, calls of Do, and
// deletions.
func (f *fleet) enter() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running++
}

// enterAcquisition is enter, unless nothing may be acquired any more.
func (f *fleet) enterAcquisition() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.drainCtx.Err() != nil {
		return false
	}
	f.running++
	return true
}

func (f *fleet) leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running--
	if f.running == 0 && f.idle != nil {
		close(f.idle)
		f.idle = nil
	}
}

// whenIdle returns a channel that is closed when nothing is counted any more.
func (f *fleet) whenIdle() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running == 0 {
		return closedChan
	}
	if f.idle == nil {
		f.idle = make(chan struct{})
	}
	return f.idle
}

// stopAcquiring ends all acquiring. What enterAcquisition let in before is counted.
func (f *fleet) stopAcquiring() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cancelDrain(ErrClosed)
}
