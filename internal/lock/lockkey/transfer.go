package lockkey

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// This file moves a held key between processes. One process calls Detach. Another adopts the
// token, and either releases it or verifies and replaces it.

// Detach stops all extension and repair of a held key, and leaves it on the nodes. It returns
// the longest time that the key may still live.
//
// An acquisition returns as soon as a quorum has answered, so Detach waits for the remaining
// requests. Otherwise a SET could arrive after the next holder's commands, and leave a key that
// nobody deletes.
func (k *Key) Detach() (life time.Duration) {
	<-k.tracker.drain()
	return k.tracker.keyLife()
}

// CheckDetached reports whether a detached key was lost while a node was unproven. A ticket does not name
// that node, so the next holder would count it as having kept the key. Normally no node is unproven, and
// CheckDetached sends nothing.
func (k *Key) CheckDetached() (found Finding, isLost bool) {
	t := &k.tracker
	t.mu.Lock()
	unproven := t.state.Unproven()
	t.mu.Unlock()
	if unproven == 0 {
		return Finding{}, false
	}

	r := newRound(t, roundstate.Check, t.checkCommand())
	r.state.ChangesNothing = true
	r.broadcast(true)
	found = awaitVerdict(context.Background(), k.nodes().Activity.Closed, r)
	return found, found.Verdict == Lost
}

// Adopt returns a key that another process has detached. Any node may hold it. Adopt does not
// use spec.Owner and spec.Terms.
func Adopt(spec *Spec, value token.Value, life time.Duration) *Key {
	k := &Key{nameLength: uint16(len(spec.Name))}
	k.tracker.init(spec.Context, spec.Env, spec.Key, value, spec.NodeTimeout, life)
	k.tracker.state.Adopt()
	return k
}

// Verify asks whether a quorum holds an adopted key, and changes nothing. It counts only the
// nodes whose votes Replace would count.
func (k *Key) Verify(ctx context.Context) Finding {
	t, nodes := &k.tracker, k.nodes()
	r := newRound(t, roundstate.Check, t.checkCommand())
	r.state.Required = r.state.Nodes
	r.launch()
	return awaitVerdict(ctx, nodes.Activity.Draining, r)
}

// Replace is like Set, but sets the key only on the nodes that hold old. A node replaces old
// once, so at most one of several keys gets a quorum.
func (k *Key) Replace(ctx context.Context, old *Key) Result {
	r := &round{}
	k.initSet(r, r)
	r.command.Op, r.command.Old, r.command.MustExist = node.OpSwap, string(old.Value()), true
	r.broadcast(true)
	return k.awaitSet(ctx, r)
}

// requireReplaced turns the yes of a node that ignored MustExist and created the key into a denial.
func requireReplaced(c *node.Command, a node.Answer) node.Answer {
	if c.MustExist && a.Vote == node.VoteYes && !a.Replaced {
		a.Vote, a.Fence = node.VoteAbsent, 0
	}
	return a
}

// Spent reports whether a failed Replace has shown that old can no longer have a quorum.
func (r Report) Spent(old *Key) bool {
	gone := 0
	for i, set := range r.Set {
		// A node executes the replacement before the rollback, unless it was never sent.
		rolledBack := r.Rollback != nil && executed(r.Rollback[i]) && r.Rollback[i].Found.Value != old.Value()
		if executed(set) || rolledBack {
			gone++
		}
	}
	return gone > old.nodes().Spare()
}

// Refused reports whether a failed Replace has shown that old had no quorum to begin with.
func (r Report) Refused(old *Key) bool {
	denials := 0
	for _, set := range r.Set {
		if set.Vote.Denies() {
			denials++
		}
	}
	return denials > old.nodes().Spare()
}

// executed reports whether the node ran the command, whether or not its vote counted.
func executed(r nodeset.Reply) bool {
	return r.Vote == node.VoteYes || r.Vote.Denies() || r.Restart != nil
}
