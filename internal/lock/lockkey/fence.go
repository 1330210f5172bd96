package lockkey

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// Each node keeps a fixed number of fencing counters in one hash without an expiry. The
// hash's name, the number of counters and stripeOf are part of the storage format.
const (
	CountersName = "redlock:fences"
	Stripes      = 4096
)

// fenceHeadroom is how far above all tokens seen a second round starts, so that other locks
// that share the counter do not reach the new token meanwhile.
const fenceHeadroom = 1024

var errNoFence = node.ConfigError(errors.New("no fencing token: the node does not support Options.Fencing"))

func stripeOf(key string) uint16 { return uint16(crc32.ChecksumIEEE([]byte(key)) % Stripes) }

// fencedCommand is like command, but with fencing it also names the key's counter.
func (t *tracker) fencedCommand(op node.Op, ttl time.Duration, fence int64) node.Command {
	c := t.command(op, ttl)
	if t.env.Counters != "" {
		c.Fences, c.Stripe, c.Fence = t.env.Counters, stripeOf(t.key), fence
	}
	return c
}

// requireFence turns a yes that lacks its fencing token into an error.
func requireFence(c *node.Command, a node.Answer) node.Answer {
	if a.Vote == node.VoteYes && a.Fence <= 0 && c.Numbers() {
		return node.Answer{Vote: node.VoteError, Err: errNoFence}
	}
	return a
}

// agreeOnFence finds the fencing token of a key that a quorum has set. If the nodes issued
// different tokens, it asks once for a higher one.
//
// If the agreed token exceeds the first proposal, the client raises every counter to it in the
// background. Extensions also raise the counters, which restores them on a node that restarted empty.
func (k *Key) agreeOnFence(ctx context.Context, result Result) Result {
	t, nodes := &k.tracker, k.nodes()
	proposed, rounds := k.fence, 1
	issued := result.round.fences()
	fence := agreed(issued, nodes.Quorum)
	if fence == 0 {
		rounds++
		higher := max(slices.Max(issued), wallMicros(nodes.Clock)) + fenceHeadroom
		r := newRound(t, roundstate.Vote, t.fencedCommand(node.OpNumber, 0, higher))
		r.broadcast(false)
		if result = awaitVotes(ctx, nodes.Activity.Draining, r); result.Err != nil {
			return result
		}
		fence = agreed(r.fences(), nodes.Quorum)
	}
	k.fence = fence
	result.Won, result.fenceConflict = fence != 0, result.Won && fence == 0
	if fence > proposed { // otherwise every node with the key has already reached it
		sendRaise(t.ctx, t.env, t.key, fence, t.timeout, false)
	}
	if hook := t.env.Hooks.Fenced; hook != nil {
		hook(t.ctx, k.Name(), t.value.Token(), fence, rounds)
	}
	return result
}

// agreed returns the token that at least need nodes issued, or 0. It need not be the
// greatest: no other attempt can get it, because any two quorums share a node, and a node
// never issues a token twice.
func agreed(issued []int64, need int) int64 {
	for _, fence := range issued {
		same := 0
		for _, other := range issued {
			if other == fence {
				same++
			}
		}
		if fence > 0 && same >= need {
			return fence
		}
	}
	return 0
}

// fences returns the token that each node of a decided round issued, or 0 if its vote was not counted.
func (r *round) fences() []int64 {
	fences := make([]int64, len(r.requests))
	for i := range r.state.Yes().Indexes {
		fences[i] = r.requests[i].ballot.Fence
	}
	return fences
}

// RaiseFence makes the nodes issue only tokens above fence for key.
func RaiseFence(ctx context.Context, env *Env, key string, fence int64) Result {
	return awaitVotes(ctx, env.Nodes.Activity.Draining, sendRaise(ctx, env, key, fence, env.Nodes.ReplyTimeout, true))
}

// sendRaise uses a tracker of its own, so that it does not delay the lock's requests.
func sendRaise(ctx context.Context, env *Env, key string, fence int64, timeout time.Duration, fallback bool) *round {
	t := &tracker{}
	t.init(ctx, env, key, "", timeout, 0)
	r := newRound(t, roundstate.Vote, t.fencedCommand(node.OpRaise, 0, fence))
	r.broadcast(fallback)
	return r
}

// lowerBounds proposes a fencing token for each attempt. All nodes get the same proposal and
// usually issue exactly that token.
type lowerBounds struct{ last atomic.Int64 }

// next returns the wall time in microseconds, or the previous result plus one if that is greater.
func (b *lowerBounds) next(c clock.Clock) int64 {
	now := wallMicros(c)
	for {
		last := b.last.Load()
		if next := max(now, last+1); b.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

var (
	earliestWall = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	latestWall   = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
)

// wallMicros returns the wall time in microseconds, or 1 if that time is implausible.
func wallMicros(c clock.Clock) int64 {
	now := clock.WallOf(c)
	if now.Before(earliestWall) || now.After(latestWall) {
		return 1
	}
	return now.UnixMicro()
}
