package retry

import (
	"context"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/waitlist"
)

// The callers of one client that wait for the same lock form a wait list, and only the first talks
// to the nodes. It waits on behalf of all of them: if it gives up, the next caller continues the
// same wait. Otherwise, in steady traffic, no caller would be first for long enough to get through
// a node's queue, or to find out that the queue is stuck.

// A waiter is a caller's record in the wait list. The previous caller may set key or wait before it
// wakes this caller.
type waiter struct {
	spec lockkey.Spec
	key  *lockkey.Key    // the key to which a holder has handed off the lock
	wait *unfinishedWait // the wait of a caller that did not get the lock
}

// An unfinishedWait is the part of a Loop that belongs to the client rather than to one caller.
type unfinishedWait struct {
	spot   queueSpot
	front  bool // see step
	watch  queueWatch
	holder holder
}

// join prepares the first step. A caller that will queue joins its client's wait list.
func (l *Loop) join() {
	s, key := l.scheduler, l.waiter.spec.Key
	if reply, ok := s.releases.Load(key); ok && !l.await(l.ctx, reply.(context.Context).Done(), nil) {
		return
	}
	if !l.planner.Wait {
		if at, ok := s.waiters.PassedAt(key); ok { // do not overtake the client that was just woken
			l.step.delay = at + min(headStart, l.planner.RetryMin) - s.nodes.Now()
		}
	}
	if !l.planner.queues() {
		return
	}

	entry := s.waiters.Join(key, &l.waiter)
	l.place.entry = entry
	l.step.queue = entry.Contended()
	l.behind = entry.Ready() != nil
}

// awaitFront waits until the caller is first in the wait list, or the loop is interrupted. It
// reports whether the previous caller has handed off the lock to l.key.
func (l *Loop) awaitFront() (handedOff bool) {
	entry := l.place.entry
	if !l.await(l.ctx, entry.Ready(), nil) {
		l.last = l.obstacle()
		if entry.Cancel() {
			return false
		}
		<-entry.Ready() // the caller became first as it gave up, so it must pass on what it receives
	}

	l.behind = false
	l.continueWait()
	if l.waiter.key == nil {
		return false
	}
	l.key = l.waiter.key
	l.waiter.key = nil
	if l.interrupted {
		l.key.Discard()
		return false
	}
	return true
}

// obstacle returns the latest reason why the callers in the wait list do not have the lock, or nil.
func (l *Loop) obstacle() *Failure {
	held, failure, stale := l.place.entry.Obstacle()
	// A holder that was seen before this caller arrived may be gone, so it is not named.
	if held || failure != nil && failure.Class == Held && stale {
		return &Failure{Class: Held}
	}
	return failure
}

// leave ends the wait of a caller that did not get the lock. The client leaves the node's queue
// only if no other caller can continue the wait.
func (l *Loop) leave() {
	if entry := l.place.entry; entry != nil {
		entry.Leave(l.passWait)
	}
	l.spot.discard()
}

// passWait moves the client's wait from l to the next caller.
func (l *Loop) passWait(next *waiter) {
	next.wait = &unfinishedWait{spot: l.spot, front: l.step.front, watch: l.watch, holder: l.planner.holder}
	l.spot = queueSpot{}
}

// continueWait takes over the wait that passWait has left for this caller, if there is one.
func (l *Loop) continueWait() {
	wait := l.waiter.wait
	if wait == nil {
		return
	}
	l.waiter.wait = nil

	l.spot = wait.spot
	l.step.front = wait.front
	l.watch = wait.watch
	l.planner.holder = wait.holder
	if l.spot.key != nil {
		l.spot.inherited = true
		l.watch.restartChecks()
		l.last = l.obstacle() // the poll in progress may outlast this caller too
	}
}

// A Place is a holder's position at the front of its client's wait list. The next caller
// proceeds when the holder calls Done. The zero Place belongs to no list.
type Place struct {
	entry *waitlist.Entry[waiter, Failure]
}

// Done lets the next caller proceed. Further calls do nothing.
func (p Place) Done() {
	if p.entry != nil {
		p.entry.Done()
	}
}

// Release starts to release the holder's key, and gives up the place. It hands the key directly
// to the next caller if one is waiting and other clients have not waited too long.
func (p Place) Release(key *lockkey.Key) *lockkey.Release {
	if p.entry != nil {
		if next, wake := p.entry.Handoff(); next != nil {
			defer wake()
			next.key = lockkey.New(&next.spec)
			return key.HandOff(next.key, p.entry.HandingOff)
		}
	}
	defer p.Done()
	return key.Release(0)
}
