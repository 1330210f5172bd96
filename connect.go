package redlock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// Connect waits until a quorum of nodes is ready, which makes the first
// acquisition as fast as later ones. It is never necessary. The error wraps
// ErrNoQuorum if so many nodes failed that none is possible, the context's
// error if ctx ended first, or ErrClosed. What was begun goes on: later
// acquisitions profit.
func (c *Client) Connect(ctx context.Context) error {
	if !c.valid() {
		return invalidClient()
	}
	if err := c.fleet.errIfClosed(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.fleet.drainCtx, func() { cancel(ErrClosed) })()

	decision, ballots := quorum.Call(ctx, len(c.fleet.voters), c.fleet.quorum, c.fleet.connectNode, nil)
	if decision == quorum.Won {
		return nil
	}
	if err := c.fleet.errIfClosed(); err != nil {
		return err
	}
	e := &QuorumError{Op: "connect", Need: c.fleet.quorum, Class: ErrNoQuorum}
	for i, b := range ballots {
		b.Answer.Node = c.fleet.voters[i].name // also of one that has not answered
		e.Nodes = append(e.Nodes, b.Answer)
	}
	if ctx.Err() != nil {
		e.Class = nil
		return e.withContext(ctx)
	}
	return e
}

func (f *fleet) connectNode(ctx context.Context, i int) (NodeResult, quorum.Vote) {
	if err := f.voters[i].node.Connect(ctx); err != nil {
		return NodeResult{Vote: node.VoteNotSent, Err: err}, quorum.Fault
	}
	return NodeResult{Vote: node.VoteYes}, quorum.Yes
}

// A connecting is one wait for a quorum of nodes to be connected, which all callers
// share that come meanwhile.
type connecting struct {
	began time.Time
	retry bool          // it directly follows a wait that failed
	nodes []NodeResult  // so far; guarded by fleet.mu
	done  chan struct{} // closed when won is set
	won   bool
}

// slowConnect is how long connecting may take before it counts as an outage for a
// caller whose context ends meanwhile.
const slowConnect = time.Second

var errConnecting = errors.New("still connecting")

// An outageError reports that a context ended while no quorum was reachable.
type outageError struct {
	error  // the context's cause
	waited time.Duration
	nodes  []NodeResult
}

// addOutage sets the class and the per-node causes if err is an outageError.
func (e *QuorumError) addOutage(err error) {
	var outage *outageError
	if errors.As(err, &outage) {
		e.Class, e.Nodes, e.Connecting = ErrNoQuorum, outage.nodes, outage.waited
	}
}

// connectInterrupted returns the error of a caller whose context ended during w. A
// context that is merely shorter than a healthy handshake is not an outage.
func (f *fleet) connectInterrupted(ctx context.Context, w *connecting, waited time.Duration) error {
	if _, able := f.health(); able >= f.quorum && !w.retry && time.Since(w.began) < max(slowConnect, f.nodeTimeout) {
		return context.Cause(ctx)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return &outageError{context.Cause(ctx), waited, slices.Clone(w.nodes)}
}

// isReady reports whether a quorum of nodes can be asked at once.
func (f *fleet) isReady() bool {
	ready := 0
	for _, v := range f.voters {
		if v.node.Ready() {
			ready++
		}
		if ready >= f.quorum {
			return true
		}
	}
	return false
}

// awaitConnected waits until a quorum of nodes can be asked, so that no round is
// staked on connections that are gone. It returns how long it has waited if a quorum
// was still not connected after limit, or turned out to be out of reach, and an error
// if ctx or life ended first.
//
// What other callers wait for began before and may be about to fail for a reason that
// is over: then there is another wait.
func (f *fleet) awaitConnected(ctx, life context.Context, limit time.Duration) (inVain time.Duration, err error) {
	if f.isReady() {
		return 0, nil
	}
	began := time.Now()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for mine := false; !mine; {
		var w *connecting
		w, mine = f.connecting()
		select {
		case <-w.done:
			if w.won || f.isReady() {
				return 0, nil
			}
		case <-timer.C:
			return time.Since(began), nil
		case <-ctx.Done():
			return 0, f.connectInterrupted(ctx, w, time.Since(began))
		case <-life.Done():
			return 0, context.Cause(life)
		}
	}
	return time.Since(began), nil
}

// connecting returns the wait under way, or begins one, which begins tells.
func (f *fleet) connecting() (w *connecting, begins bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.connects != nil {
		return f.connects, false
	}
	w = &connecting{began: time.Now(), retry: time.Since(f.connectFailed) < f.connectTimeout, done: make(chan struct{})}
	for _, v := range f.voters {
		w.nodes = append(w.nodes, NodeResult{Node: v.name, Vote: node.VoteNotSent, Err: errConnecting})
	}
	f.connects = w
	go f.connectQuorum(w)
	return w, true
}

// connectQuorum connects the nodes until w is decided.
func (f *fleet) connectQuorum(w *connecting) {
	ctx, cancel := context.WithTimeout(f.closeCtx, f.connectTimeout)
	defer cancel()
	decision, _ := quorum.Call(ctx, len(f.voters), f.quorum, func(ctx context.Context, i int) (NodeResult, quorum.Vote) {
		result, vote := f.connectNode(ctx, i)
		if ctx.Err() == nil {
			f.mu.Lock()
			defer f.mu.Unlock()
			w.nodes[i].Vote, w.nodes[i].Err = result.Vote, result.Err
		}
		return result, vote
	}, nil)
	w.won = decision == quorum.Won
	f.mu.Lock()
	f.connects, f.connectFailed = nil, time.Time{}
	if !w.won {
		f.connectFailed = time.Now()
	}
	f.mu.Unlock()
	close(w.done)
}
