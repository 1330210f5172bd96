package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/roundstate"
	"github.com/quorumlock/redlock/internal/token"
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
}

// Enqueue waits in one node's queue. If the vote is VoteYes, that node has granted the key
// and the caller should call Set. If it is VoteQueued, the token keeps its place and the
// caller may ask again. To leave the queue, call Discard.
func (k *Key) Enqueue(ctx context.Context, q QueueRequest) (nodeset.Reply, error) {
	t := &k.tracker
	if t.queueTTL == 0 {
		t.queueTTL = min(k.ttl, grantTTL)
	}
	t.queuedAt = nodeset.Bit(q.Node)
	r := newRound(t, roundstate.Vote, t.command(node.OpQueue, t.queueTTL))
	r.command.First, r.command.Wait = q.Front, q.Wait
	r.command.Old = string(q.Old)
	r.state.Nodes, r.state.Need = nodeset.Bit(q.Node), 1
	r.launch()
	result := awaitVotes(ctx, k.nodes().Activity.Draining, r)
	if result.Err != nil {
		return nodeset.Reply{}, result.Err
	}
	k.granted, k.grantedBy = result.Won, uint8(q.Node)
	if k.granted {
		t.queuedAt = 0
	}
	return result.Replies()[q.Node], nil
}

// Granted reports whether a node's queue granted the key, or the token made an early attempt in
// anticipation of its grant.
func (k *Key) Granted() bool { return k.granted || k.early }
