package redlocktest

import (
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redis/disconnect"
)

// mode determines how a node treats incoming requests.
type mode uint8

const (
	up   mode = iota
	down      // rejects requests
	hung      // buffers requests without executing them
)

// Down simulates a killed server or a network that rejects packets. New requests fail
// immediately with VoteNotSent and a "connection refused" error. Outstanding requests fail with
// a "connection reset" error and VoteUnknown, or VoteQueued if they are parked. Commands that a
// hung node had not executed are lost. As with Redis, clients notice that their connections have
// ended, so a holder confirms its lock soon after the node is up again.
//
// Keys are kept and continue to expire; see [Node.Restart] for a restart that loses
// them. Queues are also kept, but a waiter is skipped until its client sends another OpQueue.
func (n *Node) Down() { n.changeMode(to(down)) }

// Up restores the node after Down or Hang. After Hang, it is equivalent to [Node.Resume].
func (n *Node) Up() { n.changeMode(to(up)) }

// Hang makes the node unresponsive, like a server stopped by SIGSTOP. The node buffers requests
// without executing or answering them, so they time out with VoteUnknown and [node.ErrTimeout].
// Parked requests are not granted the key, and get VoteQueued when their wait time ends.
//
// When the node resumes, it executes all buffered commands in order, including those that timed
// out long ago. This can create a key that no client holds.
func (n *Node) Hang() { n.changeMode(to(hung)) }

// Resume ends a Hang and executes the buffered commands, whose TTLs start now. Requests that
// have not timed out are answered before Resume returns, unless Slow delays them. Resume does
// nothing if the node is not hung.
func (n *Node) Resume() {
	n.changeMode(func(now mode) mode {
		if now == hung {
			return up
		}
		return now
	})
}

// changeMode changes the mode and delivers the resulting answers.
func (n *Node) changeMode(next func(now mode) mode) {
	n.mu.Lock()
	wasDown := n.mode == down
	n.mode = next(n.mode)
	n.wakeLocked()
	var replies []reply
	var broken []*conn
	switch n.mode {
	case down:
		n.downs++
		replies = n.breakLocked(nil, errReset)
		n.held, n.unread, n.unsent = nil, nil, nil
		n.endBrokenWatchesLocked()
		if !wasDown {
			broken = slices.Clone(n.conns)
		}
	case up:
		replies = n.resumeLocked()
	}
	n.mu.Unlock()

	for _, c := range broken {
		c.disconnects.Report(disconnect.AllKeys)
	}
	n.give(replies)
}

func to(m mode) func(mode) mode { return func(mode) mode { return m } }

// resumeLocked executes the commands that were buffered during a hang.
func (n *Node) resumeLocked() (replies []reply) {
	now := time.Now()
	for _, m := range n.held {
		replies = append(replies, n.carryOutLocked(m, now)...)
	}
	n.held = nil
	n.resumeWatchesLocked()
	return replies
}

// Slow delays every answer by d; zero removes the delay. Commands are still executed on arrival,
// so a request whose answer would come too late times out with VoteUnknown even though it was
// executed. Answers already in flight are not affected.
func (n *Node) Slow(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.slow = max(d, 0)
}

// DropReplies makes the node execute the next count commands but drop their replies, so the
// requests time out with VoteUnknown. A count of zero stops dropping replies.
//
// A client's retries can hide such a counted fault. Use [NewClient], which does not retry by
// default, or set Options.RetryFor to -1.
func (n *Node) DropReplies(count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drop = count
}

// DeliverLate delays the arrival of the next count requests by d, so later requests overtake
// them. A count of zero stops delaying new requests.
//
// A delayed request always times out with VoteUnknown, even if it arrives before its timeout. It
// is buffered if it arrives at a hung node, and lost if the node is down or its connection has
// been closed.
func (n *Node) DeliverLate(count int, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.late, n.lateBy = count, d
}

// Forget removes all keys, queues and fencing counters. It simulates a flush or, between Down
// and Up, the restart of a server without persistence. Holders that track their keys are
// notified.
func (n *Node) Forget() {
	defer n.giveReports()
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.keys)
	clear(n.queues)
	clear(n.fences)
	for _, key := range slices.Sorted(maps.Keys(n.watches)) { // sorted, so that a simulation can be replayed
		n.changedLocked(key)
	}
}

// Answer makes the node reject every command with VoteError and err, without changing anything,
// like a server that is loading, out of memory or read-only. A nil err restores normal behavior.
// Clients read the first word of err as they do with Redis, so "LOADING" is an outage that they retry,
// and after which waiters have a grace.
func (n *Node) Answer(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failure = err
}
