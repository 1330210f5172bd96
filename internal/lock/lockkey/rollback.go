package lockkey

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// A Report describes a failed attempt.
type Report struct {
	Err error // why the attempt was interrupted; if it is not nil, the other fields are zero

	Set       nodeset.Partial
	Rollback  nodeset.Partial // the replies to the deletes, or nil if there was no time to wait
	RoundTrip time.Duration   // the latency of the slowest reply in Set, at most the node timeout

	Late          bool // a quorum set the key, but too slowly
	FenceConflict bool // a quorum set the key, but with different fencing tokens
	Bare          bool // a quorum set the key, but the loss guard needs another vote
	Unconfirmed   bool // a quorum set the key, but did not confirm it; see guard.go and delay.go
	Lapsed        bool // a quorum set the key, but Key.Renew has failed
}

// Rollback deletes the key from all nodes after a failed attempt, even if ctx has ended.
// SET NX does not say whose key is in the way, but the deletes do. Rollback therefore waits
// for them, for about as long as the attempt has left of its node timeout.
func (k *Key) Rollback(ctx context.Context, set Result) Report {
	nodes, timeout := k.nodes(), k.tracker.timeout
	if set.Err == nil {
		set.Err = context.Cause(nodes.Activity.Draining)
	}
	if set.Err != nil {
		k.Discard()
		return Report{Err: set.Err}
	}
	left := set.round.start + timeout - nodes.Now()
	r := k.sendRollback(roundstate.Collect)
	report := Report{
		Set: set.Replies(), Late: set.Won, FenceConflict: set.fenceConflict,
		Bare: set.IsBare(), Unconfirmed: set.unconfirmed, Lapsed: set.lapsed,
	}
	var failed nodeset.Mask
	for i, reply := range report.Set {
		if reply.Vote.Replied() {
			report.RoundTrip = max(report.RoundTrip, min(reply.Elapsed, timeout)) // Elapsed includes local delay
		}
		if reply.Vote.Failed() {
			failed |= nodeset.Bit(i)
		}
	}
	denied := slices.ContainsFunc(report.Set, func(r nodeset.Reply) bool { return r.Vote == node.VoteForeign })
	// A handoff omits the nodes that have an extension in flight. Only their replies to the
	// rollback show that they are healthy, so without those replies the attempt would report an outage.
	_, isHandoff := set.round.op.(*handoff)
	omitted := isHandoff && set.round.state.Nodes != nodeset.All(len(nodes.Members))
	if (denied || omitted) && left < report.RoundTrip*3/2 {
		left = timeout // the nodes need another round trip to name the holder
	}
	if left <= 0 {
		return report
	}
	defer nodes.Clock.AfterFunc(left, func() { r.expire(failed) }).Stop()
	if err := r.wait(ctx, nodes.Activity.Draining); err != nil {
		return Report{Err: err}
	}
	report.Rollback = r.replies()
	return report
}

// Discard starts to delete the key wherever it may be, and returns at once. It does nothing
// if the key was already rolled back or released.
func (k *Key) Discard() { k.sendRollback(roundstate.Discard) }

// A rollback deletes a key that nobody holds. It is decided when all nodes but the suspects
// have answered, or when a quorum has named the same holder.
type rollback struct {
	round
	holders token.Tally // guarded by tracker.mu
}

func (k *Key) sendRollback(goal roundstate.Goal) *rollback {
	if !k.tracker.close() {
		return nil
	}
	r := &rollback{}
	r.init(&k.tracker, r, goal, k.tracker.deleteCommand())
	suspects, _ := k.nodes().Suspects()
	r.ignore(suspects)
	r.launch()
	return r
}

func (r *rollback) answered(i int, a node.Answer, receipt roundstate.Receipt) {
	found := r.found(a)
	if !found.Known {
		return
	}
	if r.nodes().Orphans.Has(found.Value) {
		r.nodes().Members[i].FoundLeftover(found.Value)
		return
	}
	if !receipt.Counted { // the report omits a suspect's reply, so that reply cannot confirm the holder
		return
	}
	r.tracker.step(func(out []roundstate.Action) []roundstate.Action {
		if r.holders.Add(found); r.holders.Count < r.nodes().Quorum {
			return out
		}
		return r.state.Cancel(out)
	})
}
