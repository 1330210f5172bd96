package retry

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/internal/waitlist"
	"github.com/quorumlock/redlock/node"
)

// Clients that wait for the same lock queue on one node. When a release deletes the key
// there, the node grants it to the first waiter and notifies that waiter, which then makes
// an ordinary attempt. If the holder has announced a short hold, the first waiter starts before
// its grant. Waiters also poll, in case a notification is lost or the holder dies.

// awaitGrant waits in a node's queue until it is l.key's turn. It returns false if the loop
// is interrupted, the step's time is up, or the queue is of no use. The lock may have become
// free meanwhile, so the caller makes an attempt before it joins another queue.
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
	i, ok := l.scheduler.nodes.QueueNode(l.waiter.spec.Key, route.Skip)
	if !ok {
		return false
	}
	l.key = lockkey.New(&l.waiter.spec)
	l.key.ExpectHold(lastHold)
	if l.waitOn(ctx, i, route) && l.connect() { // the other connections may have died while idle
		return true
	}
	l.key.Discard()
	l.checkInterrupted()
	return false
}

// waitOn polls the queue of node i. It returns false if ctx ends or that queue is of no use.
func (l *Loop) waitOn(ctx context.Context, i int, route *waitlist.Route) bool {
	nodes, member := l.scheduler.nodes, l.scheduler.nodes.Members[i]
	request := lockkey.QueueRequest{Node: i, Front: l.step.front}
	joined, lastWaited := nodes.Now(), false
	l.watch.join(joined)
	for {
		hasKeys, mayGetKeys := l.key.EarlyKeys()
		if hasKeys {
			return true // an ordinary attempt wins with these keys, or rolls them back
		}
		asked := nodes.Now()
		request.Wait, request.Old = l.pollInterval(route, asked-joined), l.watch.toConfirm()
		if mayGetKeys {
			request.Wait = min(request.Wait, l.planner.NodeTimeout) // check again when the requests have ended
		}
		l.reportWait(0, member.Name)
		reply, err := l.key.Enqueue(ctx, request)
		if err != nil || reply.Vote == node.VoteYes {
			return err == nil
		}
		if reply.Vote != node.VoteQueued || !member.Responsive() {
			member.AvoidQueueing(l.waiter.spec.Key, reply.Vote)
			return false
		}
		request.Front = false
		if reply.Next {
			l.watch.join(nodes.Now()) // the holder has changed, so the next poll is not a long one
			if l.planner.queues() {
				l.recordHolder(reply, asked)
				if ready, err := l.key.SetEarly(ctx); ready || err != nil {
					return ready
				}
			}
			continue
		}
		if mayGetKeys {
			continue // this poll was too short to say whether the holder is stuck
		}
		if bypassed := l.watch.observe(reply, asked, route); bypassed {
			return false
		}
		if l.step.queueFor == 0 { // after a split vote, one node's value says nothing about a holder
			if l.watch.shouldCheck(l.planner.LongPolls) && l.isStuck(ctx, i, reply.Found) {
				member.AvoidQueueing(l.waiter.spec.Key, reply.Vote)
				return false
			}
			l.recordHolder(reply, asked)
		}
		// Sleep if the node answers early, unless it waited during the previous poll. The poll that
		// confirms a holder always returns early, and sleeping after it would delay a grant.
		early := asked + l.planner.RetryMin - nodes.Now()
		if early > 0 && !lastWaited {
			l.reportWait(early, "")
			if !l.sleep(ctx, early, nil) {
				return false
			}
		}
		lastWaited = early <= 0
	}
}

// recordHolder makes the value that a poll has found the latest failure, unless this client has
// given that value up.
func (l *Loop) recordHolder(poll nodeset.Reply, asked time.Duration) {
	if !l.scheduler.nodes.Orphans.Has(poll.Found.Value) {
		l.record(&Failure{Class: Held, Replies: nodeset.Partial{poll}, Unconfirmed: l.planner.holder.doubts(poll.Found)}, asked)
	}
}

// pollInterval returns the node.Command.Wait of the next poll.
func (l *Loop) pollInterval(route *waitlist.Route, waited time.Duration) time.Duration {
	if l.watch.isEager(route) {
		return l.planner.RetryMin
	}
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
