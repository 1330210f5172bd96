package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// MaxLocalDelay limits how long a busy client waits beyond Options.NodeTimeout, both
// to start an acquisition attempt and to complete a round. After that the call fails
// with [ErrOverloaded].
const MaxLocalDelay = 10 * time.Second

// maxAttempts limits the concurrent acquisition attempts of a client. Further callers
// wait before they send anything, so the wait costs no validity, and extensions and
// releases never queue behind them.
const maxAttempts = 512

var errNoSlot = errors.New("too many concurrent acquisitions")

// admit waits for connections, unless an earlier wait for them failed, and then
// for a slot. If it returns nil, the caller must call freeSlot.
func (q *acquisition) admit(inVain *time.Duration, try int) *failure {
	f := q.client.fleet
	var err error
	if *inVain == 0 {
		*inVain, err = f.awaitConnected(q.ctx, f.drainCtx, f.connectTimeout)
	}
	if err == nil {
		err = q.takeSlot()
	}
	if err == nil {
		return nil
	}
	e := &QuorumError{Op: node.OpAcquire.String(), Name: q.name, Need: f.quorum}
	e.addOutage(err)
	if errors.Is(err, errNoSlot) {
		e.Class, e.delayed = ErrNoQuorum, q.isOverloaded()
	}
	a := q.newAttempt()
	if e.Class != nil {
		q.traceAttempt(a, try, e)
		q.decided(e, f.now())
	}
	if errors.Is(err, errNoSlot) {
		return &failure{claim: a.claim, err: e, timedOut: true}
	}
	return q.brokenOff()
}

// slots returns the FIFO semaphore that limits the caller's attempts. Calls that raise
// NodeTimeout have their own, so that they cannot delay other calls during an outage.
func (q *acquisition) slots() chan struct{} {
	f := q.client.fleet
	if q.opts.NodeTimeout > f.nodeTimeout {
		return f.slowAttempts
	}
	return f.attempts
}

// takeSlot waits for a slot. It returns errNoSlot, or the cause of an interruption.
func (q *acquisition) takeSlot() error {
	select {
	case q.slots() <- struct{}{}:
		return nil
	default:
	}
	q.throttled = true
	timer := time.NewTimer(q.opts.NodeTimeout + MaxLocalDelay)
	defer timer.Stop()
	select {
	case q.slots() <- struct{}{}:
		return nil
	case <-timer.C:
		return errNoSlot
	case <-q.ctx.Done():
		return context.Cause(q.ctx)
	case <-q.client.fleet.drainCtx.Done():
		return errClosed
	}
}

func (q *acquisition) freeSlot() { <-q.slots() }

// isOverloaded reports whether the caller had to wait for a slot although a quorum is
// healthy. During an outage, the slots are full because attempts time out.
func (q *acquisition) isOverloaded() bool {
	_, able := q.client.fleet.health()
	return q.throttled && able >= q.client.fleet.quorum
}
