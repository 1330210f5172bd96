package redisnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/node"
)

// Timing of the listener, which is the Pub/Sub connection that receives queue grants.
const (
	listenerIdle  = 30 * time.Second       // an unused listener is closed after this time
	listenerBeat  = time.Second            // minimum interval between checks; see watch
	listenerPause = 200 * time.Millisecond // backoff after a failed attempt to subscribe
)

// ListenerPolls is the number of poll intervals between two PINGs of a listener, so that the PINGs
// become rarer together with the polls.
const ListenerPolls = 8

// handshakeWait returns how long a request waits for a new listener or slot map: enough round
// trips for a handshake, but at most a second unless its own timeout is longer.
func handshakeWait(timeout time.Duration) time.Duration {
	return max(min(8*timeout, time.Second), timeout)
}

// listen opens a listener, and reads its messages until the connection ends.
func (t *turns) listen() {
	c, err := t.subscribe()
	t.begin(c, err)
	if err != nil {
		return
	}
	t.watch(c, false, ListenerPolls*node.MaxWait) // so that the first check sends a PING
	err = t.readMessages(c)
	if t.sender.closeCtx.Err() != nil {
		err = node.ErrClosed
	}
	t.closeListener(c, nodeError(err))
}

// subscribe opens a connection and subscribes it to t.channel. The error wraps node.ErrUnsupported
// if the server refuses the subscription for a lasting reason.
func (t *turns) subscribe() (*socket, error) {
	opt := t.sender.lockOptions()
	opt.Protocol = 2 // RESP3 would deliver messages as pushes, which socket discards
	var refused error
	greet := func(ctx context.Context, client *redis.Client) error {
		messages := client.Subscribe(ctx)
		defer messages.Close()
		err := messages.Subscribe(ctx, t.channel)
		if err != nil {
			return err
		}
		_, err = messages.Receive(ctx)
		if IsReply(err) && !IsRefusedLogin(err) || errors.Is(err, io.EOF) { // some proxies hang up
			refused = err
		}
		return err
	}
	// A subscriber cannot send AUTH. It reconnects when the server ends its login.
	c, err := t.sender.open(t.sender.closeCtx, opt, greet)
	if refused == nil {
		return c, err
	}
	if c != nil {
		c.cancel()
	}
	if hasReply(refused, transientReplies) || redis.HasErrorPrefix(refused, "BUSY") {
		return nil, refused
	}
	return nil, fmt.Errorf("%w: %w", node.ErrUnsupported, refused)
}

// begin installs the listener c and sends the pending requests. If err is set, it fails them.
func (t *turns) begin(c *socket, err error) {
	t.mu.Lock()
	pending := t.pending
	t.listener, t.listening, t.pending = c, false, nil
	switch {
	case errors.Is(err, node.ErrUnsupported):
		t.refusal, t.until = node.Answer{Vote: node.VoteError, Err: err}, time.Now().Add(jitter(listenerIdle))
	case err != nil:
		t.refusal, t.until = notSent(err), time.Now().Add(jitter(listenerPause))
	}
	refusals := make([]node.Answer, len(pending))
	for i, w := range pending {
		switch {
		case !w.timer.Stop(): // the request has already been withdrawn
		case err != nil:
			refusals[i] = t.refusal
		default:
			refusals[i] = notSent(t.enqueueLocked(w.r))
		}
	}
	t.mu.Unlock()
	for i, refusal := range refusals {
		if refusal.Vote != 0 {
			pending[i].r.Answer(refusal)
		}
	}
}

// readMessages delivers queue grants until the connection ends, and returns the cause.
func (t *turns) readMessages(c *socket) error {
	for {
		v, _, err := c.receive()
		if err != nil {
			return err
		}
		t.heard.Store(true) // an error reply counts: the user may lack permission to PING
		if m, ok := v.Tuple(resp.String, resp.String, resp.String); ok && string(m[0].Data) == "message" {
			t.handleMessage(string(m[2].Data))
		}
	}
}

// watch checks the listener periodically. It closes a listener that is no longer used, or that has
// not answered the previous check's PING. unchecked is the time since the last PING.
func (t *turns) watch(c *socket, pinged bool, unchecked time.Duration) {
	beat := max(listenerBeat, t.sender.settings.NodeTimeout)
	time.AfterFunc(beat, func() {
		if t.hasWaiters() { // they send nothing between polls, but must leave a former master too
			t.sender.startMasterCheck(maxMasterAge)
		}

		switch {
		case t.retire(c) || pinged && !c.hasInput() && !t.heard.Load():
			t.closeListener(c, node.ErrTimeout)
		case t.needsPing(unchecked + beat):
			t.heard.Store(false)
			_, _ = c.Write(resp.AppendCommand(nil, "ping")) // readMessages sees any connection error too
			t.watch(c, true, 0)
		default:
			t.watch(c, false, unchecked+beat)
		}
	})
}

// hasWaiters reports whether any request waits for a grant.
func (t *turns) hasWaiters() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.expected) > 0
}

// needsPing reports whether unchecked, the time since the last PING, spans ListenerPolls poll
// intervals of any waiting request.
func (t *turns) needsPing(unchecked time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range t.expected {
		if unchecked >= ListenerPolls*min(w.r.Wait, node.MaxWait) {
			return true
		}
	}
	return false
}

// retire reports whether c is closed or idle. It detaches an idle c, so that no new request uses
// it.
func (t *turns) retire(c *socket) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.listener != c: // c has already been closed
		return true
	case len(t.expected) > 0:
		t.used = time.Now()
		return false
	case time.Since(t.used) < listenerIdle:
		return false
	}
	t.listener = nil
	return true
}

// closeListener closes c. If c is the current listener, it ends all waits with cause.
func (t *turns) closeListener(c *socket, cause error) {
	c.cancel()
	t.mu.Lock()
	counts := t.listener == c
	if counts {
		t.listener = nil
	}
	t.mu.Unlock()
	if counts {
		t.abandon(cause)
	}
}
