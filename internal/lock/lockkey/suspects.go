package lockkey

import (
	"time"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

// broadcast launches a round that avoids suspects.
func (r *round) broadcast(fallback bool) {
	r.avoidSuspects(fallback)
	r.launch()
}

// avoidSuspects plans to decide the round without the nodes that timed out before, and to send
// them only probes. With fallback, the round turns to them if it needs their votes.
func (r *round) avoidSuspects(fallback bool) {
	plan := &r.state.Plan
	suspects, quorumLeft := r.nodes().Suspects()
	if !quorumLeft {
		plan.Required = plan.Nodes
		return
	}
	plan.Suspects, plan.Fallback = suspects, fallback
	if !fallback {
		return
	}
	plan.Required = plan.Nodes &^ suspects
	for i := range suspects.Indexes {
		// A delete must keep its place in the node's order.
		if !r.command.Op.Deletes() && !r.nodes().Members[i].Admit(&r.requests[i].Request) {
			plan.Deferred |= nodeset.Bit(i)
		}
	}
}

// ignore plans not to wait for the given suspects.
func (r *round) ignore(suspects nodeset.Mask) {
	r.state.Ignored = suspects & r.state.Nodes
	for i := range r.state.Ignored.Indexes {
		r.requests[i].ballot.Answer = node.Answer{Vote: node.VoteNotSent, Err: r.nodes().Errors.Suspect}
	}
}

// contend handles an acquisition that has met a contender and needs the votes of suspects. While
// it waits, its keys block the contender. It therefore waits only about two round trips, and gives
// up at once if a suspect has recently caused such a wait.
func (r *round) contend() {
	t, members := r.tracker, r.nodes().Members
	maxWait := 2*time.Since(r.began) + nodeset.MinBackoff
	for i := range r.state.Suspects.Indexes {
		maxWait = max(maxWait, 2*members[i].Latency())
	}
	for i := range r.state.Suspects.Indexes {
		if !members[i].MayWait(maxWait) {
			t.step(r.state.Cancel)
			return
		}
	}
	r.after(maxWait, func() { t.step(r.state.Cancel) })
	t.step(r.state.AskSuspects)
}
