package retry

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/internal/lock/waitlist"
	"github.com/quorumlock/redlock/node"
)

// Clients that wait for the same lock queue on one node. When a release deletes the key
// there, the node grants it to the first waiter and notifies that waiter, which then makes
// an ordinary attempt. If the holder has announced a short hold, the first waiter starts before
// its grant. Waiters also poll, in case a notification is lost or the holder dies.

// A queueSpot is a client's place in a node's queue. It outlasts a caller that gives up, but ends
// with the attempt that it leads to, so that giving up never gains the client a turn.
type queueSpot struct {
	key  *lockkey.Key // the token that waits, or nil if the client is in no queue
	node int
	poll *lockkey.Poll // the poll whose reply has not been handled, or nil

	inherited  bool // key has another caller's owner, TTL and context, so it must not become a lock
	attempting bool // an early attempt may have set key on some nodes, so no caller can inherit it
}

// discard leaves the queue, and passes any grant to the next client.
func (s *queueSpot) discard() {
	if s.key != nil {
		s.key.Discard()
	}
	*s = queueSpot{}
}

// checkEarlyKeys updates s.attempting, and reports whether the lost rounds of an early attempt have set
// the key on some nodes. A waiter must not keep such keys, because they block other attempts.
func (s *queueSpot) checkEarlyKeys() (hasKeys bool) {
	if s.poll != nil { // an inherited poll; the previous caller checked the keys before sending it
		return false
	}

	hasKeys, inFlight := s.key.EarlyKeys()
	s.attempting = hasKeys || inFlight
	return hasKeys
}

// awaitGrant waits in a node's queue, and reports whether it is l.key's turn. If the wait ends
// without a turn, the lock may have become free meanwhile, so the loop makes an attempt before it
// joins another queue.
func (l *Loop) awaitGrant() bool {
	ctx, route, lastHold := l.ctx, &waitlist.Route{}, time.Duration(0)
	if entry := l.place.entry; entry != nil {
		route, lastHold = entry.Route(), entry.LastHold()
	}
	if l.step.queueFor > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.step.queueFor)
		defer cancel()
	}

	if l.spot.key == nil {
		i, ok := l.scheduler.nodes.QueueNode(l.spec.Key)
		if !ok {
			return false
		}
		l.spot = queueSpot{key: lockkey.New(&l.spec), node: i}
		l.spot.key.ExpectHold(lastHold)
		l.watch.join()
	}
	l.key = l.spot.key

	// The other connections may have died while idle.
	ready := l.waitOn(ctx, route) && l.connect()
	l.checkInterrupted()
	if !ready || l.interrupted {
		if inheritable := l.interrupted && !l.spot.attempting; !inheritable {
			l.spot.discard()
		}
		return false
	}

	if l.spot.inherited {
		l.key = l.key.PassGrant(&l.spec)
	}
	l.spot = queueSpot{}
	return true
}

// waitOn polls the queue of l.spot, and returns true when l.key should make its attempt: after a
// grant, or to finish an early attempt. It returns false if ctx ends, or the client has left a
// queue that is of no use.
func (l *Loop) waitOn(ctx context.Context, route *waitlist.Route) bool {
	nodes, spot := l.scheduler.nodes, &l.spot
	member := nodes.Members[spot.node]
	began := nodes.Now()
	pacer := pollPacer{interval: l.planner.RetryMin}

	for {
		if hasKeys := spot.checkEarlyKeys(); hasKeys {
			return true // an ordinary attempt wins with these keys, or rolls them back
		}

		reply, asked, err := l.poll(ctx, route, nodes.Now()-began)
		switch {
		case err != nil: // ctx has ended, or the client is draining
			return false

		case reply.Vote == node.VoteYes:
			l.forgetHolder()
			return true

		case reply.Vote != node.VoteQueued || !member.Responsive():
			// The node has failed or cannot queue, so the next wait must choose another node.
			member.AvoidQueueing(l.spec.Key, reply.Err)
			spot.discard()
			return false

		case reply.Next: // this waiter is first, and the holder has announced a release for about now
			if ready, err := l.attemptEarly(ctx, reply, asked); ready || err != nil {
				return ready
			}

		case spot.attempting: // this poll was too short to say whether the holder is stuck

		default: // another value still has the key
			if leave := l.reviewQueue(ctx, spot.node, route, reply, asked); leave {
				spot.discard()
				return false
			}
			if !l.pause(ctx, pacer.pauseAfter(nodes.Now()-asked)) {
				return false
			}
		}
	}
}

