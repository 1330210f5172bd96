package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// An Entry is the content of a key that is not a lock.
type Entry struct {
	Value  token.Value
	Expiry time.Time
	Old    token.Value  // a value that may be replaced, or ""
	Skip   nodeset.Mask // the nodes that are not asked

	// Optional means that no run depends on the entry, so its writer does not wait for connections
	// after the context has ended.
	Optional bool

	// Replaces reports whether a value other than Old may be replaced too. Each node with such a
	// value needs a read and a second write. Replaces may be nil.
	Replaces func(token.Value) bool
}

// Put stores e on the nodes that lack key, and waits until they have answered or timed out. The
// nodes that have the value afterwards vote yes. It returns an error if ctx ends or the client is
// closed.
func Put(ctx context.Context, env *Env, key string, e Entry, timeout time.Duration) (nodeset.Complete, error) {
	t, ttl := &tracker{}, max(time.Until(e.Expiry).Truncate(time.Millisecond), time.Millisecond)
	t.init(ctx, env, key, e.Value, timeout, ttl)
	set := newRound(t, roundstate.Collect, t.command(node.OpAcquire, ttl))
	if e.Old != "" {
		set.command.Op, set.command.Old = node.OpSwap, string(e.Old)
	}
	set.ignore(e.Skip)
	set.state.Nodes &^= e.Skip
	set.minUptime, set.state.Required = 0, set.state.Nodes
	set.mayBeDenied = e.Skip != 0 // a repair, or the swap on one node below
	set.launch()
	if err := set.wait(ctx, env.Nodes.Activity.Closed); err != nil {
		return nil, err
	}
	replies := nodeset.Complete(set.replies())
	var taken nodeset.Mask
	for i, r := range replies {
		if r.Vote == node.VoteForeign {
			taken |= nodeset.Bit(i)
		}
	}
	if taken == 0 {
		return replies, nil
	}

	// SET NX does not say whether an earlier call has set the key.
	look := sendLook(ctx, env, key, ^taken, timeout)
	if err := look.wait(ctx, env.Nodes.Activity.Closed); err != nil {
		return nil, err
	}
	found := look.replies()
	for i := range taken.Indexes {
		replies[i] = found[i]
		switch other := found[i].Found.Value; {
		case other == e.Value:
			replies[i].Vote, replies[i].Found = node.VoteYes, token.Found{}
		case e.Replaces != nil && e.Replaces(other):
			swapped, err := Put(ctx, env, key, Entry{Value: e.Value, Expiry: e.Expiry, Old: other, Skip: ^nodeset.Bit(i)}, timeout)
			if err != nil {
				return nil, err
			}
			replies[i] = swapped[i]
		}
	}
	return replies, nil
}
