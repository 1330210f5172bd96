package lockkey

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// grantTTL is the TTL of a key that a queue grants. It limits how long a stalled waiter can
// block the queue node.
const grantTTL = time.Second

// A QueueRequest says where and how to wait for a key.
type QueueRequest struct {
	Node  int
	Front bool          // go before all other waiters
	Wait  time.Duration // see node.Command
	Old   token.Value   // do not wait if the node still holds this value

	// Parked is called, from any goroutine, when the node makes the poll wait. A custom node may omit
	// its value from that reply. Parked may be nil.
	Parked func(reply nodeset.Reply, sent time.Duration)
}

// A Poll is one request to a node's queue.
type Poll struct {
	round
	key     *Key
	request QueueRequest
	parked  atomic.Bool // see HasParked
}

// Enqueue starts to wait in one node's queue. To leave the queue, call Discard.
func (k *Key) Enqueue(q QueueRequest) *Poll {
	t := &k.tracker
	if t.queueTTL == 0 {
		t.queueTTL = min(k.ttl, grantTTL)
	}

	p := &Poll{key: k, request: q}
	p.init(t, p, roundstate.Vote, t.command(node.OpQueue, t.queueTTL))
	p.command.First, p.command.Wait = q.Front, q.Wait
	p.command.Old = string(q.Old)
	p.state.Nodes, p.state.Need = nodeset.Bit(q.Node), 1
	p.launch()
	return p
}

// Parked receives the reply that makes the poll wait; see node.Request.ParkWith.
func (p *Poll) Parked(a node.Answer) {
	p.parked.Store(true)
	if p.request.Parked != nil {
		a = p.nodes().Members[p.request.Node].Identify(node.OpQueue, a)
		p.request.Parked(p.reply(p.request.Node, ballot{Answer: a}), p.start)
	}
}

// HasParked reports whether the node has made the poll wait, because another value had the key.
func (p *Poll) HasParked() bool { return p.parked.Load() }

// Sent returns when the poll was sent.
func (p *Poll) Sent() time.Duration { return p.start }

// Wait returns the node's reply. If the vote is VoteYes, that node has granted the key, and the
// caller should call Set or PassGrant. If it is VoteQueued, the token keeps its place, and the
// caller may poll again. The poll continues if ctx ends, and Wait may be called more than once.
func (p *Poll) Wait(ctx context.Context) (nodeset.Reply, error) {
	k := p.key
	result := awaitVotes(ctx, k.nodes().Activity.Draining, &p.round)
	if result.Err != nil {
		return nodeset.Reply{}, result.Err
	}

	k.granted, k.grantedBy = result.Won, uint8(p.request.Node)
	return result.Replies()[p.request.Node], nil
}

// PassGrant hands off a granted key to a new key with the given spec, and returns the new key. The
// caller continues with its Start and Set.
func (k *Key) PassGrant(spec *Spec) *Key {
	next := New(spec)
	next.granted, next.grantedBy = true, k.grantedBy

	k.Retire(0)
	k.HandOff(next, func() bool { return false })
	return next
}

// Granted reports whether a node's queue granted the key, or the token made an early attempt in
// anticipation of its grant.
func (k *Key) Granted() bool { return k.granted || k.early }

// MayBeQueued reports whether a node may still have the token in its queue, as after an early attempt
// that has won without a grant. Such a key must not be handed off. A swap keeps the queue entry, and
// a later grant to it would block the other waiters for grantTTL.
func (k *Key) MayBeQueued() bool { return k.tracker.queueNodes() != 0 }

// queueNodes returns the nodes that may still have the token's queue entry.
func (t *tracker) queueNodes() nodeset.Mask {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queuedAt
}

// trackQueueEntryLocked updates queuedAt after an answer: a poll may add the entry, and a grant
// removes it. Call it before t.state records the answer.
func (t *tracker) trackQueueEntryLocked(req *request, a node.Answer) {
	isPoll := req.Op == node.OpQueue
	// If a node has our value although we have not set it, its queue has granted the key.
	foundGrant := a.Replaced && req.Old == req.Value && !t.state.MayBeSetOn(req.Index)
	switch {
	case isPoll && a.Vote == node.VoteYes, foundGrant:
		t.queuedAt &^= nodeset.Bit(req.Index)
	case isPoll:
		t.queuedAt = nodeset.Bit(req.Index)
	}
}