// poll returns the queue node's next reply, and when its request was sent. waited is how long the
// caller has been polling.
//
// A poll that is interrupted or brings a grant stays in l.spot. If the caller gives up, the next caller
// continues with that poll instead of sending another.
func (l *Loop) poll(ctx context.Context, route *waitlist.Route, waited time.Duration) (reply nodeset.Reply, asked time.Duration, err error) {
	if l.spot.poll == nil {
		l.sendPoll(route, waited)
	}
	poll := l.spot.poll

	l.reportWait(0, l.scheduler.nodes.Members[l.spot.node].Name)
	reply, err = poll.Wait(ctx)
	isInUse := poll.HasParked() || reply.Vote == node.VoteQueued
	if isInUse && l.planner.queues() { // otherwise the wait only follows a split vote
		l.planner.holder.await(poll.Sent())
	}
	if err == nil && reply.Vote != node.VoteYes {
		l.spot.poll = nil
	}
	return reply, poll.Sent(), err
}

// sendPoll starts the next poll of a caller that has been polling for the given time.
func (l *Loop) sendPoll(route *waitlist.Route, waited time.Duration) {
	request := lockkey.QueueRequest{
		Node:  l.spot.node,
		Front: l.step.front,
		Wait:  l.pollInterval(waited),
		Old:   l.watch.toConfirm(route), // the poll returns at once if the key still has this value
	}
	if l.spot.attempting {
		// Check for keys again as soon as the requests in flight have ended.
		request.Wait = min(request.Wait, l.planner.NodeTimeout)
	}
	if l.planner.queues() {
		request.Parked = l.holderRecorder() // callers may give up before the poll ends
	}

	l.spot.poll = l.key.Enqueue(request)
	l.step.front = false // later polls keep the place that the first poll has taken
}

// attemptEarly handles a poll that ended because the holder is about to release the lock. An
// attempt that starts now, without a grant, saves a round trip. ready means that l.key has begun
// an attempt that the caller must finish, and err that the attempt was interrupted.
func (l *Loop) attemptEarly(ctx context.Context, poll nodeset.Reply, asked time.Duration) (ready bool, err error) {
	// The announcement came from a holder that has just acquired the lock. The queue is moving, so
	// start the watch again.
	l.watch.join()
	if !l.planner.queues() {
		return false, nil // this caller is in the queue only for the retry delay after a split vote
	}
	l.recordHolder(poll, asked)
	if l.spot.inherited {
		return false, nil // only a grant can be passed to a key of this caller
	}

	l.spot.attempting = true
	return l.key.SetEarly(ctx)
}

// reviewQueue records a poll of node i that ended without a grant. It reports whether the waiter
// should leave that queue, because no release is going to grant the key there.
func (l *Loop) reviewQueue(ctx context.Context, i int, route *waitlist.Route, poll nodeset.Reply, asked time.Duration) (leave bool) {
	l.watch.observe(poll)
	if afterSplit := !l.planner.queues(); afterSplit {
		return false // after a split vote, one node's value says nothing about a holder
	}
	// The check costs requests to other nodes, so it does not follow every poll.
	if l.watch.shouldCheck(l.planner.LongPolls) && l.isStuck(ctx, i, poll.Found) {
		// An abandoned key blocks this queue until it expires, although the lock may be free.
		l.scheduler.nodes.Members[i].AvoidQueueing(l.spec.Key, nil)
		route.Abandoned = string(poll.Found.Value)
		return true
	}
	l.recordHolder(poll, asked) // the failure to report if the caller gives up
	return false
}

// A pollPacer keeps a waiter from polling in a busy loop if the node answers without waiting.
type pollPacer struct {
	interval   time.Duration // the least time from one poll to the next
	lastWaited bool          // the previous poll took at least interval
}

// pauseAfter returns the pause before the next poll. elapsed is the time since the last poll was sent.
func (p *pollPacer) pauseAfter(elapsed time.Duration) time.Duration {
	// One quick poll may follow a poll that waited. A poll with QueueRequest.Old returns at once by
	// design, and a pause after it would delay a grant.
	mayBeQuick := p.lastWaited
	p.lastWaited = elapsed >= p.interval
	if mayBeQuick {
		return 0
	}
	return max(p.interval-elapsed, 0)
}

// pause sleeps for d between two polls, and returns false if it was interrupted.
func (l *Loop) pause(ctx context.Context, d time.Duration) bool {
	if d == 0 {
		return true
	}
	l.reportWait(d, "")
	return l.sleep(ctx, d, nil)
}

