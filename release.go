package redlock

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/node"
)

// A releaseCall is one attempt to release a lock. Concurrent calls of Release share it.
type releaseCall struct {
	done chan struct{} // closed after err is set
	err  error
}

var errEnded = errors.New("it had ended before the release")

// Release gives up the lock and deletes its key on every node. It returns as soon as a quorum
// is known not to have the key, and the other deletes continue in the background. Whatever the
// result, the lock is no longer held. If [Options].MinHold has not passed, a marker replaces
// the key.
//
// The deletes are sent even if ctx has ended. ctx limits only the wait for connections.
//
// The error wraps:
//   - [ErrLost] if the validity had ended, or the nodes had lost the key. Another holder may
//     have run. A release within StopMargin is in time.
//   - [ErrNoQuorum] if too few nodes confirmed. The client keeps trying in the background,
//     and [Client.Shutdown] waits for that. Release can be called again, but do not loop
//     until it succeeds: if writes of the key were lost, it may never be confirmed.
//   - [ErrReleased] if another call has released or detached the lock.
//   - [ErrClosed] if the client is closed. The keys remain until they expire.
func (l *Lock) Release(ctx context.Context) error {
	if !l.valid() {
		return invalidLock("Release")
	}
	return l.releaseWith(ctx, l.opts.MinHold)
}

// releaseWith is Release with the given minimum hold.
func (l *Lock) releaseWith(ctx context.Context, minHold time.Duration) error {
	// Enter before the lock stops being held, so that Shutdown sees one or the other.
	l.client.nodes.Activity.Enter()
	defer l.client.nodes.Activity.Leave()
	hook := l.opts.Trace.Released
	if hook == nil {
		return l.releaseOnce(ctx, minHold)
	}
	began := time.Now()
	err := l.releaseOnce(ctx, minHold)
	hook(ctx, ReleasedInfo{LockInfo: l.info(), Elapsed: time.Since(began), Err: err})
	return err
}

// releaseOnce releases the lock, or shares the result of another call that does or did.
func (l *Lock) releaseOnce(ctx context.Context, minHold time.Duration) error {
	now := l.now()
	_ = l.check(now) // an expired lock is lost, not released

	l.mu.Lock()
	if other := l.release; other != nil {
		l.mu.Unlock()
		<-other.done
		if other.err == nil {
			return l.endError(ErrReleased)
		}
		return other.err
	}
	call := &releaseCall{done: make(chan struct{})}
	l.release = call
	if !l.released {
		l.released, l.late = true, now >= l.lease.End || l.denied
	}
	late := l.late
	l.stopDelayingShutdownLocked() // this call deletes the keys now
	_ = l.endAndUnlock(ErrReleased)

	call.err = l.deleteKey(ctx, minHold, late)
	if errors.Is(call.err, ErrNoQuorum) { // the next call tries again
		l.mu.Lock()
		l.release = nil
		l.mu.Unlock()
	}
	close(call.done)
	return call.err
}

// deleteKey deletes the key of a lock that has ended. late means that it was lost first.
func (l *Lock) deleteKey(ctx context.Context, minHold time.Duration, late bool) error {
	nodes, state := l.client.nodes, l.state()
	if nodes.Activity.IsClosed() {
		return l.endError(ErrClosed)
	}
	l.key.Retire(state.End)
	var connectWait time.Duration
	if left := state.Remaining(l.now()); left > 0 && ctx.Err() == nil {
		connectWait, _ = nodes.AwaitQuorum(ctx, nodes.Activity.Closed, min(nodes.ConnectTimeout, left))
	}

	l.place.NoteInterruption(ctx)
	now := l.now()
	release := l.sendRelease(state.MarkerTTL(minHold, now), late)
	found := release.Wait()
	l.client.scheduler.Released(l.key.Path(), release, now-state.Since)
	switch {
	case found.Err != nil:
		return l.endError(ErrClosed)
	case !late && found.Verdict == lockkey.Held:
		return nil
	}
	err := l.client.noQuorumError(node.OpRelease, l.Name(), found.Replies(), connectWait)
	if late || found.Verdict == lockkey.Lost {
		err.Class = ErrLost
	}
	if late {
		return l.endError(ErrLost, errEnded, err)
	}
	return err
}

// sendRelease sends the deletes and lets the client's next waiter proceed. That waiter gets
// the key directly only after an ordinary release.
func (l *Lock) sendRelease(markerTTL time.Duration, late bool) *lockkey.Release {
	if markerTTL == 0 && !late && !l.client.nodes.Activity.IsDraining() {
		return l.place.Release(l.key)
	}
	defer l.place.Done()
	return l.key.Release(markerTTL)
}
