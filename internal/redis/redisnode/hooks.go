package redisnode

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/node"
)

// maxObserved limits the commands of one node whose hooks have not returned, and so the
// goroutines that blocked hooks can hold. The hooks miss further commands.
const maxObserved = 4 * maxInFlight

var errOnlyObserves = errors.New("redlock: a hook can observe a lock command, but cannot send another command")

// An observer shows a node's commands to the hooks of a go-redis client. The hooks of each
// command run in their own goroutine, so they can neither delay nor change the command.
// A nil observer observes nothing.
type observer struct {
	// chain has the client's hooks, followed by a lastHook. No command gets past the lastHook,
	// so chain never takes a connection from the client's pool and needs no Close.
	chain    *redis.Conn
	closeCtx context.Context
	scripts  atomic.Pointer[scripts] // script hashes of the latest connection
	checked  atomic.Bool             // a command has reached the lastHook
	unhooked atomic.Bool             // the client has no hooks, so later commands skip the chain

	mu      sync.Mutex // guards the fields below; no other mutex is locked while it is held
	running int
	idle    chan struct{} // closed when running reaches 0; nil unless a caller is waiting for that
	byCmd   map[*redis.Cmd]*observation
}

func newObserver(closeCtx context.Context, client *redis.Client) *observer {
	o := &observer{chain: client.Conn(), closeCtx: closeCtx, byCmd: map[*redis.Cmd]*observation{}}
	o.scripts.Store(new(scripts))
	o.chain.AddHook(lastHook{o})
	return o
}

func (o *observer) isActive() bool { return o != nil && !o.unhooked.Load() }

// An observation is one command on its way through the hooks.
type observation struct {
	done  chan struct{} // closed when reply and err are set
	reply resp.Value
	err   error
}

// start runs the hooks for r, which is encoded as command. The caller must end the
// observation, which is nil if the hooks will not see the command.
func (o *observer) start(r *node.Request, command []byte) *observation {
	if !o.isActive() || !o.admit() {
		return nil
	}
	seen := &observation{done: make(chan struct{})}
	go o.run(r.Context(), slices.Clone(command), seen)
	return seen
}

// unsent shows the hooks a request that fails before it is written, unless it was withdrawn.
func (o *observer) unsent(r *node.Request, channel string, err error) {
	if o.isActive() && !r.IsAnswered() {
		hash := o.scripts.Load()[scriptOf(r.Command)]
		o.start(r, appendCommand(nil, r.Command, hash, channel, "")).fail(err)
	}
}

// connected records the script hashes that unsent shows.
func (o *observer) connected(loaded scripts) {
	if o != nil {
		o.scripts.Store(&loaded)
	}
}

func (o *observer) admit() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.running >= maxObserved || o.closeCtx.Err() != nil {
		return false
	}
	o.running++
	return true
}

func (o *observer) run(values context.Context, command []byte, seen *observation) {
	ctx := hookContext{o.closeCtx, values}
	args, _, _ := resp.Parse(command) // cannot fail, because appendCommand encoded the command
	cmd := redis.NewCmd(ctx, elementsOf(args)...)
	o.mu.Lock()
	o.byCmd[cmd] = seen
	o.mu.Unlock()
	defer o.forget(cmd)
	_ = o.chain.Process(ctx, cmd) // the hooks' result does not affect the request
}

func (o *observer) forget(cmd *redis.Cmd) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.byCmd, cmd)
	if o.running--; o.running == 0 && o.idle != nil {
		close(o.idle)
		o.idle = nil
	}
}

// wait returns when no hook is running, or when ctx ends.
func (o *observer) wait(ctx context.Context) {
	if o == nil {
		return
	}
	o.mu.Lock()
	if o.running > 0 && o.idle == nil {
		o.idle = make(chan struct{})
	}
	idle := o.idle
	o.mu.Unlock()
	if idle != nil {
		select {
		case <-idle:
		case <-ctx.Done():
		}
	}
}

// replied ends the observation with the server's reply.
func (seen *observation) replied(reply resp.Value) {
	if seen == nil {
		return
	}
	switch reply.Kind {
	case resp.Error:
		seen.err = replyError(reply.Data)
	case resp.Null:
		seen.err = redis.Nil
	default:
		seen.reply = resp.Value{Kind: reply.Kind, Int: reply.Int, Data: slices.Clone(reply.Data)}
	}
	close(seen.done)
}

// fail ends the observation without a reply.
func (seen *observation) fail(err error) {
	if seen != nil {
		seen.err = err
		close(seen.done)
	}
}

// A lastHook ends a hook chain. Instead of sending a command, it waits for the result of the
// command that the node has sent.
type lastHook struct{ *observer }

func (lastHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (lastHook) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(context.Context, []redis.Cmder) error { return errOnlyObserves }
}

func (h lastHook) ProcessHook(redis.ProcessHook) redis.ProcessHook { return h.process }

func (h lastHook) process(_ context.Context, cmder redis.Cmder) error {
	if !h.checked.Swap(true) {
		h.unhooked.Store(isOnlyHook())
	}
	cmd, _ := cmder.(*redis.Cmd)
	h.mu.Lock()
	seen := h.byCmd[cmd]
	h.mu.Unlock()
	if seen == nil {
		return errOnlyObserves
	}
	<-seen.done
	cmd.SetVal(valueOf(seen.reply))
	cmd.SetErr(seen.err)
	return seen.err
}

// isOnlyHook reports whether its caller is the only ProcessHook of the chain. go-redis does not
// export its hooks, but any other hook is on the call stack, or has started another goroutine.
// If go-redis changes its own calls, the result is false, which only costs throughput.
func isOnlyHook() bool {
	want := []string{"/v9.(*hooksMixin).processHook", "/v9.(*Conn).Process", "/redisnode.(*observer).run"}
	callers := make([]uintptr, len(want))
	const skip = 3 // runtime.Callers, isOnlyHook and its caller
	frames := runtime.CallersFrames(callers[:runtime.Callers(skip, callers)])
	for _, name := range want {
		if frame, _ := frames.Next(); !strings.HasSuffix(frame.Function, name) {
			return false
		}
	}
	return true
}

// A hookContext has the values of a request's context, and ends when the node is closed.
type hookContext struct {
	context.Context
	values context.Context
}

func (c hookContext) Value(key any) any { return c.values.Value(key) }

// valueOf converts v as redis.Cmd does.
func valueOf(v resp.Value) any {
	if v.Kind == resp.Array {
		return elementsOf(v)
	}
	return scalarOf(v)
}

// elementsOf converts an array. Lock commands and their replies have no nested arrays.
func elementsOf(array resp.Value) []any {
	elements := make([]any, array.Int)
	for i := range elements {
		element, size, _ := resp.Parse(array.Data) // the whole array has been parsed before
		elements[i], array.Data = scalarOf(element), array.Data[size:]
	}
	return elements
}

func scalarOf(v resp.Value) any {
	switch v.Kind {
	case resp.Integer:
		return v.Int
	case resp.String:
		return string(v.Data)
	default:
		return nil
	}
}
