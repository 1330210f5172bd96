package lockkey

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

// A deletion is a round that removes a token from all nodes. Until every node has answered,
// the token counts as an orphan and a shutdown waits.
type deletion struct{ round }

func (d *deletion) begin(t *tracker, op operation, command node.Command) {
	d.init(t, op, command, len(t.slots))
	d.addAll()
	d.nodes().Orphans.Add(t.value)
	d.nodes().Activity.Enter()
}

func (d *deletion) finished() {
	d.nodes().Orphans.Remove(d.tracker.value)
	d.nodes().Activity.Leave()
}

// Retire ends all extension and repair of a held key, in preparation for Release or HandOff.
// A key that is missing after validTo has expired, and does not count as lost.
func (k *Key) Retire(validTo time.Duration) { k.tracker.closeHeld(validTo) }

// A Release is a round that deletes a held key.
type Release struct {
	deletion
	handoff   *handoff     // or nil
	confirmed atomic.Int32 // nodes that held the key and have deleted it
}

// Release starts to delete a retired key from all nodes. If markerTTL is positive, it
// replaces the key with a minimum-hold marker instead.
func (k *Key) Release(markerTTL time.Duration) *Release {
	command := k.tracker.deleteCommand()
	if markerTTL > 0 {
		command = k.tracker.command(node.OpMark, markerTTL)
		k.tracker.markFor(markerTTL)
	}
	r := &Release{}
	r.begin(&k.tracker, r, command)
	r.broadcast(true)
	return r
}

// A ReleaseResult is the outcome of a release.
type ReleaseResult struct {
	Err     error // set if the client was closed first
	Deleted bool  // nothing is left on a quorum
	Held    bool  // a quorum may have held the key until it was deleted

	round *round
}

// Replies returns each node's reply as of the decision.
func (r ReleaseResult) Replies() []nodeset.Reply { return r.round.replies() }

// Wait waits until a quorum has confirmed the release, or all nodes have answered or timed
// out. The remaining deletes continue in the background.
func (r *Release) Wait() ReleaseResult {
	nodes := r.nodes()
	err := r.wait(context.Background(), nodes.Activity.Closed)
	clean, holders := r.tracker.census()
	return ReleaseResult{Err: err, Deleted: clean >= nodes.Quorum, Held: holders >= nodes.Quorum, round: &r.round}
}

// send also asks a suspect that may have the key, because its confirmation may be needed.
func (r *Release) send(req *node.Request, touched bool) error {
	if !touched && !r.admits(req) {
		return r.nodes().Errors.Suspect
	}
	if r.handoff == nil || !r.handoff.replace(req) {
		r.nodes().Members[req.Index].Send(req)
	}
	return nil
}

// answered ends the round early only on confirmations from nodes that held the key. Any
// other answer leaves open whether the lock was lost.
func (r *Release) answered(i int, a node.Answer, e effect) {
	if e.deleted && int(r.confirmed.Add(1)) == r.nodes().Quorum {
		r.votes.Close()
	}
	if r.handoff != nil && a.Vote == node.VoteYes {
		r.handoff.deleted(i)
	}
}
