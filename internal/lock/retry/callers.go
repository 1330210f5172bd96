package retry

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/waitlist"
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
	queue  bool // see step
	front  bool // see step
	watch  queueWatch
	holder holder
}

// join prepares the first step.
func (l *Loop) join() {
	s, key := l.scheduler, l.spec.Key
	if reply, ok := s.releases.Load(key); ok && !l.await(l.ctx, reply.(context.Context).Done(), nil) {
		return
	}
	if !l.planner.queues() {
		if at, ok := s.waiters.PassedAt(key); ok { // do not overtake the client that was just woken
			l.step.delay = at + min(headStart, l.planner.RetryMin) - s.nodes.Now()
		}
		return
	}

	l.waiter = &waiter{spec: l.spec}
	entry := s.waiters.Join(key, l.waiter)
	l.place.entry = entry
	l.step.queue = entry.Contended()
	l.behind = entry.Ready() != nil
	if l.step.queue {
		s.recheckOutage(&l.waiter.spec)
	}
}

// takeOver accepts what the previous caller has left for this caller, which has become first. It
// reports whether that is a handoff to l.key.
func (l *Loop) takeOver() (handedOff bool) {
	key, wait := l.waiter.key, l.waiter.wait
	l.waiter.key, l.waiter.wait = nil, nil
	l.behind = false

	if key != nil {
		l.key = key
		return true
	}
	if wait != nil {
		l.continueWait(wait)
	} else { // the previous caller had the lock, and may have lost it
		l.planner.holder.await(l.place.entry.HeldAt())
	}
	return false
}

// leave ends the wait of a caller that did not get the lock. The client leaves the node's queue
// only if no other caller can continue the wait.
func (l *Loop) leave() {
	entry := l.place.entry
	if l.behind {
		if entry.Cancel() {
			return
		}
		<-entry.Ready() // the caller became first as it gave up
		if handedOff := l.takeOver(); handedOff {
			l.key.Discard()
		}
	}

	if l.ctx.Err() != nil {
		l.place.GiveUp()
	}
	if entry != nil {
		entry.Leave(l.passWait)
	}
	l.spot.discard()
}

// passWait moves the client's wait from l to the next caller.
func (l *Loop) passWait(next *waiter) {
	next.wait = &unfinishedWait{spot: l.spot, queue: l.step.queue, front: l.step.front, watch: l.watch, holder: l.planner.holder}
	l.spot = queueSpot{}
}

// continueWait resumes the wait that passWait has left for this caller.
func (l *Loop) continueWait(wait *unfinishedWait) {
	l.spot = wait.spot
	l.step.queue = wait.queue
	l.step.front = wait.front
	l.watch = wait.watch
	l.planner.holder = wait.holder
	if l.spot.key != nil {
		l.spot.inherited = true
		l.watch.restartChecks()
	}
}

// startYielding makes the client's next callers roll back bare quorums for a while, if this caller
// gives up after a delay by the loss guard. They would otherwise keep blocking the clients that can
// reach all nodes. That time outlasts the longest delay of planner.requeue.
func (l *Loop) startYielding() {
	if entry := l.place.entry; entry != nil && l.delayed != nil {
		entry.Route().YieldUntil = l.scheduler.nodes.Now() + l.planner.RetryMax/2
	}
}

// IsYielding reports whether an attempt must fail instead of being delayed, if a failed node leaves it
// with a bare quorum.
func (l *Loop) IsYielding() bool { return l.yieldLeft() > 0 }

// yieldLeft returns the time until IsYielding becomes false.
func (l *Loop) yieldLeft() time.Duration {
	if l.place.entry == nil {
		return 0
	}
	return max(l.place.entry.Route().YieldUntil-l.scheduler.nodes.Now(), 0)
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

// GiveUp tells the wait list that the caller has run out of time or was cancelled.
func (p Place) GiveUp() {
	if p.entry != nil {
		p.entry.GiveUp()
	}
}

// Release starts to release the holder's key, and gives up the place. It hands the key directly
// to the next caller if one is waiting, other clients have not waited too long, and the key has left
// the node's queue.
func (p Place) Release(key *lockkey.Key, timeout time.Duration) *lockkey.Release {
	if p.entry != nil && !key.MayBeQueued() {
		if next, wake := p.entry.Handoff(); next != nil {
			defer wake()
			next.key = lockkey.New(&next.spec)
			return key.HandOff(next.key, p.entry.HandingOff)
		}
	}
	defer p.Done()
	return key.Release(0, timeout)
}