// recordHolder shares the holder that a poll has found with the wait list.
func (l *Loop) recordHolder(poll nodeset.Reply, asked time.Duration) { l.holderRecorder()(poll, asked) }

// holderRecorder returns a recordHolder that any goroutine may call, even after the loop has ended.
// The caller must be in a wait list.
func (l *Loop) holderRecorder() func(poll nodeset.Reply, asked time.Duration) {
	entry, holder := l.place.entry, l.planner.holder
	name, orphans := l.spec.Name, &l.scheduler.nodes.Orphans

	return func(poll nodeset.Reply, asked time.Duration) {
		if !poll.Found.Known || orphans.Has(poll.Found.Value) { // nobody holds the lock with an orphan
			entry.NoteBusy()
			return
		}
		entry.Fail(&Failure{
			Class: Held, Name: name, Replies: nodeset.Partial{poll},
			Unconfirmed: holder.doubts(poll.Found), watched: poll.Position == 1,
		}, asked)
	}
}

// forgetHolder removes the holder that earlier polls have recorded in the wait list. Otherwise a caller that
// joins the list during the next attempt could name a former holder in its error.
func (l *Loop) forgetHolder() {
	entry := l.place.entry
	if entry == nil {
		return
	}
	if shared := entry.Obstacle().Failure; shared != nil && shared.watched {
		entry.NoteBusy()
	}
}

// pollInterval returns the node.Command.Wait of the next poll.
func (l *Loop) pollInterval(waited time.Duration) time.Duration {
	least := l.planner.RetryMax / 4
	interval := least + l.key.Value().Jitter(least)
	if l.planner.LongPolls && l.watch.isSteady() {
		return max(interval, LongPoll(waited, l.watch.ahead))
	}
	return interval
}

// LongPoll returns the node.Command.Wait of a waiter whose queue is not moving. The longest
// interval is just short of the 5 s after which an idle connection needs a PING.
func LongPoll(waited time.Duration, ahead int) time.Duration {
	interval := min(max(waited/4, 500*time.Millisecond), 4800*time.Millisecond)
	// node.Command.Patience adds an eighth for each waiter ahead. Compensate for that, because
	// those waiters may leave.
	return interval * 8 / time.Duration(8+ahead)
}

// isStuck reports whether node i still stores value although no quorum does, as when a
// client dies in the middle of an attempt. The node reported value before the last wait, so
// a different value there only means that the queue has advanced.
func (l *Loop) isStuck(ctx context.Context, i int, value token.Found) bool {
	nodes := l.scheduler.nodes
	if _, quorumLeft := nodes.Suspects(); !quorumLeft {
		return true
	}
	if l.othersConfirm(ctx, i, value) {
		l.planner.holder.observe(value, true, nodes.Now())
		return false
	}
	replies, ok := l.inspect(ctx, 0)
	if !ok || replies[i].Vote.Replied() && replies[i].Found != value {
		return false
	}
	confirmed := replies.Copies(value) >= nodes.Quorum
	l.planner.holder.observe(value, confirmed, nodes.Now())
	return !confirmed
}

// isRepairDue reports whether a quorum still has the holder's value, while the queue node does not. It
// only reads, so it does not get in the way of the repair.
func (l *Loop) isRepairDue() bool {
	nodes, value := l.scheduler.nodes, l.planner.holder.value
	i, canQueue := nodes.QueueNode(l.spec.Key)
	if !canQueue {
		return false
	}

	asked := nodes.Now()
	replies, ok := l.inspect(l.ctx, 0)
	if !ok || replies[i].Found == value || replies.Copies(value) < nodes.Quorum {
		return false
	}

	witness := slices.IndexFunc(replies, func(r nodeset.Reply) bool { return r.Found == value })
	l.recordHolder(replies[witness], asked) // the failure to report if the caller gives up
	return true
}

// othersConfirm asks only as many nodes as node i needs for a quorum, and reports whether they
// all store value.
func (l *Loop) othersConfirm(ctx context.Context, i int, value token.Found) bool {
	members, needed := l.scheduler.nodes.Members, l.scheduler.nodes.Quorum-1
	var asked nodeset.Mask
	for step := 1; step < len(members) && asked.Len() < needed; step++ {
		if j := (i + step) % len(members); members[j].Responsive() {
			asked |= nodeset.Bit(j)
		}
	}
	replies, _ := l.inspect(ctx, ^asked)
	return replies.Copies(value) == needed
}
