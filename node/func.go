package node

import (
	"context"
	"strings"
	"sync"
	"time"
)

// Func returns a [Node] with the given name that calls do to execute each command. do may block:
// each call runs in its own goroutine, with a context that is canceled when the request times
// out or the node is closed.
//
// If do has not returned by then, the node answers VoteUnknown and discards the later result. If
// do gives up because the context is done, and does not know whether the command was executed,
// it should return VoteUnknown with any error.
//
// Requests for different keys run concurrently. Requests for the same key run one at a time, in
// order, unless one of them times out.
func Func(name string, do func(ctx context.Context, c *Command) Answer) Node {
	n := &funcNode{name: strings.Clone(name), do: do, last: make(map[string]chan struct{})}
	n.closeCtx, n.cancelClose = context.WithCancelCause(context.Background())
	return n
}

type funcNode struct {
	name        string
	do          func(context.Context, *Command) Answer
	closeCtx    context.Context // canceled by Close
	cancelClose context.CancelCauseFunc

	mu sync.Mutex
	// last holds, for each key, a channel that is closed when the latest request has finished.
	// It is guarded by mu.
	last map[string]chan struct{}
}

func (n *funcNode) String() string { return n.name }

func (n *funcNode) Connect(context.Context) error { return n.errIfClosed() }

func (n *funcNode) Ready() bool { return n.errIfClosed() == nil }

func (n *funcNode) Close() error {
	n.cancelClose(ErrClosed)
	return nil
}

func (n *funcNode) errIfClosed() error {
	if n.closeCtx.Err() != nil {
		return context.Cause(n.closeCtx)
	}
	return nil
}

func (n *funcNode) Send(r *Request) {
	if err := n.errIfClosed(); err != nil {
		r.Answer(Answer{Vote: VoteNotSent, Err: err})
		return
	}
	before, over := n.enqueue(r.Key)
	go func() {
		defer over()
		if err := n.await(before, r.Timeout); err != nil {
			r.Answer(Answer{Vote: VoteNotSent, Err: err})
			return
		}
		if !r.Begin() {
			return
		}
		ctx, cancel := context.WithTimeoutCause(n.closeCtx, r.Timeout, ErrTimeout)
		defer cancel()
		stop := context.AfterFunc(ctx, func() {
			r.Answer(Answer{Vote: VoteUnknown, Err: context.Cause(ctx)})
			over()
		})
		defer stop()
		a := n.do(ctx, r.Command)
		if a.Vote == VoteUnknown && ctx.Err() != nil {
			a.Err = context.Cause(ctx)
		}
		r.Answer(a)
	}()
}

// enqueue orders a request behind earlier requests for key. before is closed when the previous
// request has finished, and is nil if there is none. The caller must call over once its own
// request is answered or abandoned.
func (n *funcNode) enqueue(key string) (before <-chan struct{}, over func()) {
	done := make(chan struct{})
	n.mu.Lock()
	defer n.mu.Unlock()
	before, n.last[key] = n.last[key], done
	return before, sync.OnceFunc(func() {
		n.mu.Lock()
		if n.last[key] == done {
			delete(n.last, key)
		}
		n.mu.Unlock()
		close(done)
	})
}

// await waits for the previous request. It returns an error on timeout or Close.
func (n *funcNode) await(before <-chan struct{}, timeout time.Duration) error {
	if before == nil {
		return nil
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-before:
		return nil
	case <-timer.C:
		return ErrTimeout
	case <-n.closeCtx.Done():
		return n.errIfClosed()
	}
}
