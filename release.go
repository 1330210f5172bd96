package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A release is one round of Lock.Release. Calls that come while it is under way
// share it.
type release struct {
	done chan struct{} // closed when err is set
	err  error
}

// Release gives the lock up and deletes its key on every node where it is still
// ours, also if ctx has ended: of ctx only the values count, for Trace. Whatever the
// result, the handle is not held afterwards, keep-alive has ended and no extension is
// sent any more. It returns at a quorum of confirmations, or when the nodes time out; the
// rest goes on without the caller. If fewer nodes are connected than a quorum, it first waits
// until one is, at most ConnectTimeout. If some of Options.MinHold is left, the key is not
// deleted but replaced by a mark that nobody holds.
//
//   - nil: nothing of the lock is left on a quorum of nodes, and it had not
//     ended before the call.
//   - ErrLost: its validity was over before the call, or so many nodes had lost it
//     that no quorum can have held it to the end: somebody else may have run. In
//     doubt it is nil. Its keys are deleted all the same. A lock
//     that Err reports as lost, but that is released within its StopMargin, was
//     given up in time: nil.
//   - ErrNoQuorum: too few nodes confirmed. Calling Release again tries again;
//     until then the client goes on by itself, and where it cannot, the keys run
//     out with their TTL.
//   - ErrReleased: it was released already, with nil; one of several calls at
//     the same time has the nil. After ErrLost, ErrLost again.
//   - ErrClosed: the client is closed; nothing was sent, the keys run out with
//     their TTL.
//   - ErrInvalid: l is nil or zero.
func (l *Lock) Release(ctx context.Context) error {
	if !l.ok() {
		return errNilLock("Release")
	}
	t := l.client.fleet.trace
	if t.Released == nil {
		return l.release(ctx)
	}
	start := time.Now()
	err := l.release(ctx)
	t.Released(ctx, ReleasedInfo{LockInfo: l.info(), Elapsed: time.Since(start), Err: err})
	return err
}

func (l *Lock) release(ctx context.Context) error {
	l.client.fleet.enter() // before the lock stops being held, so that Shutdown sees one or the other
	defer l.client.fleet.leave()
	now := l.client.fleet.now()
	_ = l.check(now) // what is over is lost, not released

	l.mu.Lock()
	if l.outcome != nil {
		defer l.mu.Unlock()
		return l.again(l.outcome.err)
	}
	if under := l.releasing; under != nil {
		l.mu.Unlock()
		<-under.done
		return l.again(under.err)
	}
	this := &release{done: make(chan struct{})}
	l.releasing = this
	if !l.released {
		l.released, l.late = true, now >= l.end || l.denied
	}
	late := l.late
	if l.reason == nil {
		_ = l.endAndUnlock(ErrReleased)
	} else {
		l.mu.Unlock()
	}

	err := l.deleteEverywhere(ctx, late)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.releasing, this.err = nil, err
	if !errors.Is(err, ErrNoQuorum) { // which is to be tried again
		l.outcome = this
	}
	close(this.done)
	return err
}

// again returns what a call gets that shares a release with the one that made
// it, whose result is err.
func (l *Lock) again(err error) error {
	if err == nil {
		return &endError{name: l.claim.name, class: ErrReleased}
	}
	return err
}

// deleteEverywhere runs the round. late: the lock had ended before.
func (l *Lock) deleteEverywhere(ctx context.Context, late bool) error {
	c := l.client
	if c.fleet.isClosed() {
		return &endError{name: l.claim.name, class: ErrClosed}
	}
	l.claim.close()
	l.claim.withdrawUnsent()
	end := l.endTime()
	l.claim.expires(end)
	inVain := time.Duration(0)
	if left := end - c.fleet.now(); left > 0 && ctx.Err() == nil {
		inVain, _ = c.fleet.awaitConnected(ctx, c.fleet.closeCtx, min(c.opts.ConnectTimeout, left))
	}
	r := l.newRelease(late)
	r.ask(true)
	if r.wait(context.Background(), c.fleet.closeCtx) != nil {
		return &endError{name: l.claim.name, class: ErrClosed}
	}
	held := l.claim.couldHold()
	if !late && held && l.isDeleted() {
		return nil
	}
	e := &QuorumError{Op: node.OpRelease.String(), Name: l.claim.name, Need: c.fleet.quorum, Nodes: r.results(), Connecting: inVain, Class: ErrNoQuorum}
	switch {
	case late:
		e.Class = ErrLost
		return &endError{name: l.claim.name, class: ErrLost, why: []error{errEnded, e}}
	case !held:
		e.Class = ErrLost
	}
	return e
}

// newRelease returns a round that deletes the lock, or leaves a mark. It gives the
// lock to the next caller of this client, or lets that one ask for it.
func (l *Lock) newRelease(late bool) *round {
	c := l.claim
	r := c.newDeletion(len(c.fleet.voters), l.markFor())
	if c.turn == nil {
		return r
	}
	r.onSent = c.turn.end
	if late || r.command.Op != node.OpRelease || c.fleet.errIfClosed() != nil {
		return r
	}
	if next, tell := c.turn.successor(); next != nil {
		r.command.Pass, r.command.TTL = false, 0 // no node gives the key to another client, but see wakeNext
		r.successor = next.claim.newRound(node.OpSwap, next.lease.ttl, c.fleet.quorum)
		r.successor.startAfter(c)
		next.sent = r.successor
		r.onSent = func() {
			r.successor.completed()
			tell()
		}
	}
	return r
}

// isDeleted reports whether nothing of the lock, which was released, is left on a quorum of
// nodes.
func (l *Lock) isDeleted() bool { return l.claim.clean() >= l.client.fleet.quorum }

// markFor returns how long a mark is to keep others out, in whole milliseconds; 0: there
// is to be none.
func (l *Lock) markFor() time.Duration {
	if l.claim.opts.MinHold == 0 {
		return 0
	}
	return max(l.since+l.claim.opts.MinHold-l.client.fleet.now(), 0).Truncate(time.Millisecond)
}

// endTime returns when the lock's validity ends: from then on its keys may have run out.
func (l *Lock) endTime() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end
}

var errEnded = errors.New("it had ended before the release")
